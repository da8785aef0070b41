/** `--check-rdb` and `--check-aof`: reads their arguments, and runs the check. */
import { resolve } from 'node:path';
import { checkAof, type Repair } from './aof.js';
import { Checker, CheckFailure } from './checker.js';

const SETTINGS = '[/path/to/valkey.conf] [--parameter value ...]';
const USAGE = {
  rdb: `Usage: valkey-ts --check-rdb <file.rdb> ${SETTINGS}`,
  aof: `Usage: valkey-ts --check-aof [--fix | --truncate-to-timestamp <seconds>] <file.manifest | file.aof> ${SETTINGS}`,
};

/** Resolves to the exit code: 0 if the files load, after any repair that was requested. */
export async function check(format: 'rdb' | 'aof', args: readonly string[]): Promise<number> {
  const words = args.slice(args[0] === `--check-${format}` ? 1 : 0);
  let checker: Checker | undefined;
  try {
    const repair = format === 'aof' ? takeRepair(words) : null;
    const [file, ...settings] = words;
    if (file === undefined || file.startsWith('-')) throw new CheckFailure(USAGE[format]);
    const path = resolve(file);
    checker = await Checker.start(settings);
    if (format === 'rdb') checker.checkRdb(path);
    else await checkAof(checker, path, repair);
    return 0;
  } catch (error) {
    if (!(error instanceof CheckFailure)) throw error;
    process.stdout.write(`${error.message}\n`);
    return 1;
  } finally {
    await checker?.close();
  }
}

/** Removes the option for a repair from `words`, wherever it is. */
function takeRepair(words: string[]): Repair | null {
  const at = words.findIndex((word) => word === '--fix' || word === '--truncate-to-timestamp');
  if (at < 0) return null;
  if (words.splice(at, 1)[0] === '--fix') return { kind: 'fix' };
  const [seconds = ''] = words.splice(at, 1);
  if (/^\d{1,15}$/.test(seconds)) return { kind: 'timestamp', seconds: Number(seconds) };
  throw new CheckFailure('Invalid timestamp: expected a Unix time in seconds, aborting...');
}
