/** Checks of the settings before the server starts: limits of the system, and parameters without effect. */

import { whenWithoutWebAssembly } from '../../datatypes/store/assembler.js';
import { kernelFile, processLimit } from '../../runtime/process-limits.js';
import type { Config } from './config.js';
import type { ConfigValues } from './parameters/table.js';

/** File descriptors that the server needs besides those of its clients. */
const RESERVED_FILES = 32;
/** The descriptors of an I/O thread's event loop, and some for connections on their way to it. */
const THREAD_FILES = 10;

/** Descriptors that clients must leave free, or a save would fail when all of them are connected. */
function reservedFiles({ ioThreads }: ConfigValues): number {
  return RESERVED_FILES + (ioThreads - 1) * THREAD_FILES;
}

interface WarningLog {
  warning(message: string): void;
}

/** How many files this process may have open. */
export function openFileLimit(): number {
  return processLimit('open files');
}

/** Makes CONFIG SET refuse a `maxclients` above the limit of open files. */
export function refuseTooManyClients(config: Config, limit = openFileLimit): void {
  config.onChange('maxclients', () => {
    const reserved = reservedFiles(config.values);
    // Valkey adds in 32 bits, so values close to 2^32 wrap around and pass.
    if ((config.values.maxclients + reserved) % 2 ** 32 <= limit()) return undefined;
    return `The operating system is not able to handle the specified number of clients, try with ${limit() - reserved}`;
  });
}

/**
 * Lowers `maxclients` to what the limit of open files allows.
 *
 * @param limit - The result of `openFileLimit`.
 * @returns Why the server cannot start; undefined when it can.
 */
export function reduceMaxClients(
  config: Config,
  limit: number,
  log: WarningLog,
): string | undefined {
  const reserved = reservedFiles(config.values);
  const most = limit - reserved;
  const { maxclients } = config.values;
  if (maxclients <= most) return undefined;
  const needed = maxclients + reserved;
  if (most <= 0) {
    return (
      `Your current 'ulimit -n' of ${limit} is not enough for the server to start. ` +
      `Please increase your open file limit to at least ${needed}. Exiting.`
    );
  }
  log.warning(
    `You requested maxclients of ${maxclients} requiring at least ${needed} max file descriptors.`,
  );
  log.warning(
    `Current maximum open files is ${limit}. maxclients has been reduced to ${most} to compensate ` +
      `for low ulimit. If you need higher maxclients increase 'ulimit -n'.`,
  );
  config.override('maxclients', String(most));
  return undefined;
}

/** Logs a warning for each parameter that was set but has no effect in this server. */
export function warnOfUnusedSettings(
  config: Config,
  log: WarningLog,
  among: readonly ReturnType<Config['nameOf']>[] = config.names,
): void {
  for (const name of new Set(among)) {
    if (name === undefined) continue;
    const { effect, substitutes } = config.parameterOf(name);
    const instead = substitutes?.[config.text(name)];
    if (instead !== undefined) {
      log.warning(`The parameter '${name}' is set to ${config.text(name)}, but ${instead}.`);
    }
    // An empty text, as in `tls-cert-file ""`, asks for nothing.
    if (effect !== 'none' || config.isDefault(name) || config.text(name) === '') continue;
    log.warning(`The parameter '${name}' is set, but nothing in this server depends on it yet.`);
  }
}

/** Logs a warning when it turns out that the fast loops of WebAssembly cannot run. */
export function warnOfNoWebAssembly(log: WarningLog): void {
  whenWithoutWebAssembly((reason) =>
    log.warning(
      `WebAssembly is not available (${reason}): ` +
        'compression, checksums, bitmaps, HyperLogLogs and vectors use slower loops in JavaScript.',
    ),
  );
}

const BACKLOG_LIMIT_FILE = '/proc/sys/net/core/somaxconn';

/** Logs a warning when the system's limit is below `tcp-backlog`. */
export function warnOfBacklog({ tcpBacklog }: ConfigValues, log: WarningLog): void {
  const limit = backlogLimit();
  if (tcpBacklog <= limit) return;
  log.warning(
    `WARNING: The TCP backlog setting of ${tcpBacklog} cannot be enforced because ` +
      `${BACKLOG_LIMIT_FILE} is set to the lower value of ${limit}.`,
  );
}

/** How many connections may wait to be accepted; infinity when the system does not say. */
export function backlogLimit(): number {
  return Number(kernelFile(BACKLOG_LIMIT_FILE) || Number.POSITIVE_INFINITY);
}
