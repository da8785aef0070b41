/**
 * Runs commands of ioredis directly in the engine, without queues and sockets, which is much faster.
 *
 * A command takes this shortcut only if the result is the same: no other request is unsent or unanswered, and neither
 * the options nor the command make ioredis transform arguments or replies, or track the state of the connection. That
 * is decided before the command runs. When a reply turns out to be more than a plain value, such as an error, ioredis
 * reads it from the socket as usual.
 */
import { type TracingChannel, tracingChannel } from 'node:diagnostics_channel';
import { Command, Redis, type RedisOptions } from 'ioredis';
import type { RequestArgument } from '../../protocol/request-writer.js';
import type { NamedCommand } from '../in-process/connection/engine-connection.js';
import type { EngineSocket } from '../in-process/connection/engine-socket.js';

/** Private properties of a Redis object of ioredis. */
interface Internals {
  readonly stream: EngineSocket | null;
  readonly condition: { readonly select: number };
  /** Commands that wait for replies, in order. */
  readonly commandQueue: { push(sent: SentCommand): void };
  readonly sendCommand: unknown;
}

interface SentCommand {
  readonly command: Command;
  readonly stream: undefined;
  /** The number of the selected database. */
  readonly select: number;
}

interface Transformers {
  readonly argument: Readonly<Record<string, unknown>>;
  readonly reply: Readonly<Record<string, unknown>>;
}

const { _transformer: transformers } = Command as unknown as { _transformer: Transformers };
/** If a client has another `sendCommand` than this, e.g. a mock, all commands must pass through it. */
const { sendCommand } = Redis.prototype;
/** ioredis publishes each command on this channel if it has subscribers, so the shortcut is off then. */
const TRACING: TracingChannel & { readonly hasSubscribers?: boolean } =
  tracingChannel('ioredis:command');

/** Whether these options neither change commands nor the types of replies. */
export function canRunDirectly(options: RedisOptions): boolean {
  const { keyPrefix, commandTimeout, showFriendlyErrorStack } = options;
  const { enableAutoPipelining, stringNumbers, socketTimeout } = options;
  const { replyMapping } = options as { readonly replyMapping?: string };
  return !(
    replyMapping === 'resp3' ||
    keyPrefix ||
    commandTimeout ||
    showFriendlyErrorStack ||
    enableAutoPipelining ||
    stringNumbers ||
    socketTimeout
  );
}

/**
 * Runs a command now, if it can take the shortcut.
 *
 * @returns The promise of the reply; undefined if the command must be sent as usual, and was not run.
 */
export function runDirectly(
  redis: Redis,
  command: NamedCommand,
  args: readonly unknown[],
): Promise<unknown> | undefined {
  const internals = redis as unknown as Internals;
  const { stream } = internals;
  if (redis.status !== 'ready' || !stream?.connection || stream.isSending) return undefined;
  const { name } = command;
  // ioredis must see SELECT, because it selects the same database again when it reconnects.
  if (name === 'select' || TRACING.hasSubscribers) return undefined;
  if (internals.sendCommand !== sendCommand) return undefined;
  // `hasOwn` takes half the time of a lookup through the prototypes.
  if (Object.hasOwn(transformers.argument, name) || Object.hasOwn(transformers.reply, name)) return;
  if (!arePlain(args)) return undefined;
  const entry = stream.connection.findRunnable(command);
  if (entry === undefined) return undefined;
  const reply = stream.connection.run(entry, name, args);
  return reply === undefined ? readLater(internals, name, args) : Promise.resolve(reply);
}

/** Whether ioredis would send these arguments unchanged: no arrays, objects, callbacks or unsafe integers. */
function arePlain(args: readonly unknown[]): args is readonly RequestArgument[] {
  for (const arg of args) {
    if (typeof arg === 'string' || Buffer.isBuffer(arg)) {
      if (arg.length > MAX_CHARACTERS) return false;
    } else if (typeof arg !== 'number' || !(Math.abs(arg) <= Number.MAX_SAFE_INTEGER)) return false;
  }
  return true;
}

/**
 * Longer arguments are sent as usual. At 3 bytes per character, this is below the lowest `proto-max-bulk-len`, 1 MiB.
 */
const MAX_CHARACTERS = 300_000;

/** Makes ioredis read the reply of a command that has already run from the socket. */
function readLater(
  { commandQueue, condition }: Internals,
  name: string,
  args: readonly RequestArgument[],
): Promise<unknown> {
  const command = new Command(name, args as Buffer[], { replyEncoding: 'utf8' });
  commandQueue.push({ command, stream: undefined, select: condition.select });
  return command.promise;
}
