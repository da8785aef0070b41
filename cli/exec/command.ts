/** Runs the command of `valkey-ts exec`. */
import { constants } from 'node:os';
import { isatty } from 'node:tty';
import { spawn } from 'cross-spawn';
import { codeOf } from '../../runtime/thrown.js';
import { startTimer } from '../../runtime/true-timers.js';
import type { Interrupts } from './interrupts.js';
import { PROGRAMS } from './programs.js';

const FORWARDED = ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGUSR1', 'SIGUSR2'] as const;
const KILL_DELAY_MS = 5000;
const ASSIGNMENT = /^(\w+)=.*/s;

export interface CommandResult {
  /** As a shell would report it. */
  readonly code: number;
  readonly hasStarted: boolean;
}

export interface RunningCommand {
  readonly result: Promise<CommandResult>;
  /** Ends it with SIGTERM, or with SIGKILL if that takes too long. */
  readonly stop: () => Promise<CommandResult>;
}

/** @param tell - Prints why the command cannot be started. */
export function runCommand(
  [file, ...args]: readonly [string, ...string[]],
  env: NodeJS.ProcessEnv,
  interrupts: Interrupts,
  tell: (text: string) => void,
): RunningCommand {
  const isInTerminal = [0, 1, 2].some(isatty);
  let quits = 0;
  /** A terminal signals the command too, and many programs take a second signal as an order to skip their cleanup. */
  const hasReachedCommand = (signal: NodeJS.Signals): boolean => {
    const isOfInterrupt = interrupts.note(signal) && (signal === 'SIGINT' || signal === 'SIGTERM');
    return isInTerminal && (isOfInterrupt || (signal === 'SIGQUIT' && quits++ === 0));
  };
  let child: ReturnType<typeof spawn> | undefined;
  const result = new Promise<CommandResult>((resolve) => {
    const fail = (error: unknown) => {
      const isMissing = codeOf(error) === 'ENOENT';
      // The value of an assignment may be a password.
      tell(
        `${file.replace(ASSIGNMENT, '$1=...')}: ${isMissing ? `command not found${hintFor(file, args)}` : `cannot be run (${codeOf(error)})`}`,
      );
      resolve({ code: isMissing ? 127 : 126, hasStarted: false });
    };
    for (const signal of FORWARDED.filter((name) => name in constants.signals)) {
      process.removeAllListeners(signal);
      process.on(signal, () => {
        if (signal === 'SIGHUP' && interrupts.ignoresHangups) return;
        interrupts.isEnding ||= !signal.startsWith('SIGUSR');
        if (!hasReachedCommand(signal)) child?.kill(signal);
      });
    }
    try {
      child = spawn(file, args, { env, stdio: 'inherit' });
    } catch (error) {
      return fail(error);
    }
    child.on('error', (error) =>
      child?.pid === undefined || codeOf(error) === 'ENOENT' ? fail(error) : undefined,
    );
    child.on('exit', (code, signal) =>
      resolve({ code: code ?? 128 + constants.signals[signal ?? 'SIGKILL'], hasStarted: true }),
    );
  });
  const stop = () => {
    if (child?.pid === undefined) return result;
    tell('stopping the command, which has no server');
    child.kill('SIGTERM');
    startTimer(() => child?.kill('SIGKILL'), KILL_DELAY_MS, false);
    return result;
  };
  return { result, stop };
}

function hintFor(file: string, args: readonly string[]): string {
  if (PROGRAMS.includes(file)) return '. exec provides it with --programs';
  if (file.startsWith('-')) return ". The options of exec must come before '--'";
  if (ASSIGNMENT.test(file))
    return '. exec uses no shell, so set the variable before it: NAME=value valkey-ts exec -- command';
  if (/\s/.test(file))
    return '. exec uses no shell, so remove the quotes around the command, or run it with sh -c';
  return args.includes('--')
    ? '. The command begins at the first argument that is neither an option, its value nor a configuration file'
    : '';
}
