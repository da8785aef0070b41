/** Runs a command-line client. Its input and output are byte strings. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Test } from 'tap';
import { killAtTeardown, programCommand } from './program.js';
import { PYTHON } from './project.js';
import { until } from './until.js';

export const CLI = [...programCommand(), 'cli'];
/** Runs the command that follows in a pseudo-terminal. */
export const IN_TERMINAL = [
  PYTHON,
  '-c',
  'import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))',
];

export function startClient(t: Test, [file, ...args]: string[], options = {}) {
  const child = spawn(file, args, { env: {}, timeout: 120_000, ...options });
  killAtTeardown(t, child);
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr']) {
    child[name].setEncoding('latin1').on('data', (text) => {
      output[name] += text;
    });
  }
  child.stdin.setDefaultEncoding('latin1').on('error', () => {});
  const ended = once(child, 'close').then(([code]) => ({ code, ...output }));
  let seen = 0;
  /** Waits for a text that follows the one of the last call. */
  const says = async (text: string) => {
    await until(() => output.stdout.includes(text, seen)).catch((cause) => {
      throw new Error(`No ${JSON.stringify(text)} in ${JSON.stringify(output)}`, { cause });
    });
    seen = output.stdout.indexOf(text, seen) + text.length;
  };
  return { child, ended, says };
}

export function runClient(t: Test, command: string[], input: string | Buffer = '', options = {}) {
  const { child, ended } = startClient(t, command, options);
  child.stdin.end(input);
  return ended;
}

/** An interactive shell with job control. `type` sends keys, and waits for each of the texts. */
export async function startShell(t: Test, cwd: string) {
  const env = { HOME: cwd, PATH: process.env.PATH, PS1: 'shell% ', TERM: 'xterm' };
  const shell = startClient(t, [...IN_TERMINAL, 'bash', '--norc'], { cwd, env });
  const type = async (keys: string, ...expected: string[]) => {
    shell.child.stdin.write(keys);
    for (const text of expected) await shell.says(text);
  };
  await shell.says('shell% ');
  return { ...shell, type };
}
