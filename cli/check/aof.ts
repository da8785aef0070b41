/** Checks the files of an AOF in order, and finds where a repair must cut them. */
import { basename, dirname, join, resolve } from 'node:path';
import { AofDirectory } from '../../persistence/aof/directory.js';
import type { AofManifest } from '../../persistence/aof/manifest.js';
import { AofRead } from '../../persistence/aof/reader.js';
import { type Disk, readHead } from '../../persistence/disk.js';
import { isLocked } from '../../persistence/system-lock.js';
import { byteString, fromByteString } from '../../protocol/bytes/bytes.js';
import { orElse } from '../../runtime/probes.js';
import { systemErrorText } from '../../runtime/strerror.js';
import { changedLineEnds } from '../../server/persistence/aof-messages.js';
import { type AofReplay, type FileEnd, hasRdbPart } from '../../server/persistence/aof-replay.js';
import { type Checker, CheckFailure, FIX_OR_RESTORE, print, sizeOf } from './checker.js';
import { confirm, countLines, cutFiles } from './cut.js';
import { readManifest, rebuildManifest, reportUnlisted, writeManifest } from './manifest.js';

export type Repair =
  { readonly kind: 'fix' } | { readonly kind: 'timestamp'; readonly seconds: number };

interface CheckedFile {
  readonly path: string;
  /** How the output names it. */
  readonly role: 'BASE AOF' | 'INCR AOF' | 'AOF';
}

/** What follows `appendfilename` in the name of a manifest or of a file that it lists. */
const SUFFIX = /\.(manifest|\d+\.(base\.(rdb|aof)|incr\.aof))$/;

const EARLIER_BACKUP = 'No file was changed. To go back to that time, restore an earlier backup.';

/** @param path - A manifest, or a single file. @throws {CheckFailure} Unless the AOF loads, after any repair. */
export async function checkAof(
  checker: Checker,
  path: string,
  repair: Repair | null,
): Promise<void> {
  const { disk } = checker.server.context;
  try {
    const isManifest = path.endsWith('.manifest') || `${readHead(disk, path, 5)}` === 'file ';
    print(`Start checking ${isManifest ? 'Multi Part' : 'Old-Style'} AOF`);
    if (repair !== null) lockFiles(disk, path);
    const rebuilt = isManifest && repair?.kind === 'fix' ? rebuildManifest(disk, path) : null;
    const files = isManifest
      ? filesOf(rebuilt ?? readManifest(disk, path), path)
      : [{ path, role: 'AOF' as const }];
    await new AofCheck(checker, files, repair).run();
    if (rebuilt !== null) writeManifest(disk, path, rebuilt);
    if (isManifest) reportUnlisted(disk, path);
    if (isManifest) print('All AOF files and manifest are valid');
  } catch (error) {
    if (error instanceof CheckFailure) throw error;
    throw new CheckFailure(`Cannot check ${path}: ${systemErrorText(error)}`, FIX_OR_RESTORE);
  } finally {
    disk.unlockAll();
  }
}

function filesOf({ base, files }: AofManifest, manifestPath: string): CheckedFile[] {
  return files.map((file) => ({
    path: join(dirname(manifestPath), fromByteString(file.name)),
    role: file === base ? 'BASE AOF' : 'INCR AOF',
  }));
}

/** Takes the lock that a server holds on these files. */
function lockFiles(disk: Disk, path: string): void {
  const [folder, prefix] = [dirname(resolve(path)), basename(path).replace(SUFFIX, '')];
  const directory = dirname(folder);
  const names = { directory, folder: byteString(basename(folder)), prefix: byteString(prefix) };
  const { lockName } = new AofDirectory(disk, names);
  // A backup may be in a directory whose parent is not writable.
  const isFree = orElse(undefined, () => disk.lock(directory, lockName) !== null);
  if (isFree ?? !isLocked(directory, lockName)) return;
  throw new CheckFailure(
    `Cannot repair ${path}: a server uses it`,
    'Stop that server, and repeat the repair.',
  );
}

/** Cutting one file alone would leave a gap before the writes in the next. */
function requireLastFile(disk: Disk, path: string): void {
  const manifest = `${path.replace(SUFFIX, '')}.manifest`;
  if (disk.stat(manifest) === null) return;
  const earlier = filesOf(readManifest(disk, manifest), manifest).slice(0, -1);
  if (!earlier.some((file) => file.path === path)) return;
  throw new CheckFailure(
    `Failed to truncate AOF ${basename(path)} because it is not the last file. Repair ${manifest} instead.`,
  );
}

class AofCheck {
  private readonly checker: Checker;
  private readonly disk: Disk;
  private readonly files: readonly CheckedFile[];
  private readonly repair: Repair | null;
  private readonly untilSeconds: number;
  private readonly replay: AofReplay;

  constructor(checker: Checker, files: readonly CheckedFile[], repair: Repair | null) {
    this.checker = checker;
    this.disk = checker.server.context.disk;
    this.files = files;
    this.repair = repair;
    this.untilSeconds = repair?.kind === 'timestamp' ? repair.seconds : Number.POSITIVE_INFINITY;
    const totalBytes = files.reduce((sum, { path }) => sum + sizeOf(path), 0);
    this.replay = checker.begin(totalBytes, { untilSeconds: this.untilSeconds });
  }

