/** Runs tests/fixtures/smoke.mjs with the packed package. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, copyFileSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { endWithParent } from './end-with-parent.js';
import { pack, projectWith, ROOT, USER_ENV } from './packed.js';
import { freePort } from './ports.js';

const HANGS_AFTER_MS = 400_000;

/** Returns the output of a program, which goes through a file: Node for Windows cannot write to a pipe of Wine. */
export async function outputOf(cwd: string, [program, ...args]: string[], env = {}) {
  const path = join(cwd, 'output.log');
  const file = openSync(path, 'w');
  const child = spawn(program, args, {
    cwd,
    env: { ...USER_ENV, ...env },
    stdio: ['ignore', file, file],
    timeout: HANGS_AFTER_MS,
  });
  endWithParent(child);
  closeSync(file);
  const [code, signal] = await once(child, 'exit');
  const ending = code === 0 ? '' : `\nIt ended with ${signal ?? code}`;
  return readFileSync(path, 'utf8') + ending;
}

/** @param node - The words that start Node, which says that it runs on `platform`. */
export async function checkSmoke(t: Test, platform: string, node: string[], env = {}) {
  const project = projectWith(t, pack(t));
  copyFileSync(join(ROOT, 'tests/fixtures/smoke.mjs'), join(project, 'smoke.mjs'));
  const ports = [`${await freePort()}`, `${await freePort()}`];
  const output = await outputOf(project, [...node, 'smoke.mjs', ...ports], env);
  const line = output.split('\n').find((one) => one.startsWith('{"platform"'));
  if (line === undefined) throw new Error(`The smoke test did not finish:\n${output}`);
  const list = ['first', 'second'];
  t.strictSame(JSON.parse(line), {
    platform,
    scripts: [42, 42],
    json: '["road"]',
    bloom: 1,
    search: [1, 'bike'],
    cluster: [1, 1],
    exitCodes: [0, 0],
    aof: ['appendonly.aof.2.base.rdb', 'appendonly.aof.2.incr.aof', 'appendonly.aof.manifest'],
    restarts: [list, list],
  });
}
