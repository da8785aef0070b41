/** Starts the program as a child process in a temporary folder, for tests of its command line. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, copyFileSync, cpSync, mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { endWithParent } from './end-with-parent.js';
import { IS_WINDOWS } from './platform.js';
import { freePort } from './ports.js';
import { ask } from './wire.js';

/** The bundle, because that is what users run. */
const MAIN = fileURLToPath(new URL('../../bundle/main.js', import.meta.url));

/** The methods of a tap test that are used here. */
interface Test {
  teardown(undo: () => unknown): void;
}

/** The exit code or signal of a program, and all of its output. */
export interface Ended {
  readonly code: number | null;
  readonly signal: string | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface Program {
  readonly process: ChildProcess;
  /** The program's working directory. */
  readonly directory: string;
  /** The program's standard output so far. */
  stdout(): string;
  /** Resolves when the standard output contains `text`; rejects if the program ends before. */
  says(text: string): Promise<void>;
  /** Resolves when the program has ended and its output is closed. */
  ended(): Promise<Ended>;
}

/** A folder that is removed at teardown. */
export function temporaryFolder(t: Test): string {
  const folder = mkdtempSync(join(tmpdir(), 'valkey-ts-'));
  // A daemon or a cluster node is not our child, and can still create a file while it exits.
  t.teardown(() => rm(folder, { recursive: true, force: true, maxRetries: 5 }));
  return folder;
}

/** Also waits for the exit, so that the child cannot write to a directory while a later teardown removes it. */
export function killAtTeardown(t: Test, child: ChildProcess): void {
  t.teardown(() => child.kill('SIGKILL') && once(child, 'exit'));
}

/**
 * The words of a command line that runs the program, before its own arguments. Unless they ask for something of Node,
 * `VALKEY_TS_EXECUTABLE` names an executable to run instead.
 */
export function programCommand(runtime = process.execPath, node: readonly string[] = []): string[] {
  const executable = process.env.VALKEY_TS_EXECUTABLE;
  if (executable !== undefined && runtime === process.execPath && node.length === 0) {
    return ['/usr/bin/env', '-u', 'NODE_OPTIONS', 'PATH=', executable];
  }
  if (IS_WINDOWS) return [runtime, ...node, MAIN];
  // tap sets NODE_OPTIONS for each process that a test starts, and would load 50 MB of its own into the program.
  return ['/usr/bin/env', '-u', 'NODE_OPTIONS', runtime, ...node, MAIN];
}

/** Copies the executable, or Node and the bundle, to a directory where all users can run them. */
export function installProgram(t: Test) {
  const executable = process.env.VALKEY_TS_EXECUTABLE;
  const home = temporaryFolder(t);
  chmodSync(home, 0o755);
  const binary = join(home, 'program');
  copyFileSync(executable ?? process.execPath, binary);
  const command = ['/usr/bin/env', '-i', binary];
  if (executable === undefined) {
    cpSync(dirname(MAIN), join(home, 'bundle'), { recursive: true });
    command.push(join(home, 'bundle/main.js'));
  }
  return { binary, command, home };
}

/**
 * Starts the program in a folder of its own; it is killed at teardown if it still runs.
 *
 * @param input - The program's standard input; empty by default.
 * @param node - Options for Node itself.
 * @param runtime - Path of another JavaScript runtime, to be used instead of Node.
 */
export function startProgram(
  t: Test,
  args: readonly string[],
  input?: string,
  node: readonly string[] = [],
  runtime = process.execPath,
): Program {
  return startCommand(t, [...programCommand(runtime, node), ...args], input);
}

/** Like `startProgram`, for a whole command line, such as that of a shell which starts the program. */
export function startCommand(t: Test, command: readonly string[], input?: string): Program {
  const directory = temporaryFolder(t);
  const [first = '', ...words] = command;
  const child = spawn(first, words, { cwd: directory, stdio: 'pipe' });
  endWithParent(child);
  child.stdin.end(input || undefined);
  const listeners = new Set<() => void>();
  let stdout = '';
  let stderr = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    stdout += text;
    for (const listener of listeners) listener();
  });
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
  });
  const ended = new Promise<Ended>((resolve) => {
    child.once('close', (code, signal) => resolve({ code, signal, stdout, stderr }));
  });
  t.teardown(async () => {
    child.kill('SIGKILL');
    await ended;
  });
  const says = (text: string) =>
    new Promise<void>((resolve, reject) => {
      const look = () => {
        if (stdout.includes(text)) resolve();
      };
      listeners.add(look);
      look();
      void ended.then(({ code }) =>
        reject(new Error(`It ended with ${code} and never said "${text}":\n${stdout}${stderr}`)),
      );
    });
  return { process: child, directory, stdout: () => stdout, says, ended: () => ended };
}

/** Starts the program on a free port and without snapshots, and waits until it serves. */
export async function startServing(
  t: Test,
  args: readonly string[] = [],
  node: readonly string[] = [],
) {
  const port = await freePort();
  const program = startProgram(t, ['--port', `${port}`, '--save', '', ...args], '', node);
  await program.says('Ready to accept');
  return { port, program };
}

/** Saves a dataset in `dir`. Returns the arguments with which it takes minutes to load. */
export async function slowLoad(t: Test, dir: string): Promise<string[]> {
  const { port, program } = await startServing(t, ['--dir', dir, '--enable-debug-command', 'yes']);
  await ask(port, 'DEBUG', 'POPULATE', '200000');
  await ask(port, 'SAVE');
  program.process.kill('SIGKILL');
  await program.ended();
  return ['--key-load-delay', '1000', '--loading-process-events-interval-bytes', '1024'];
}
