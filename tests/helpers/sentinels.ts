/** Starts Sentinels, ours and Valkey's, as processes with a configuration file. */

import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Decoder, type Push, type ReplyValue } from '../../protocol/reply-decoder.js';
import { closing } from './closing.js';
import { endWithParent } from './end-with-parent.js';
import { freePort } from './ports.js';
import { programCommand, temporaryFolder } from './program.js';
import { findReference } from './reference.js';
import { until } from './until.js';
import { connect, type WireConnection } from './wire.js';

/** The methods of a tap test that are used here. */
interface Test {
  teardown(undo: () => unknown): void;
}

export interface SentinelProcess {
  readonly port: number;
  readonly process: ChildProcess;
  readonly directory: string;
  readonly wire: WireConnection;
  /** Sends a request, and returns the decoded reply. */
  call(...words: readonly string[]): Promise<ReplyValue | Push | undefined>;
  /** The text of the configuration file. */
  readonly file: string;
  /** All that it has written to its log. */
  log(): string;
  stop(): Promise<void>;
}

/**
 * Starts a Sentinel.
 *
 * @param lines - Lines of its configuration file.
 * @param isReal - Whether it is the real program.
 */
export async function startSentinel(
  t: Test,
  lines: readonly string[],
  isReal = false,
): Promise<SentinelProcess> {
  const directory = join(temporaryFolder(t), 'sentinel');
  mkdirSync(directory);
  const port = await freePort();
  const path = join(directory, 'sentinel.conf');
  writeFileSync(path, [`port ${port}`, `dir ${directory}`, ...lines, ''].join('\n'));
  const [program, ...first] = isReal ? [findReference()?.server ?? ''] : programCommand();
  const child = spawn(program ?? '', [...first, path, '--sentinel'], { stdio: 'pipe' });
  endWithParent(child);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => {
      output += text;
    });
  }
  const ended = new Promise<void>((resolve) => child.once('close', () => resolve()));
  const stop = () => {
    child.kill('SIGKILL');
    return ended;
  };
  t.teardown(stop);
  await until(() => output.includes('Sentinel ID is') || child.exitCode !== null);
  if (child.exitCode !== null) throw new Error(`The Sentinel ended:\n${output}`);
  const wire = closing(t, await connect(port));
  return {
    port,
    process: child,
    directory,
    wire,
    stop,
    call: async (...words) => decode(await wire.send(words)),
    log: () => output,
    get file() {
      return readFileSync(path, 'latin1');
    },
  };
}

function decode(reply: Buffer): ReplyValue | Push | undefined {
  const decoder = new Decoder();
  decoder.add(reply);
  return decoder.next();
}
