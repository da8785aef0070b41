/** Hides the parts of the Lua API that were added after the pinned version. */
import type { Versioned } from '../../protocol/versions.js';
import { protect } from '../../scripting/library/globals.js';
import { Table } from '../../scripting/machine/table.js';
import { type LuaValue, NativeFunction } from '../../scripting/machine/values.js';
import type { Emulation } from '../context/emulation.js';

type Names = Readonly<Record<string, Versioned>>;

const FIRST_VALKEY = { since: '7.2.5' };

const GLOBALS: Names = {
  server: FIRST_VALKEY,
  os: { since: '8.0.0', redisSince: '7.4.0' },
  __server__err__handler: { since: '8.1.0' },
};

const REDIS_LIBRARY: Names = {
  acl_check_cmd: { since: '7.0.0' },
  REDIS_VERSION: { since: '7.0.0' },
  REDIS_VERSION_NUM: { since: '7.0.0' },
  SERVER_NAME: FIRST_VALKEY,
  VALKEY_VERSION: FIRST_VALKEY,
  VALKEY_VERSION_NUM: FIRST_VALKEY,
};

/**
 * Moves the newer names into the `__index` metamethods of their tables, where code from a file or a primary still finds
 * them.
 *
 * @param isExempt - Whether such code is running.
 */
export function hideNewerApi(globals: Table, emulation: Emulation, isExempt: () => boolean): void {
  const hide = (table: Table, names: Names, prefix: string) => {
    const hidden = new Map<LuaValue, { value: LuaValue; title: string; versions: Versioned }>();
    for (const [name, versions] of Object.entries(names)) {
      const value = table.get(name);
      if (value === undefined || emulation.has(versions)) continue;
      hidden.set(name, { value, title: `Lua's ${prefix}${name}`, versions });
      table.set(name, undefined);
    }
    if (hidden.size === 0) return;
    const onMissing = table.metatable?.get('__index') as NativeFunction | undefined;
    const index = new NativeFunction('missing', (thread) => {
      const found = hidden.get(thread.arg(2));
      if (found !== undefined && isExempt()) return thread.answer(found.value);
      if (found !== undefined) emulation.reportMissing(found.title, found.versions);
      return onMissing === undefined ? thread.answer(undefined) : onMissing.run(thread);
    });
    table.metatable = new Table();
    table.metatable.set('__index', index);
    protect(table.metatable);
  };
  hide(globals.get('redis') as Table, REDIS_LIBRARY, 'redis.');
  hide(globals, GLOBALS, '');
}
