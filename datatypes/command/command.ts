/** A command: its specification, which clients see in COMMAND DOCS, and the function that runs it. */
import type { CommandSpec, KeyFlag } from '../../protocol/spec.js';
import type { RequestArguments } from './arguments.js';
import type { Call } from './call.js';

export interface Command extends CommandExtras {
  readonly spec: CommandSpec;
  /** Runs the command. Writes exactly one reply or throws a refusal. */
  run(call: Call): void;
  /** The subcommands of a container, e.g. CLIENT LIST for CLIENT. */
  readonly subcommands?: readonly Command[];
}

/** A key of a request: the index of its argument, and how the command uses it. */
export interface FoundKey {
  readonly index: number;
  readonly flags: readonly KeyFlag[];
}

/**
 * Returns the keys of a request in order, or null if the request is malformed. A key given only by its index has the
 * flags of the command's first key spec.
 */
type KeyFinder = (call: RequestArguments) => Iterable<number | FoundKey> | null;

/** Returns the indexes of the arguments that are numbers of databases; none if the request is malformed. */
type DatabaseFinder = (call: RequestArguments) => Iterable<number>;

/** Information that the server needs in addition to a command's spec. It is not visible to clients. */
export interface CommandExtras {
  /** Finds the keys of a request when the key specs cannot describe their positions. */
  readonly findKeys?: KeyFinder;
  /**
   * The databases that a request accesses: `all`, or the ones named in its arguments. Omit it for the selected
   * database.
   */
  readonly databases?: 'all' | DatabaseFinder;
  /**
   * Whether the command may skip the gate when nothing could reject it. Only for a command that never blocks, runs no
   * other command, and changes no state that `Gate.allowsFastPath` checks.
   */
  readonly takesFastPath?: boolean;
  /**
   * Whether the command's time is bounded by the sizes of its request, its reply and the memory that it allocates or
   * frees, and grows at most logarithmically with the data. Its calls may then be timed in batches: see
   * server/execution/timing.ts.
   */
  readonly hasBoundedTime?: boolean;
  /** Whether the command can be propagated although it has no `write` flag, and so waits while writes are paused. */
  readonly mayReplicate?: boolean;
  /** Whether the command runs a script or function, which may declare flags of its own. */
  readonly runsScript?: boolean;
  /** Whether a RESP2 client may call the command while it has subscriptions. */
  readonly runsWhileSubscribed?: boolean;
  /**
   * Whether the command runs immediately after MULTI instead of being queued, because it ends the transaction or
   * connection.
   */
  readonly runsInMulti?: boolean;
  /** Set for a command that can harm the process: `enable-debug-command` or `enable-module-command` must allow it. */
  readonly guard?: 'debug' | 'module';
}

/** The extras of GET, SET and the other short commands on keys. */
export const FAST_PATH: CommandExtras = { takesFastPath: true, hasBoundedTime: true };

/** Declares a command. */
export function command(
  spec: CommandSpec,
  run: Command['run'],
  extras: CommandExtras = {},
): Command {
  return { spec, run, ...extras };
}

/** Declares a container of subcommands. It never runs itself: the gate refuses a missing or unknown subcommand. */
export function container(spec: CommandSpec, subcommands: readonly Command[]): Command {
  const run = () => {
    throw new Error(`Cannot run ${spec.name}: it is a container of subcommands`);
  };
  return { spec, run, subcommands };
}
