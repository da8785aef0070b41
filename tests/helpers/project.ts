/** A user's project in a temporary directory, in which tests run `valkey-ts exec` and the preset. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Test } from 'tap';
import { emptyProject, ROOT, USER_ENV } from './packed.js';
import { killAtTeardown } from './program.js';

const CLEAN_ENV = Object.fromEntries(
  Object.entries(USER_ENV).filter(([name]) => !/^(REDIS|VALKEY)_/.test(name)),
);
const HANGS_AFTER_MS = 120_000;

/** `ask(target, ...words)` sends one request. It resolves to the last line of the reply, or to the error's code. */
const ASK = `
  const net = require('node:net');
  exports.ask = (target, ...words) => new Promise((resolve) => {
    const socket = target instanceof net.Socket ? target : net.connect(target);
    socket.write('*' + words.length + '\\r\\n' + words.map((word) => '$' + word.length + '\\r\\n' + word + '\\r\\n').join(''));
    socket.on('error', (error) => resolve(error.code)).on('close', () => resolve('closed')).once('data', (reply) => {
      resolve(String(reply).trim().split('\\r\\n').at(-1));
      socket.destroy();
    });
  });`;

/** The command line of the program, or of the executable that `VALKEY_TS_EXECUTABLE` names. */
export const VALKEY_TS = process.env.VALKEY_TS_EXECUTABLE
  ? [process.env.VALKEY_TS_EXECUTABLE]
  : [process.execPath, join(ROOT, 'dist/bundle/main.js')];

export const exec = (...args: string[]) => [...VALKEY_TS, 'exec', ...args];

/** Runs the command that follows in a network namespace, where port 6379 is its own. */
export const OWN_NETWORK = ['unshare', '-rn', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh'];

/** The options of a test that needs `OWN_NETWORK`. */
export function needsOwnNetwork() {
  const [file, ...args] = OWN_NETWORK;
  return {
    skip: spawnSync(file, [...args, 'true']).status !== 0 && 'it needs a network namespace',
  };
}

/** The system's Python, for which `.ci/run` installs pytest and redis-py. */
export const PYTHON = '/usr/bin/python3';

export function needsPython() {
  return {
    skip:
      spawnSync(PYTHON, ['-c', 'import pytest, redis']).status !== 0 &&
      'it needs pytest and redis-py',
  };
}

/**
 * The project also has the programs of tests/fixtures/exec.
 *
 * @param files - Their texts by path. An object is written as JSON.
 * @param installed - A project that has its packages already.
 */
export function project(t: Test, files = {}, installed?: string) {
  const cwd = installed ?? emptyProject(t);
  cpSync(join(ROOT, 'tests/fixtures/exec'), cwd, { recursive: true });
  const write = (name: string, content) => {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), typeof content === 'string' ? content : JSON.stringify(content));
  };
  for (const [name, content] of Object.entries({ 'ask.cjs': ASK, ...files })) write(name, content);
  if (installed === undefined) {
    mkdirSync(join(cwd, 'node_modules'));
    symlinkSync(ROOT, join(cwd, 'node_modules/valkey-ts'));
    for (const name of ['ioredis', 'redis']) {
      symlinkSync(join(ROOT, 'node_modules', name), join(cwd, 'node_modules', name));
    }
  }
  const start = ([file, ...args]: string[], env = {}, directory = '.') => {
    const options = { env: { ...CLEAN_ENV, ...env }, timeout: HANGS_AFTER_MS };
    const child = spawn(file, args, {
      ...options,
      cwd: join(cwd, directory),
      killSignal: 'SIGKILL',
    });
    killAtTeardown(t, child);
    return child;
  };
  const run = async (...args: Parameters<typeof start>) => {
    const child = start(...args);
    child.stdin.end();
    const all = [text(child.stdout), text(child.stderr), once(child, 'exit')] as const;
    const [stdout, stderr, [code]] = await Promise.all(all);
    return { code, stdout, stderr };
  };
  return { cwd, run, start, write };
}
