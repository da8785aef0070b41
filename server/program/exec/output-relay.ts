/**
 * Records the command's output for a report, where that does not change the run.
 *
 * A pipe or a socket is replaced by another, which a process of its own copies to the original: see output-copier.ts. So neither a
 * busy engine nor the exit of `exec` affects the writers. Everything else stays with the command. A file is read back afterwards.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import type { Writable } from 'node:stream';
import { isatty } from 'node:tty';
import { SystemClock, sleep } from '../../../datatypes/clock.js';
import { ownBinary } from '../../context/own-binary.js';
import { helperArguments } from '../../context/own-program.js';
import type { Interrupts } from './interrupts.js';
import { OutputTail, type StreamRecord } from './output-tail.js';

/** A reader that takes nothing for so long may be waiting for the exit. The copier delivers the rest after it. */
const STALLED_MS = 10_000;
const HURRIED_MS = 1000;

export interface OutputStream {
  /** Where the command writes in place of the original. Its only owner must be the command. */
  readonly input?: number | Writable;
  /** Waits for a slow reader, as the command would have. Then writes `text`, without overwriting or overtaking any output. */
  flush(text: string, isHurried: () => boolean): Promise<void>;
  /** The record, or the reason why there is none. Call it after `flush`. */
  read(): StreamRecord | string;
}

/** Standard output and standard error. After `2>&1` they are one stream, which keeps their order. */
export function openOutput(): Promise<OutputStream[]> {
  const [out, err] = [fs.fstatSync(1, { bigint: true }), fs.fstatSync(2, { bigint: true })];
  const descriptors = out.ino === err.ino && out.dev === err.dev ? [1] : [1, 2];
  const untouched = ({ message }: Error) => ({ flush: writeError, read: () => message });
  return Promise.all(descriptors.map((one) => openStream(one).catch(untouched)));
}

/** Call it when the command has exited. */
export async function flushOutput(output: readonly OutputStream[], run: Interrupts): Promise<void> {
  await Promise.all(output.map((stream) => stream.flush('', () => run.isEnding)));
}

async function writeError(text: string): Promise<void> {
  if (text !== '') process.stderr.write(text);
}

/** @throws {Error} Why the stream cannot be recorded. */
async function openStream(descriptor: number): Promise<OutputStream> {
  const stats = fs.fstatSync(descriptor);
  if (isatty(descriptor)) throw new Error('it goes to a terminal');
  // Nothing tells there whether two pipes are the same.
  if (process.platform === 'win32') throw new Error('Windows cannot copy it unchanged');
  if (stats.isFile()) return openFile(descriptor, stats.size);
  if (!stats.isFIFO() && !stats.isSocket() && stats.rdev !== fs.statSync('/dev/null').rdev)
    throw new Error('it goes to a device');
  // Node's own pipes are sockets. Only Linux cannot open those as /dev/stderr.
  const needsPipe = process.platform === 'linux' && !stats.isSocket();
  return startCopier(descriptor, needsPipe ? await openPipe() : []);
}

function openFile(descriptor: number, start: number): OutputStream {
  const path = `/proc/self/fd/${descriptor}`;
  if (!fs.existsSync(path)) throw new Error('a file can be read back only with /proc');
  const file = fs.openSync(path, 'r');
  const sizeNow = () => fs.fstatSync(descriptor).size;
  // `> /dev/stderr` truncates the file, and then writes at an offset of its own.
  return {
    async flush(text) {
      if (text === '') return;
      const offset = /\d+/.exec(fs.readFileSync('/proc/self/fdinfo/2', 'latin1'));
      if (Number(offset) < sizeNow()) fs.appendFileSync(path, text);
      else await writeError(text);
    },
    read() {
      const [size, tail, chunk] = [sizeNow(), new OutputTail(), Buffer.alloc(64 * 1024)];
      for (let at = size < start ? 0 : start; at < size; at += chunk.length)
        tail.add(chunk.subarray(0, fs.readSync(file, chunk, 0, chunk.length, at)), 0);
      return tail.record;
    },
  };
}

/** Node cannot create an anonymous pipe, so it takes one from a shell. Opening a named one would block once it has no reader. */
async function openPipe(): Promise<number[]> {
  const script = 'exec 3<&0; : | { exec 4<&0; read id _ </proc/self/stat; echo $id; read _ <&3; }';
  const shell = spawn('/bin/sh', ['-c', script], { stdio: ['pipe', 'pipe', 'ignore'], env: {} });
  try {
    const [id] = await Promise.race([once(shell.stdout, 'data'), once(shell, 'close')]);
    return ['r', 'w'].map((mode) => fs.openSync(`/proc/${Number(`${id}`)}/fd/4`, mode));
  } catch {
    throw new Error('a pipe can be copied only with /proc and /bin/sh');
  } finally {
    shell.stdin?.destroy();
  }
}

async function startCopier(destination: number, [reader, writer]: number[]): Promise<OutputStream> {
  // In a session of its own, it outlasts a signal to the group, after which the command may still write.
  const copier = spawn(ownBinary(), helperArguments('output-copier.js', 'copyOutput'), {
    stdio: [reader ?? 'pipe', destination, 'ignore', 'ipc'],
    env: { ...process.env, VALKEY_TS_COPIER: '1', NODE_OPTIONS: '', NODE_EXTRA_CA_CERTS: '' },
    detached: true,
  }).on('error', () => {});
  if (reader !== undefined) fs.closeSync(reader);
  const clock = new SystemClock();
  let [record, isAwaited, heardAtMs]: [StreamRecord | null, boolean, number] = [null, true, 0];
  copier.on('message', (message: StreamRecord | 'ready' | 'progress') => {
    heardAtMs = clock.elapsedMs();
    if (message !== 'progress') isAwaited = false;
    if (typeof message === 'object') record = message;
  });
  const answer = async (isHurried = () => false) => {
    const startMs = clock.elapsedMs();
    const limitMs = () =>
      isHurried() ? startMs + HURRIED_MS : Math.max(startMs, heardAtMs) + STALLED_MS;
    while (isAwaited && copier.connected && clock.elapsedMs() < limitMs()) await sleep(clock, 1);
  };
  await answer();
  if (isAwaited) {
    copier.kill('SIGKILL');
    throw new Error('its reader has left, or no process could be started to copy it');
  }
  return {
    input: writer ?? (copier.stdin as Writable),
    flush(text, isHurried) {
      if (!copier.connected) return writeError(text);
      isAwaited = true;
      copier.send(text);
      return answer(isHurried);
    },
    read: () => record ?? 'its reader has stalled, or the process that copied it was killed',
  };
}