  async run(): Promise<void> {
    await this.checkFiles();
    const { failedRequests } = this.replay;
    if (failedRequests > 0) print(`[info] ${failedRequests} commands failed, which a server skips`);
    this.checker.printContents();
  }

  private async checkFiles(): Promise<void> {
    let hasTimestamps = false;
    for (const [index, file] of this.files.entries()) {
      if (file.role === 'INCR AOF' && this.files[index - 1]?.role !== 'INCR AOF') {
        print('Start to check INCR files.');
      }
      const end = this.load(file);
      if (end.read === AofRead.laterTimestamp) return this.cutAtTimestamp(index, end);
      if (end.read !== AofRead.end) return this.cutAtDamage(index, end);
      hasTimestamps ||= end.hasTimestamps;
      print(`${file.role} ${basename(file.path)} is ${end.offset === 0 ? 'empty' : 'valid'}`);
    }
    if (this.repair?.kind !== 'timestamp') return;
    if (!hasTimestamps) {
      throw new CheckFailure(
        'The AOF has no timestamps (see aof-timestamp-enabled), aborting...',
        EARLIER_BACKUP,
      );
    }
    print(`Truncate nothing in AOF to timestamp ${this.untilSeconds}: it has no later writes`);
  }

  private load({ path, role }: CheckedFile): FileEnd {
    const { checker, replay } = this;
    const isRdb = hasRdbPart(this.disk, path);
    if (role === 'BASE AOF') print(`Start to check BASE AOF (${isRdb ? 'RDB' : 'RESP'} format).`);
    const offset = isRdb ? checker.load(path, replay.loadRdb(path)) : 0;
    if (isRdb) print('RDB preamble is OK, proceeding with AOF tail...');
    if (checker.server.loading.rdbCreatedAtSeconds > this.untilSeconds) throw this.tooEarly(path);
    const end = checker.load(path, replay.runRequests(path, byteString(basename(path)), offset));
    const converted = changedLineEnds(this.disk, path, end.offset);
    if (converted !== undefined) throw new CheckFailure(converted);
    return end;
  }

  private tooEarly(path: string): CheckFailure {
    return new CheckFailure(
      `AOF ${basename(path)} has nothing before timestamp ${this.untilSeconds}, aborting...`,
      EARLIER_BACKUP,
    );
  }

  private async cutAtTimestamp(index: number, { validBytes }: FileEnd): Promise<void> {
    const { path } = this.files[index] as CheckedFile;
    if (index === 0 && validBytes === 0) throw this.tooEarly(path);
    const what = `AOF ${basename(path)} to timestamp ${this.untilSeconds}`;
    await this.cut(index, validBytes, what, index < this.files.length - 1);
  }

  private async cutAtDamage(index: number, end: FileEnd): Promise<void> {
    const { path } = this.files[index] as CheckedFile;
    const { isInTransaction, offset, read, validBytes } = end;
    const name = basename(path);
    const size = sizeOf(path);
    const cause = read === AofRead.invalid ? 'Bad file format' : 'Unexpected end of file';
    print(`[offset ${offset}] ${cause} in ${name}${isInTransaction ? ', within MULTI' : ''}`);
    print(
      `AOF analyzed: filename=${name}, size=${size}, ok_up_to=${validBytes}, ` +
        `ok_up_to_line=${countLines(this.disk, path, validBytes) + 1}, diff=${size - validBytes}`,
    );
    if (this.repair?.kind !== 'fix') {
      throw new CheckFailure(`AOF ${name} is not valid. Use the --fix option to try fixing it.`);
    }
    await this.cut(index, validBytes, `AOF ${name}`, true);
  }

  /** Keeps `validBytes` of a file, and nothing of the later files. */
  private async cut(index: number, validBytes: number, what: string, asks: boolean): Promise<void> {
    const { path, role } = this.files[index] as CheckedFile;
    if (role === 'AOF') requireLastFile(this.disk, path);
    const cuts = this.files
      .slice(index)
      .map((file, i) => ({
        path: file.path,
        size: sizeOf(file.path),
        keptBytes: i === 0 ? validBytes : 0,
      }))
      .filter(({ keptBytes, size }) => keptBytes < size);
    for (const cut of cuts) {
      print(
        `This will drop the last ${cut.size - cut.keptBytes} of the ${cut.size} bytes of ${basename(cut.path)}, ` +
          'with all writes in them. The dropped bytes are kept in a backup file.',
      );
    }
    if (asks && !(await confirm())) {
      const isLast = index === this.files.length - 1;
      const reason = `Failed to truncate ${what} because it is not the last file, and dropping the later files was not confirmed.`;
      throw new CheckFailure(
        isLast ? 'Aborting...' : reason,
        'No file was changed. To repair the AOF, run the command again and answer y.',
      );
    }
    for (const backup of cutFiles(this.disk, cuts)) {
      print(`The dropped bytes are in ${backup}`);
    }
    print(`Successfully truncated ${what}`);
  }
}
