/** Keeps a server from starting if it would lose writes that it has confirmed, or is going to confirm. */

import { join } from 'node:path';
import { FilesTaken } from '../../persistence/file-claim.js';
import { headOf } from '../../persistence/rdb-head.js';
import { UnusableLock } from '../../persistence/system-lock.js';
import { StartRefused } from '../../runtime/failures.js';
import { orElse } from '../../runtime/probes.js';
import { fileErrorText, systemErrorText } from '../../runtime/strerror.js';
import { codeOf } from '../../runtime/thrown.js';
import { persists } from '../config/config.js';
import type { Server } from '../server.js';
import { storedData } from './stored-data.js';

const NOT_WRITABLE = ['EACCES', 'EPERM', 'EROFS'];
const WITHOUT_FILES = 'If it is a cache, set save "" and appendonly no';
const FORBIDDEN_BY_NODE = 'ERR_ACCESS_DENIED';

/**
 * Call it before the first load.
 *
 * @param willFollow - Whether the server is about to become a replica, although its settings do not say so.
 * @throws {StartRefused | LoadFailure}
 */
export function checkDataFiles(server: Server, willFollow = false): void {
  if (persists(server.context.config.values)) checkSavable(server);
  claimDataFiles(server, willFollow);
  checkNewestIsLoaded(server, startsAsReplica(server, willFollow));
}

/** A node of a cluster may be promoted at any time, so it treats its files as a primary does. */
const startsAsReplica = ({ cluster, context }: Server, willFollow: boolean): boolean =>
  cluster === null && (context.isReplica || willFollow);

/** The part of `checkDataFiles` that a restart repeats. @throws {StartRefused | LoadFailure} */
export function claimDataFiles(server: Server, willFollow = false): void {
  const { aof, context, rdbSave } = server;
  const isReplica = startsAsReplica(server, willFollow);
  const { appendonly, save } = context.config.values;
  const { claim, path } = rdbSave.ownership;
  try {
    // Beside a server with snapshots, one with only an AOF would begin a second history of the same data.
    const isNeeded = save.length > 0 || (appendonly && aof.files.goesWithRdb);
    if (isNeeded && !isReplica && !context.config.isPrivate) claim.take();
  } catch (cause) {
    if (cause instanceof UnusableLock) throw new StartRefused(`${cause.message}.`, { cause });
    if (!(cause instanceof FilesTaken)) {
      const text = `Can't create the lock ${fileErrorText(cause)}. Choose another dir. ${WITHOUT_FILES}.`;
      throw new StartRefused(text, { cause });
    }
    const choices = appendonly
      ? 'its own --dir, or turn its files off with --save "" --appendonly no'
      : 'its own --dir or --dbfilename, or turn its snapshots off with --save ""';
    throw new StartRefused(
      `Can't use ${path}: ${cause.message}. Stop that server, give this one ${choices}.`,
      { cause },
    );
  }
  if (appendonly) aof.findFiles();
}

/**
 * For a server without `dir`. In version 2.0.0, the second one in a directory stored its data in a file that is named after
 * its port. That file stays the port's.
 *
 * @param hasName - Whether `dbfilename` is set.
 * @throws {StartRefused} When either file may be meant, or the disk does not say whether the port has one.
 */
export function findFileOfPort({ context: { config, disk, log } }: Server, hasName: boolean): void {
  const [dir, { appendonly, dbfilename, port, tlsPort }] = [config.path('dir'), config.values];
  const name = `dump-${port || tlsPort}.rdb`;
  const path = join(dir, name);
  try {
    if (!config.isDefault('dbfilename') || disk.stat(path) === null) return;
  } catch (cause) {
    // In a closed directory, neither file can be loaded, and later checks say so.
    if (orElse(undefined, () => disk.stat(join(dir, dbfilename))) === undefined) return;
    throw new StartRefused(
      `Can't tell whether this port has its own file, ${path}: ${systemErrorText(cause)}. To load ${dbfilename} in any case, start with --dir.`,
      { cause },
    );
  }
  // Loading reports what cannot be read.
  const isEmpty = orElse(null, () => headOf(disk, path))?.isEmpty === true;
  if (hasName && isEmpty) return;
  const usual = orElse(null, () => storedData(disk, dir, config));
  if (hasName || (isEmpty && usual?.dump?.isEmpty === false && !(appendonly && usual.hasAof))) {
    const why = hasName ? `dbfilename is ${dbfilename}` : `it is empty, and ${dbfilename} has keys`;
    throw new StartRefused(
      `${path} is the file of this port, but ${why}. To load ${dbfilename}, move ${name} away. To load ${name}, start with --dbfilename ${name}.`,
    );
  }
  config.override('dbfilename', name);
  log.warning(`This server loads and saves ${path}, the file of its port, and not ${dbfilename}`);
}

function checkSavable({ context: { config, disk } }: Server): void {
  const dir = config.path('dir');
  try {
    disk.checkWritable(dir);
    if ('permission' in process) disk.syncFolder(dir);
  } catch (cause) {
    if (codeOf(cause) === FORBIDDEN_BY_NODE) {
      const reason = "Node's permission model forbids it to write or fsync its files";
      throw new StartRefused(
        `The server could never save: ${reason}. Start Node without that model. ${WITHOUT_FILES}.`,
        { cause },
      );
    }
    // Other errors may pass, and loading reports those that matter.
    if (!NOT_WRITABLE.includes(codeOf(cause))) return;
    throw new StartRefused(
      `The server could never save to ${dir}: ${systemErrorText(cause)}. Make it writable, or choose another dir. ${WITHOUT_FILES}.`,
      { cause },
    );
  }
}

function checkNewestIsLoaded(server: Server, isReplica: boolean): void {
  const { aof, context, rdbSave } = server;
  const { config, disk } = context;
  // The AOF may be that of its primary, from which it gets its data in any case.
  if (isReplica && !config.values.appendonly) return;
  const { directory } = aof.files;
  const [prefix, rdb] = [config.path('appendfilename'), rdbSave.path];
  const changedAtMs = (path: string): number => disk.stat(path)?.modifiedAtMs ?? -Infinity;
  let times: { aof: number; rdb: number; outdated: number };
  try {
    const isData = (name: string): boolean =>
      name.startsWith(prefix) &&
      /^(\.\d+\.(base|incr)\.(aof|rdb))?$/.test(name.slice(prefix.length));
    const paths = disk
      .list(directory.path)
      .filter(isData)
      .map((name) => join(directory.path, name));
    times = {
      aof: Math.max(...[join(config.path('dir'), prefix), ...paths].map(changedAtMs)),
      rdb: changedAtMs(rdb),
      outdated: changedAtMs(directory.pathOf(directory.outdatedName)),
    };
  } catch {
    return; // Loading reports the files that it needs and cannot read.
  }
  if (!config.values.appendonly && times.aof > times.rdb) {
    const what = times.rdb === -Infinity ? 'the only data' : `newer data than ${rdb}`;
    const other = aof.files.goesWithRdb ? '' : " If it is another server's, set appenddirname.";
    throw new StartRefused(
      `appendonly is off, but the AOF in ${directory.path} has ${what}. To load it, start with appendonly yes. To start without it, move it away.${other}`,
    );
  }
  if (
    config.values.appendonly &&
    Math.min(times.aof, times.rdb) > -Infinity &&
    times.outdated >= times.aof
  ) {
    throw new StartRefused(
      `appendonly is on, but ${rdb} was saved while it was off, and has newer data than the AOF. To load that file, move ${directory.path} away. ` +
        `To load the AOF all the same, delete ${directory.pathOf(directory.outdatedName)}.`,
    );
  }
}
