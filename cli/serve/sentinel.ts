/** The program as a Sentinel: `valkey-ts file.conf --sentinel`, or by a name such as `valkey-sentinel`. */
import { dirname } from 'node:path';
import type { Disk } from '../../persistence/disk.js';
import { StartRefused } from '../../runtime/failures.js';
import { systemErrorText } from '../../runtime/strerror.js';
import { VERSION } from '../../runtime/version.js';
import type { Config } from '../../server/config/config.js';
import { FatalConfigError, fatalText, type SentinelDirective } from '../../server/config/file.js';
import { SentinelService } from '../../server/sentinel/service.js';
import type { Server } from '../../server/server.js';

const DEFAULT_PORT = '26379';

/** @param script - The path of the program. */
export function isSentinel(script: string, args: readonly string[]): boolean {
  return args.includes('--sentinel') || /-sentinel(\.\w+)?$/.test(script);
}

/** Sentinels must reach each other, so they accept connections from everywhere. */
export function useSentinelDefaults(config: Config): void {
  config.load('port', [DEFAULT_PORT]);
  config.load('protected-mode', ['no']);
}

/**
 * Makes a server a Sentinel, which begins to watch with `start`.
 *
 * @throws {StartRefused} When the configuration file cannot be written.
 * @throws {FatalConfigError} When a line in it is not valid.
 */
export function makeSentinel(server: Server, directives: readonly SentinelDirective[]): void {
  const { config, disk, emulation } = server.context;
  refuseWithoutFile(disk, config.file, emulation.isValkey92);
  const service = new SentinelService(server.context, server);
  const fault = service.read(directives);
  if (fault !== undefined) throw new FatalConfigError(fatalText(VERSION, fault));
  server.sentinel = service;
}

/** A Sentinel that forgot its votes could vote twice. */
function refuseWithoutFile(disk: Disk, file: string | undefined, checksDirectory: boolean): void {
  if (file === undefined || disk.isSpecial(file)) {
    throw new StartRefused('Sentinel needs config file on disk to save state. Exiting...');
  }
  let what = `file ${file}`;
  try {
    disk.checkWritable(file);
    // Each save renames a new file.
    const directory = dirname(disk.realPath(file));
    what = `directory ${directory}`;
    if (checksDirectory) disk.checkWritable(directory);
  } catch (error) {
    const reason = systemErrorText(error);
    throw new StartRefused(`Sentinel config ${what} is not writable: ${reason}. Exiting...`);
  }
}
