/**
 * `syslog-enabled yes`. Node cannot open a Unix datagram socket, so messages go to the standard input of one `logger`
 * process. `LogOutput` buffers them while that is stalled, and its retries restart one that has died.
 */
import { type ChildProcess, type IOType, spawn, spawnSync } from 'node:child_process';
import { closeSync, existsSync, openSync, writeSync } from 'node:fs';
import type { Socket } from 'node:net';
import type { Writable } from 'node:stream';
import { fromByteString } from '../../protocol/bytes/bytes.js';
import { systemErrorText } from '../../runtime/strerror.js';
import { codeOf } from '../../runtime/thrown.js';
import type { ConfigValues } from '../../server/config/parameters/table.js';
import { descriptorOf, inheritableSockets } from '../../server/context/sockets.js';
import type { LevelSink, LogLevel } from '../../server/log/log.js';
import { LogOutput } from '../../server/log/output.js';

const PROGRAM = 'logger';
const LINUX_SOCKET = '/dev/log';
/** Only the logger of util-linux has these. The size keeps it from splitting a message. */
const LEVEL_OPTIONS = ['--prio-prefix', '--size', '4096'];
const PROBE_TIMEOUT_MS = 1000;
/** The minimum time between two restarts, which doubles while they keep failing. */
const FIRST_RESTART_MS = 1000;
const LAST_RESTART_MS = 60_000;

const SEVERITIES: Readonly<Record<LogLevel, number>> = {
  debug: 7,
  verbose: 6,
  notice: 5,
  warning: 4,
};
const USER_FACILITY = 1;
const LOCAL0_FACILITY = 16;

export interface SyslogParts {
  readonly settings: Pick<ConfigValues, 'syslogFacility' | 'syslogIdent'>;
  readonly elapsedMs: () => number;
  readonly warn: (message: string) => void;
}

/** Warns and returns null if the system has no logger. */
export function openSyslog(parts: SyslogParts): LevelSink | null {
  const { warn } = parts;
  const { error, status } = spawnSync(PROGRAM, [...LEVEL_OPTIONS, '--socket-errors=off'], {
    stdio: 'ignore',
    timeout: PROBE_TIMEOUT_MS,
    killSignal: 'SIGKILL',
  });
  if (error && codeOf(error) !== 'ETIMEDOUT') {
    const reason = codeOf(error) === 'ENOENT' ? 'it is not installed' : systemErrorText(error);
    warn(`Nothing is sent to syslog, because the program '${PROGRAM}' cannot be run: ${reason}.`);
    return null;
  }
  if (process.platform === 'linux' && !existsSync(LINUX_SOCKET))
    warn(`Messages for syslog are lost for as long as ${LINUX_SOCKET} does not exist.`);
  if (status)
    warn(
      `The program '${PROGRAM}' rejects --prio-prefix, so all syslog messages have the level notice.`,
    );
  return new Syslog(parts, !status);
}

class Syslog implements LevelSink {
  private readonly parts: SyslogParts;
  private readonly hasLevels: boolean;
  private readonly facility: number;
  private readonly output = new LogOutput((bytes) => this.send(bytes));
  private logger: ChildProcess | null = null;
  private restartAtMs = 0;
  private restartDelayMs = 0;

  constructor(parts: SyslogParts, hasLevels: boolean) {
    const name = parts.settings.syslogFacility;
    this.parts = parts;
    this.hasLevels = hasLevels;
    this.facility = name === 'user' ? USER_FACILITY : LOCAL0_FACILITY + Number(name.at(-1));
    this.output.onLost = (count) =>
      parts.warn(`Syslog could not be written for a while: ${count} messages were lost.`);
  }

  write(level: LogLevel, message: string): void {
    const priority = this.hasLevels ? `<${this.facility * 8 + SEVERITIES[level]}>` : '';
    // A line break would begin another message, with a priority of the text's choice.
    this.output.write(`${priority}${message.replace(/[\0\r\n]/g, ' ')}\n`);
  }

  flush(): void {
    this.output.flush();
  }

  private send(bytes: Uint8Array): number {
    this.logger ??= this.start();
    try {
      return writeToPipe(this.logger.stdin, bytes);
    } catch (error) {
      if (codeOf(error) === 'EAGAIN') throw error;
      // A service manager signals the logger together with the server, whose last messages need a new one.
      this.logger.kill('SIGKILL');
      this.logger = null;
      return 0;
    }
  }

  /** @throws {Error} If it is too early for another attempt. */
  private start(): ChildProcess {
    const { elapsedMs, settings, warn } = this.parts;
    const lateMs = elapsedMs() - this.restartAtMs;
    if (lateMs < 0) throw new Error(`${PROGRAM} is not running`);
    if (lateMs > LAST_RESTART_MS) this.restartDelayMs = 0;
    this.restartAtMs = elapsedMs() + this.restartDelayMs;
    this.restartDelayMs = Math.min(this.restartDelayMs * 2 || FIRST_RESTART_MS, LAST_RESTART_MS);
    const tag = `${fromByteString(settings.syslogIdent)}[${process.pid}]`;
    const args = ['-t', tag, '-p', `${settings.syslogFacility}.notice`];
    const logger = spawnLogger(this.hasLevels ? [...args, ...LEVEL_OPTIONS] : args);
    const ended = (reason: string): void =>
      warn(`The program '${PROGRAM}' for syslog has ended (${reason}), and will be restarted.`);
    logger.on('error', (error) => ended(systemErrorText(error)));
    logger.on('exit', (code, signal) => ended(`exit ${signal ?? code}`));
    logger.stdin?.on('error', () => {});
    logger.unref();
    return logger;
  }
}

/** Detached, so that Ctrl-C does not end it before the server's last messages. It exits when its input ends. */
function spawnLogger(args: readonly string[]): ChildProcess {
  const stdio: (IOType | number)[] = ['pipe', 'ignore', 'ignore'];
  const sockets = inheritableSockets().filter((one) => one >= stdio.length);
  if (sockets.length === 0) return spawn(PROGRAM, args, { detached: true, stdio });
  // After the standard streams, 'ignore' closes nothing, so each socket is replaced.
  const nothing = openSync('/dev/null', 'r');
  try {
    for (const one of sockets) stdio[one] = nothing;
    return spawn(PROGRAM, args, {
      detached: true,
      stdio: Array.from(stdio, (one) => one ?? 'ignore'),
    });
  } finally {
    closeSync(nothing);
  }
}

/** A `WriteNow`. Where possible it bypasses the stream, whose queue would be lost when the process exits. */
function writeToPipe(pipe: Writable | null, bytes: Uint8Array): number {
  if (!pipe?.writable) throw new Error('The pipe is closed');
  // Deno reports a descriptor that `writeSync` rejects.
  const descriptor = process.versions.deno ? -1 : descriptorOf(pipe as Socket);
  if (descriptor >= 0) return writeSync(descriptor, bytes);
  if (pipe.writableNeedDrain)
    throw Object.assign(new Error('The pipe is full'), { code: 'EAGAIN' });
  pipe.write(bytes);
  return bytes.length;
}
