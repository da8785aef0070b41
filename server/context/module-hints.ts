/** Counts the commands of built-in modules that are not loaded, and tells the operator once for each module. */
import type { Request } from '../../protocol/request.js';
import { missingModule } from '../command-table/missing-module.js';
import type { CommandTable } from '../command-table/table.js';
import { printableNameOf } from '../command-table/unknown-command.js';
import type { ServerContext } from './context.js';

export class ModuleHints {
  private readonly context: ServerContext;
  private readonly commands: CommandTable;
  private readonly given = new Set<string>();

  constructor(context: ServerContext, commands: CommandTable) {
    this.context = context;
    this.commands = commands;
  }

  /** @param isCounted - Whether the request, whose command is unknown, comes from an application. */
  note(request: Request, isCounted: boolean): void {
    const command = printableNameOf(request);
    const [prefix = '', rest] = command.split('.');
    const { name, option } = missingModule(prefix, this.commands) ?? {};
    if (rest === undefined || name === undefined) return;
    const remedy = `Turn it on with "loadmodule ${name}" in the configuration, or with ${option}`;
    if (isCounted) {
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
