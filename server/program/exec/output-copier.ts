/**
 * The helper process that copies one stream of the command, as `tee` would: see output-relay.ts.
 *
 * It ends with its last writer, or with its reader. Unlike `tee`, it keeps a bounded record, notices without a write that
 * the reader has left, and can tell when it has caught up although a descendant still has the stream open.
 */
import { spawn, spawnSync } from 'node:child_process';
import { closeSync, fstatSync } from 'node:fs';
import { SystemClock, sleep } from '../../../datatypes/clock.js';
import { loopIterations } from '../../../datatypes/event-loop.js';
import { writeBlocking } from '../standard-streams.js';
import { OutputTail, type StreamRecord } from './output-tail.js';

/** `PIPE_BUF` on Linux. Other processes that write to the same pipe cannot split a line of this size. */
const ATOMIC_BYTES = 4096;
const POLL_MS = 10;
/** Each takes what is waiting, or at least 64 KiB. Together, that is more than a pipe or a socket holds. */
const FINAL_ROUNDS = 8;

/** Copies standard input to standard output. A request is a text to write after the input that is waiting, and its answer is the record. */
export function copyOutput(): void {
  const { stdin } = process;
  const [clock, tail] = [new SystemClock({ keepsAlive: false }), new OutputTail()];
  const send = (message: StreamRecord | 'ready' | 'progress', then = () => {}) =>
    process.send?.(message, undefined, undefined, then);
  let hasReader = true;
  let aliveAtMs = 0;
  const loseReader = () => {
    if (!hasReader) return;
    hasReader = false;
    // The command's next write must fail, even while `exec` is too busy to take the record.
    stdin.destroy();
    closeSync(0);
    send(tail.record, () => process.exit());
  };
  const write = (bytes: Buffer) => {
    for (let rest = bytes; rest.length > 0 && hasReader; ) {
      const most = rest.subarray(0, ATOMIC_BYTES);
      const length = (rest.length > ATOMIC_BYTES && most.lastIndexOf('\n') + 1) || most.length;
      if (writeBlocking(1, rest.subarray(0, length)) !== null) loseReader();
      rest = rest.subarray(length);
      if (clock.elapsedMs() < aliveAtMs + 1000) continue;
      aliveAtMs = clock.elapsedMs();
      send('progress');
    }
  };
  // The command may still have something to say about a signal that all processes have received.
  for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM', 'SIGUSR1']) process.on(signal, () => {});
  if (!watchReader(clock, loseReader)) process.exit();
  stdin.on('data', (chunk: Buffer) => {
    tail.add(chunk, clock.nowMicros() / 1000);
    write(chunk);
    // An endless writer must not hold up a request.
    stdin.pause();
    setImmediate(() => stdin.resume());
  });
  process.on('message', async (text: string) => {
    for (let round = 0, before = -1; round < FINAL_ROUNDS && stdin.readable; round++) {
      if (before === tail.totalBytes) break;
      before = tail.totalBytes;
      await sleep(clock, POLL_MS);
      await loopIterations(2);
    }
    write(Buffer.from(text));
    send(tail.record);
  });
  send('ready');
}

/**
 * Node cannot poll a descriptor that is only writable. An empty write fails without a reader, except on a pipe of Linux. There,
 * GNU `tail -f` polls for us, and dies of SIGPIPE. With another `tail`, only the next write shows that the reader has left.
 *
 * @returns False if it has left already.
 */
function watchReader(clock: SystemClock, onLeft: () => void): boolean {
  if (process.platform === 'linux' && fstatSync(1).isFIFO()) {
    const follow = (pid: number) => ['-f', `-s${POLL_MS / 1000}`, `--pid=${pid}`, '/dev/null'];
    const options = { stdio: ['ignore', 1, 'ignore'] as ['ignore', 1, 'ignore'] };
    // No process has this ID, so it looks once.
    const { signal, status } = spawnSync('tail', follow(2 ** 31 - 1), {
      ...options,
      timeout: 1000,
    });
    if (status !== 0) return signal !== 'SIGPIPE';
    const watcher = spawn('tail', follow(process.pid), options).on('error', () => {});
    watcher.on('exit', (_, signal) => signal === 'SIGPIPE' && onLeft()).unref();
    process.on('exit', () => watcher.kill('SIGKILL'));
    return true;
  }
  const hasReader = () => writeBlocking(1, Buffer.alloc(0)) === null;
  clock.every(
    () => POLL_MS,
    () => hasReader() || onLeft(),
  );
  return hasReader();
}
