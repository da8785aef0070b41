/** INFO modules, cluster, cluster_info and scriptingengines. */
import { byteString } from '../../protocol/bytes/bytes.js';
import { clusterInfo } from '../cluster/info.js';
import type { Server } from '../server.js';
import type { InfoSection } from './section.js';

/** The Lua engine, which is a module in Valkey. */
export const LUA_MODULE = { name: 'lua', version: 1 } as const;

export const MODULES: InfoSection = {
  name: 'modules',
  title: 'Modules',
  shown: 'default',
  lines({ context, modules }) {
    let lines = '';
    for (const { module } of [{ module: LUA_MODULE }, ...modules.loaded]) {
      const listed = context.emulation.listed(module);
      if (listed === null) continue;
      lines += `module:name=${listed.name},ver=${listed.version},api=1,filters=0,usedby=[],using=[],options=[]\r\n`;
    }
    return lines;
  },
};

/**
 * The texts of the modules' own sections, which follow all others. `everything`, `modules`, the name of a module or that
 * of a section selects them. Valkey: modulesCollectInfo.
 */
export function moduleSections({ modules }: Server, selected: ReadonlySet<string>): string[] {
  if (selected.size === 0) return [];
  const isAll = selected.has('everything') || selected.has('modules');
  const oneLine = (text: string) => byteString(text).replace(/[\r\n]/g, ' ');
  return modules.loaded.flatMap(({ module: { name }, state }) => {
    const mayBeSelected = isAll || [...selected].some((one) => one.startsWith(name));
    return Object.entries((mayBeSelected && state.info?.()) || {}).flatMap(([section, fields]) => {
      const title = `${name}_${section}`;
      if (!isAll && !selected.has(name) && !selected.has(title.toLowerCase())) return [];
      const lines = Object.entries(fields).map(([field, value]) => `${name}_${field}:${value}`);
      return [[`# ${title}`, ...lines].map((line) => `${oneLine(line)}\r\n`).join('')];
    });
  });
}

export const CLUSTER: InfoSection = {
  name: 'cluster',
  title: 'Cluster',
  shown: 'default',
  lines: ({ context: { config } }) => `cluster_enabled:${config.values.clusterEnabled ? 1 : 0}\r\n`,
};

export const CLUSTER_INFO: InfoSection = {
  name: 'cluster_info',
  title: 'Cluster Info',
  shown: 'all',
  lines: ({ cluster }) => (cluster === null ? '' : clusterInfo(cluster)),
};

/** Memory of an engine without its Lua states. */
const ENGINE_BYTES = 64;

export const SCRIPTING_ENGINES: InfoSection = {
  name: 'scriptingengines',
  title: 'Scripting Engines',
  shown: 'all',
  lines({ scripts }) {
    const used = scripts.evalStateBytes + scripts.functions.stateBytes;
    return `engines_count:1\r
engines_total_used_memory:${used}\r
engines_total_memory_overhead:${ENGINE_BYTES}\r
engine_0:name=LUA,module=lua,abi_version=4,used_memory=${used},memory_overhead=${ENGINE_BYTES}\r
`;
  },
};
