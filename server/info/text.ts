/**
 * The text of INFO: the sections that a request selects. It is slower than in Valkey, because it joins strings in code
 * that runs too rarely for V8 to optimize it early.
 */
import type { Server } from '../server.js';
import { CLIENTS } from './clients.js';
import { COMMAND_STATS, ERROR_STATS, LATENCY_STATS } from './command-stats.js';
import { CPU } from './cpu.js';
import { KEYSPACE } from './keyspace.js';
import { MEMORY } from './memory.js';
import { CLUSTER, CLUSTER_INFO, MODULES, moduleSections, SCRIPTING_ENGINES } from './parts.js';
import { PERSISTENCE } from './persistence.js';
import { REPLICATION } from './replication.js';
import type { InfoSection } from './section.js';
import { SENTINEL } from './sentinel.js';
import { SERVER } from './server.js';
import { DEBUG, STATS, THROTTLING } from './stats.js';
import { TLS } from './tls.js';

const SECTIONS: readonly InfoSection[] = [
  SERVER,
  TLS,
  CLIENTS,
  MEMORY,
  PERSISTENCE,
  STATS,
  REPLICATION,
  CPU,
  MODULES,
  COMMAND_STATS,
  ERROR_STATS,
  LATENCY_STATS,
  CLUSTER,
  CLUSTER_INFO,
  SCRIPTING_ENGINES,
  KEYSPACE,
  THROTTLING,
  DEBUG,
];

/** A Sentinel has no data, and so nothing to say of it. */
const OF_SENTINEL: readonly InfoSection[] = [SERVER, CLIENTS, STATS, CPU, SENTINEL];

/** Whether a section is selected by its name, or by `default`, `all` or `everything`. */
function isSelected({ name, shown }: InfoSection, selected: ReadonlySet<string>): boolean {
  if (selected.has(name)) return true;
  if (shown === 'never') return false;
  if (selected.has('all') || selected.has('everything')) return true;
  return shown === 'default' && (selected.size === 0 || selected.has('default'));
}

/**
 * Returns the text of the selected sections, each once and in a fixed order.
 *
 * @param names - Names of sections, in any case. Unknown ones are ignored. None selects the default sections.
 */
export function infoText(server: Server, names: readonly string[]): string {
  const selected = new Set(names.map((name) => name.toLowerCase()));
  const texts: string[] = [];
  for (const section of server.sentinel === null ? SECTIONS : OF_SENTINEL) {
    if (!isSelected(section, selected)) continue;
    texts.push(`# ${section.title}\r\n${section.lines(server)}`);
  }
  return [...texts, ...moduleSections(server, selected)].join('\r\n');
}
