/**
 * `daemonize yes`: runs the program in the background.
 *
 * Node cannot fork its process. So the first process reads the configuration, to show errors in the terminal, and
 * starts the program again, in a new session without a terminal, with the same arguments and standard input. Then it
 * exits.
 */
import { startAgain } from '../context/own-program.js';

/** An environment variable that is set for the process in the background, so that it does not start another one. */
const MARK = 'VALKEY_TS_IN_BACKGROUND';

/** Whether this is the process in the background. Deletes the variable, so that child processes do not inherit it. */
export function takeBackgroundMark(environment: NodeJS.ProcessEnv): boolean {
  const marked = environment[MARK] === '1';
  delete environment[MARK];
  return marked;
}

export interface BackgroundProgram {
  readonly args: readonly string[];
  /** The new process's standard input, as a byte string; undefined for none. */
  readonly stdin: string | undefined;
}

/** Starts the process in the background. Resolves when this process may exit. */
export async function startInBackground(program: BackgroundProgram): Promise<void> {
  const { args, stdin } = program;
  const child = startAgain(args, {
    detached: true,
    env: { ...process.env, [MARK]: '1' },
    stdio: [stdin === undefined ? 'ignore' : 'pipe', 'ignore', 'ignore'],
  });
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('spawn', () => {
      child.unref();
      if (child.stdin === null) resolve();
      else child.stdin.end(Buffer.from(stdin ?? '', 'latin1'), () => resolve());
    });
  });
}
