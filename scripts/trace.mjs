// Copies standard input to standard output, and replaces positions in bundled chunks with positions in the TypeScript
// sources. Node cannot do this itself, because chunks are run by node:vm and their source maps are not packed.
//
// A chunk's name includes a hash of its code and its map, so a trace is never mapped with the map of another build.
import { existsSync, readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { posix } from 'node:path';
import { text } from 'node:stream/consumers';
import { bundleLibrary } from './library.mjs';
import { bundleProgram } from './program.mjs';

const POSITION = /(?<![^\s(])(?:[^\s(]*[\\/])?([a-z]+-[A-Z\d]{8}\.cjs):(\d+):(\d+)/g;
const maps = new Map();

function readMap(chunk) {
  const path = [`dist/bundle/${chunk}.map`, `dist/package/${chunk}.map`].find(existsSync);
  if (path !== undefined) return new SourceMap(JSON.parse(readFileSync(path, 'utf8')));
  console.error(`${chunk} is from another build. Check out the commit that it was built from.`);
  process.exitCode = 1;
}

function sourcePosition(position, chunk, line, column) {
  if (!maps.has(chunk)) maps.set(chunk, readMap(chunk));
  const entry = maps.get(chunk)?.findEntry(line - 1, column - 1);
  if (entry?.originalSource === undefined) return position;
  const source = posix.join('dist/bundle', entry.originalSource);
  return `${source}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
}

// The input comes first: it may be piped from a test run that is still using the bundles.
const trace = await text(process.stdin);
await Promise.all([bundleProgram(), bundleLibrary()]);
process.stdout.write(trace.replace(POSITION, sourcePosition));
