/** Tells the operator, once for each module, why a command of a built-in module is unknown. */
import { toLatin1 } from '../../protocol/bytes/bytes.js';
import type { Request } from '../../protocol/request.js';
import type { LogWriter } from '../log/log.js';
import type { CommandTable } from './table.js';

/** By the part of a command's name before the dot: its module, and a command that shows whether that is loaded. */
const MODULES = new Map([
  ['json', { name: 'json', witness: 'json.get', option: '--bundle' }],
  ['bf', { name: 'bloom', witness: 'bf.add', option: '--bundle' }],
  ['ft', { name: 'search', witness: 'ft.search', option: '--bundle' }],
  ['ts', { name: 'timeseries', witness: 'ts.add', option: '--emulate redis' }],
  ...['cf', 'cms', 'topk', 'tdigest'].map(
    (prefix) =>
      [prefix, { name: 'sketches', witness: 'cf.add', option: '--emulate redis' }] as const,
  ),
]);
const MAX_PREFIX_BYTES = 8;

/** The built-in module of the commands with this prefix, if it is off, and an option of the program that loads it. */
export function missingModule(
  prefix: string,
  commands: CommandTable,
): { name: string; option: string } | undefined {
  const module = MODULES.get(prefix);
  return module && !commands.originals.has(module.witness) ? module : undefined;
}

export class ModuleHints {
  private readonly given = new Set<string>();

  /** @param request - It names no command of `commands`. */
  note(request: Request, commands: CommandTable, log: LogWriter): void {
    const start = request.starts[0] as number;
    const end = Math.min(request.ends[0] as number, start + MAX_PREFIX_BYTES);
    const [prefix = '', rest] = toLatin1(request.bytes, start, end).toLowerCase().split('.');
    const { name, option } = missingModule(prefix, commands) ?? {};
    if (rest === undefined || name === undefined || this.given.has(name)) return;
    this.given.add(name);
    log.warning(
      `A client sent a ${prefix.toUpperCase()}.* command, but the ${name} module is off. Turn it on with "loadmodule ${name}" in the configuration, or with ${option}`,
    );
  }
}
