/**
 * Runs a large file of CommonJS whose compiled code is kept beside it. V8 takes longer to compile the server than the
 * server takes to start, so only the first start does it.
 */
import { createHash } from 'node:crypto';
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import vm from 'node:vm';

export interface CompiledScript<Exports> {
  readonly exports: Exports;
  /**
   * Keeps the code that has been compiled by now, if there is none yet. To be called once everything has run that is
   * usually needed.
   */
  keep(): void;
}

/**
 * Runs the file at `path`: a script whose value is a function of `require`, `module`, `exports` and `__filename`. To
 * wrap a module in such a function here would copy its two megabytes.
 *
 * V8 does not notice if compiled code is of another file with the same name and length: so the name must change with
 * the contents.
 */
export function runCompiled<Exports>(path: string): CompiledScript<Exports> {
  const cache = `${path}.cache`;
  const cachedData = readCode(cache);
  const text = readFileSync(path, 'latin1');
  const script = new vm.Script(text, { filename: path, ...(cachedData && { cachedData }) });
  const module = { exports: {} as Exports };
  script.runInThisContext()(createRequire(path), module, module.exports, path);
  const keep = () => {
    // V8 refuses what another version of it has written.
    if (script.cachedDataRejected !== false) writeCode(cache, script.createCachedData());
  };
  return { exports: module.exports, keep };
}

/** V8 does not look for damage, and would crash: so a digest stands before the code. */
const DIGEST_BYTES = 20;
const digestOf = (code: Buffer) => createHash('sha1').update(code).digest();

function readCode(path: string): Buffer | undefined {
  try {
    const file = readFileSync(path);
    const code = file.subarray(DIGEST_BYTES);
    return digestOf(code).equals(file.subarray(0, DIGEST_BYTES)) ? code : undefined;
  } catch {
    return undefined;
  }
}

/** Several processes may start at the same time: the file appears whole. */
function writeCode(path: string, code: Buffer): void {
  const temporary = `${path}.${process.pid}`;
  try {
    writeFileSync(temporary, Buffer.concat([digestOf(code), code]));
    renameSync(temporary, path);
  } catch {
    // The package is read-only, or the disk is full: then each start compiles the code.
    removeIfPossible(temporary);
  }
}

function removeIfPossible(path: string): void {
  try {
    rmSync(path, { force: true });
  } catch {
    // Yarn's zip files and Node's permission model refuse this too. An error would change the host's exit code.
  }
}
