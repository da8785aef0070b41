/** Tells the operator, once for each module, why a command of a built-in module is unknown. */
import type { Request } from '../../protocol/request.js';
import type { Client } from '../clients/state/client.js';
import type { ServerContext } from '../context/context.js';
import type { CommandTable } from './table.js';
import { printableNameOf } from './unknown-command.js';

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

/** The built-in module of the commands with this prefix, if it is off, and an option of the program that loads it. */
export function missingModule(
  prefix: string,
  commands: CommandTable,
): { name: string; option: string } | undefined {
  const module = MODULES.get(prefix);
  return module && !commands.originals.has(module.witness) ? module : undefined;
}

export class ModuleHints {
  private readonly context: ServerContext;
  private readonly commands: CommandTable;
  private readonly given = new Set<string>();

  constructor(context: ServerContext, commands: CommandTable) {
    this.context = context;
    this.commands = commands;
  }

  /** @param request - Its command is unknown. */
  note(client: Client, request: Request): void {
    const command = printableNameOf(request);
    const [prefix = '', rest] = command.split('.');
    const { name, option } = missingModule(prefix, this.commands) ?? {};
    if (rest === undefined || name === undefined) return;
    const remedy = `Turn it on with "loadmodule ${name}" in the configuration, or with ${option}`;
    if (client.isVersionChecked) {
      this.context.rejections.count({
        command: command.toUpperCase(),
        reason: `needs the ${name} module, which is not loaded`,
        remedy: `If production has it, add '${name}' to the option modules, or start the server with --loadmodule ${name}`,
      });
    }
    if (this.given.has(name)) return;
    this.given.add(name);
    this.context.log.warning(
      `A client sent a ${prefix.toUpperCase()}.* command, but the ${name} module is off. ${remedy}`,
    );
  }
}
