/** Redis, and Valkey before 9.2, keep EXEC out of the command log, and load scripts above `maxmemory`. */
import type { Command } from '../../datatypes/command/command.js';
import type { CommandSpec } from '../../protocol/spec.js';
import type { CommandTable } from '../command-table/table.js';

type Flags = CommandSpec['flags'];

const OLDER_FLAGS = new Map<string, (flags: Flags) => Flags>([
  ['exec', (flags) => [...flags, 'skip_commandlog']],
  ['script|load', (flags) => flags.filter((flag) => flag !== 'denyoom')],
]);

function withOlderFlags(command: Command): Command {
  const { spec, subcommands } = command;
  return {
    ...command,
    spec: { ...spec, flags: OLDER_FLAGS.get(spec.name)?.(spec.flags) ?? spec.flags },
    ...(subcommands && { subcommands: subcommands.map(withOlderFlags) }),
  };
}

export function useOlderFlags(table: CommandTable): void {
  const commands = ['exec', 'script'].flatMap((name) => table.originals.get(name)?.command ?? []);
  table.replace(commands.map(withOlderFlags));
}
