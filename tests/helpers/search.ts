/** A server with the search module, and its recordings. */
import { readFileSync } from 'node:fs';
import { brotliDecompressSync } from 'node:zlib';
import type { Test } from 'tap';
import { startWithModules } from './modules.js';

export function startWithSearch(t: Test, options = {}) {
  return startWithModules(t, { modules: ['json', 'search'], ...options });
}

/** A server with the empty index `i`, and what is needed to run its queries step by step. */
export async function startWithIndex(t: Test, emulate: string, definition: string) {
  const started = await startWithSearch(t, { emulate });
  await started.call('FT.CREATE', 'i', 'SKIPINITIALSCAN', ...wordsOf(definition));
  const { host, state } = started.server.engine.modules.loaded.find((one) => one.state?.registry);
  const scope = { index: state.registry.all[0], settings: host.settings };
  return { ...started, dialect: state.dialect, scope };
}

/** Two quick requests, whose result takes long to index after a load: that includes the skipped keys. */
export const SLOW_REBUILD = {
  writeKeys: script(
    "for i = 1, 1000 do server.call('HSET', '{a}' .. i, 'body', string.rep('word ', 2000)) end",
  ),
  createIndexes: script(
    "for i = 1, 200 do server.call('FT.CREATE', i, 'SKIPINITIALSCAN', 'SCHEMA', 'body', 'TEXT') end",
  ),
};

function script(source: string): string[] {
  return ['EVAL', source, '1', '{a}'];
}

/** The cases that were recorded from valkey-search 1.2.1. Each character of a string is one byte. */
export function searchRecordings() {
  const file = new URL('../../../tests/fixtures/modules/search.jsonl.br', import.meta.url);
  const lines = brotliDecompressSync(readFileSync(file)).toString().trim().split('\n');
  return lines.map((line) => JSON.parse(line));
}

/** Splits a line at blanks, but not within single quotes. */
export function wordsOf(line: string): string[] {
  return [...line.matchAll(/'([^']*)'|\S+/g)].map(([word, quoted]) => quoted ?? word);
}

export function floats(...numbers: number[]): Buffer {
  return Buffer.from(Float32Array.from(numbers).buffer);
}

/** As `wordsOf`. A word such as `<1,2>` becomes a vector of 32-bit floats. */
export function requestOf(line: string): (string | Buffer)[] {
  return wordsOf(line).map((word) =>
    /^<.+>$/.test(word) ? floats(...word.slice(1, -1).split(',').map(Number)) : word,
  );
}

/** A server that has run some requests. `run` takes more, in the notation of `requestOf`, and returns the last reply. */
export async function startAfter(t: Test, lines: readonly string[], options = {}) {
  const started = await startWithSearch(t, options);
  const run = async (...more: string[]) => {
    let last: unknown;
    for (const line of more) last = await started.call(...requestOf(line));
    return last;
  };
  await run(...lines);
  return { ...started, run };
}

export function vectorField(type = 'FLOAT32', metric = 'L2', dimensions = 2): string {
  return `VECTOR FLAT 6 TYPE ${type} DIM ${dimensions} DISTANCE_METRIC ${metric}`;
}
