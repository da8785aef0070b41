/**
 * Finds and starts Valkey, for tests that compare with it.
 *
 * Its programs are searched in `$VALKEY_REFERENCE/bin`, then in PATH. `needReference(t)` skips the test if they are
 * missing.
 */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { accessSync, constants, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { withOurRdbVersion } from './dump-payload.js';
import { endWithParent } from './end-with-parent.js';
import { freePort } from './ports.js';
import { connect, type WireConnection } from './wire.js';

/** Paths of Valkey's programs. */
export interface Reference {
  readonly server: string;
  readonly cli: string;
  readonly benchmark: string;
}

/** A running private instance. */
export interface RunningReference {
  readonly port: number;
  readonly directory: string;
  readonly process: ChildProcess;
  /** A connection that is closed at teardown. */
  readonly wire: WireConnection;
  /** Another connection, also closed at teardown. */
  connect(): Promise<WireConnection>;
}

/** The methods of a tap test that are used here. */
interface Test {
  teardown(undo: () => unknown): void;
  plan(count: number, comment?: string): void;
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** Finds Valkey's programs; null when one of them is missing. */
export function findReference(): Reference | null {
  const own = process.env.VALKEY_REFERENCE;
  const folders = (process.env.PATH ?? '').split(delimiter).filter((folder) => folder !== '');
  if (own) folders.unshift(join(own, 'bin'));
  for (const folder of folders) {
    const found = {
      server: join(folder, 'valkey-server'),
      cli: join(folder, 'valkey-cli'),
      benchmark: join(folder, 'valkey-benchmark'),
    };
    if (Object.values(found).every(isExecutable)) return found;
  }
  return null;
}

/** A program of Valkey or Redis. */
export interface RealVersion {
  readonly program: string;
  /** As in `Valkey 8.1.1`. */
  readonly name: string;
  /** As in 8.1. Valkey goes on where Redis 7.2 ends. */
  readonly version: number;
}

/** Before this version, Redis cannot read the data of Valkey. */
export const FIRST_REPLICA_VERSION = 7.2;

/** Valkey, and the older ones whose paths are in `$OLDER_SERVERS`, separated by colons. */
export function findRealVersions(): RealVersion[] {
  const programs = [findReference()?.server ?? '', ...(process.env.OLDER_SERVERS ?? '').split(':')];
  return programs.filter(isExecutable).map((program) => {
    const [, maker, number = ''] = /^(\w+) server v=(\S+)/.exec(versionTextOf(program)) ?? [];
    return { program, name: `${maker} ${number}`, version: Number.parseFloat(number) };
  });
}

const versionTexts: Record<string, string> = {};

function versionTextOf(program: string): string {
  versionTexts[program] ??= execFileSync(program, ['--version'], { encoding: 'utf8' });
  return versionTexts[program];
}

/** The value of `emulate` that corresponds to a server program, such as `redis@6.2`. */
function emulateOf(program: string): string {
  const text = versionTextOf(program);
  return `${text.startsWith('Redis') ? 'redis' : 'valkey'}@${/v=(\d+\.\d+)/.exec(text)?.[1]}`;
}

let isCurrent: boolean | undefined;

/** Whether the reference is a Valkey 9.2. CI has a 9.1. */
export function isReferenceCurrent(): boolean {
  if (isCurrent === undefined) {
    const program = findReference()?.server;
    isCurrent = program !== undefined && emulateOf(program) === 'valkey@9.2';
  }
  return isCurrent;
}

/** The settings with which this server answers as the reference does: for a 9.2, the default. */
export function likeReference(): { emulate?: 'valkey@9.1' } {
  return isReferenceCurrent() ? {} : { emulate: 'valkey@9.1' };
}

/** Resolves when the server accepts connections; rejects if it ends before. */
function untilReady(child: ChildProcess): Promise<void> {
  return new Promise((resolve, reject) => {
    let log = '';
    child.stdout?.setEncoding('utf8');
    child.stdout?.on('data', (text: string) => {
      log = (log + text).slice(-20_000);
      if (log.includes('Ready to accept connections')) resolve();
    });
    child.once('error', reject);
    child.once('exit', (code) => reject(new Error(`Valkey ended with ${code}:\n${log}`)));
  });
}

function endProcess(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return Promise.resolve();
  return new Promise((resolve) => {
    child.once('exit', () => resolve());
    child.kill('SIGKILL');
  });
}

/**
 * Starts a private Valkey: a free port, no persistence, a temporary directory.
 *
 * @param args - More command-line options, e.g. `['--cluster-enabled', 'yes']`.
 * @param program - Path of an older server to start instead.
 * @throws {Error} When the programs are missing, or the server does not start.
 */
export async function startReference(
  t: Test,
  args: readonly string[] = [],
  program = findReference()?.server,
): Promise<RunningReference> {
  if (program === undefined)
    throw new Error('Cannot start Valkey: its programs are not on this machine');
  const directory = mkdtempSync(join(tmpdir(), 'reference-'));
  const port = await freePort();
  const base = ['--port', `${port}`, '--bind', '127.0.0.1', '--dir', directory];
  const quiet = ['--save', '', '--appendonly', 'no'];
  if (!emulateOf(program).startsWith('redis@6')) quiet.push('--enable-debug-command', 'yes');
  const child = spawn(program, [...base, ...quiet, ...args], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  endWithParent(child);
  const connections: WireConnection[] = [];
  t.teardown(async () => {
    for (const connection of connections) connection.close();
    await endProcess(child);
    rmSync(directory, { recursive: true, force: true });
  });
  await untilReady(child);
  const open = async () => {
    const connection = await connect(port);
    if (emulateOf(program) === 'valkey@9.2') connection.adapt = withOurRdbVersion;
    connections.push(connection);
    return connection;
  };
  return { port, directory, process: child, wire: await open(), connect: open };
}

/** `startReference`, or null after skipping the test because the programs are missing. */
export async function needReference(
  t: Test,
  args: readonly string[] = [],
): Promise<RunningReference | null> {
  if (findReference()) return startReference(t, args);
  t.plan(0, 'SKIPPED: Valkey is not on this machine: set VALKEY_REFERENCE to its folder');
  return null;
}

/**
 * Starts a version such as `redis@6.2`, or skips the test. It is searched among Valkey and the colon-separated paths
 * in `$REDIS_SERVERS`, `$PINNED_SERVERS` and `$OLDER_SERVERS`.
 */
export async function needVersion(
  t: Test,
  version: string,
  args: readonly string[] = [],
): Promise<RunningReference | null> {
  const { OLDER_SERVERS, REDIS_SERVERS, PINNED_SERVERS } = process.env;
  const programs = [REDIS_SERVERS, PINNED_SERVERS, OLDER_SERVERS, findReference()?.server]
    .join(':')
    .split(':');
  const program = programs.filter(isExecutable).find((one) => emulateOf(one) === version);
  if (program !== undefined) return startReference(t, args, program);
  t.plan(0, `SKIPPED: ${version} is not installed: add it to REDIS_SERVERS or PINNED_SERVERS`);
  return null;
}

export function needRedis(t: Test, version: '7.4' | '8.8', args: readonly string[] = []) {
  return needVersion(t, `redis@${version}`, args);
}
