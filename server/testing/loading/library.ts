/**
 * Loads the library for the realm in which this file runs.
 *
 * jest, and vitest's vm pools, give each test file a realm, with a `require` that runs all code anew. There, only the
 * chunk `realm` runs, which makes all that a test gets to see. The engine runs once, in the main realm of the worker.
 */
import { type Context, isContext, runInThisContext } from 'node:vm';
import type { Chunk, ChunkExports } from '../../program/chunks.js';

import { watchFileEnd } from './file-end.js';

type TestFileModule = typeof import('../../in-process/connection/test-file.js');
type Engine = typeof import('./engine.js');

function load(): ChunkExports {
  const main = runInThisContext('globalThis') as typeof globalThis;
  if (main === globalThis) return (require('./engine.cjs') as Engine).chunks.exportsOf('realm');
  // Before Node 20.16 and 22.3 only the runner's `require` can be had, and so each file has an engine of its own.
  const requireOnce = main.process.getBuiltinModule?.('node:module').createRequire(__filename);
  const { chunks } = (requireOnce ?? require)('./engine.cjs') as Engine;
  const [path, context] = [chunks.pathOf('realm'), ownContext()];
  const run = (context ? chunks.scriptOf('realm').runInContext(context) : require(path)) as Chunk;
  const realm = run(require, chunks.exportsOf, path);
  const { testFile } = realm['server/in-process/connection/test-file.ts'] as TestFileModule;
  watchFileEnd(() => testFile.begin());
  return realm;
}

/** The object that stands for this realm in `node:vm`, if it can be found. Node calls the getters of globals on it. */
function ownContext(): Context | undefined {
  const key = Symbol('valkey-ts');
  let context: Context | undefined;
  const get = function (this: object) {
    if (isContext(this)) context = this;
  };
  Object.defineProperty(globalThis, key, { configurable: true, get });
  Reflect.get(globalThis, key);
  Reflect.deleteProperty(globalThis, key);
  return context;
}

/** The exports of the sources that entry points import, by their paths. */
export const library: ChunkExports = load();
