/** Tells the operator, once for each module, why a command of valkey-bundle is unknown. */
import { toLatin1 } from '../../protocol/bytes/bytes.js';
import type { Request } from '../../protocol/request.js';
import type { LogWriter } from '../log/log.js';
import type { CommandTable } from './table.js';

const turnOn = (name: string) =>
  `the ${name} module is off. Turn it on with "loadmodule ${name}" in the configuration, or with --bundle`;

/** By the part of a command's name before the dot: a command that the module always has, and the hint. */
const HINTS = new Map([
  ['json', ['json.get', turnOn('json')]],
  ['bf', ['bf.add', turnOn('bloom')]],
  ['ft', ['ft.search', turnOn('search')]],
]);
const MAX_PREFIX_BYTES = 5;

export class ModuleHints {
  private readonly given = new Set<string>();

  /** @param request - It names no command of `commands`. */
  note(request: Request, commands: CommandTable, log: LogWriter): void {
    const start = request.starts[0] as number;
    const end = Math.min(request.ends[0] as number, start + MAX_PREFIX_BYTES);
    const [prefix = '', rest] = toLatin1(request.bytes, start, end).toLowerCase().split('.');
    const [witness, hint] = HINTS.get(prefix) ?? [];
    if (rest === undefined || witness === undefined || this.given.has(prefix)) return;
    if (commands.originals.has(witness)) return;
    this.given.add(prefix);
    log.warning(`A client sent a ${prefix.toUpperCase()}.* command, but ${hint}`);
  }
}
