/**
 * Writes to a descriptor that may block, on a thread of its own.
 *
 * The mode of an inherited descriptor is shared with other processes, so it must not be switched, and they may switch it at any
 * time. Node has no write that ignores the mode. Its thread pool does not help: it reports to the event loop, which has
 * stopped when the last lines are written. So the bytes go through a ring in shared memory. Only the lines of startup
 * may take the pool: see `postpone`.
 */
import { closeSync, constants, openSync, readdirSync, readFileSync, writeSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { startTimer } from '../../datatypes/true-timers.js';
import { PoolWriter } from './pool-writer.js';

/** A power of two, because the counters wrap around. */
const RING_BYTES = 256 * 1024;
/** A reader that keeps up has a line before the server continues, and so before a reply or a `kill -9`. */
const HANDOVER_MS = 5;
/** After `postpone`, the first clients come before the thread. */
const START_DELAY_MS = 100;
/** A socket takes this much in one piece. At exit, the thread's lines could split a longer write. */
const MAX_POOL_BYTES = 16 * 1024;
const MAX_STARTUP_MS = 5000;
const MAX_INTERRUPT_MS = 500;
const LINE_FEED = 10;

/** The shared words: the bytes that have entered and left the ring, the thread's state, and its ID on Linux. */
const [ADDED, WRITTEN, STATE, THREAD_ID] = [0, 1, 2, 3];
const [STARTING, WRITING, FAILING, UNUSED] = [0, 1, 2, 3];

const THREAD_CODE = `
const { readlinkSync, writevSync } = require('node:fs');
const { descriptor, ring, words } = require('node:worker_threads').workerData;
try {
  const [pid, , id] = readlinkSync('/proc/thread-self').split('/').map(Number);
  if (pid === process.pid) Atomics.store(words, ${THREAD_ID}, id);
} catch {}
const isUsed = Atomics.compareExchange(words, ${STATE}, ${STARTING}, ${WRITING}) === ${STARTING};
Atomics.notify(words, ${STATE});
for (let written = Atomics.load(words, ${WRITTEN}), retryMs = 1; isUsed; ) {
  Atomics.wait(words, ${ADDED}, written);
  const from = written & ${RING_BYTES - 1};
  const to = from + ((Atomics.load(words, ${ADDED}) - written) | 0);
  const parts = [ring.subarray(from, to), ring.subarray(0, Math.max(0, to - ring.length))];
  try {
    written = (written + writevSync(descriptor, parts)) | 0;
    retryMs = 1;
    Atomics.store(words, ${STATE}, ${WRITING});
    Atomics.store(words, ${WRITTEN}, written);
    Atomics.notify(words, ${WRITTEN});
  } catch ({ code }) {
    Atomics.store(words, ${STATE}, code === 'EAGAIN' ? ${WRITING} : ${FAILING});
    Atomics.notify(words, ${WRITTEN});
    Atomics.wait(words, ${WRITTEN}, written, (retryMs = Math.min(retryMs * 2, 100)));
  }
}`;

export class WriterThread {
  /** Called if there can be no thread. `unwritten` must be written again, and from then on, writes may block. */
  onUnavailable: (reason: string, unwritten: Buffer) => void = () => {};
  private readonly descriptor: number;
  private readonly ring = new Uint8Array(new SharedArrayBuffer(RING_BYTES));
  private readonly words = new Int32Array(new SharedArrayBuffer(16));
  private isStarted = false;
  private isPostponed = false;
  /** Whether the thread is to start when the pool's write has ended. */
  private isWanted = false;
  private readonly pool: PoolWriter;
  /** The value of `WRITTEN` after the pool last took bytes. */
  private poolEnd = 0;

  constructor(descriptor: number) {
    this.descriptor = descriptor;
    this.pool = new PoolWriter(descriptor, () => this.takeForPool());
  }

  /** Leaves the ring to the thread pool until the returned function is called. Starting a thread costs as much as Node's own startup. */
  postpone(): () => void {
    this.isPostponed = true;
    return () => {
      this.isPostponed = false;
      this.pool.writeNow();
      startTimer(() => this.startAfterPool(), START_DELAY_MS, false);
    };
  }

  /** Lines keep their order, so the thread waits for the pool. */
  private startAfterPool(): void {
    if (this.pool.isWriting) this.isWanted = true;
    else this.start();
  }

  /** Called whenever the pool has no write under way. */
  private takeForPool(): Uint8Array | null {
    if (this.isWanted || this.waitingBytes > MAX_POOL_BYTES) this.start();
    if (this.isStarted || this.waitingBytes === 0) return null;
    const bytes = this.waiting();
    this.poolEnd = Atomics.load(this.words, ADDED);
    Atomics.store(this.words, WRITTEN, this.poolEnd);
    return bytes;
  }

  /** A copy of the bytes in the ring. */
  private waiting(): Buffer {
    const { ring, waitingBytes, words } = this;
    const from = Atomics.load(words, WRITTEN) & (RING_BYTES - 1);
    return Buffer.concat([ring.subarray(from), ring], waitingBytes);
  }

  /** The first write calls this. By then, the process may be out of the descriptors that a thread needs. */
  start(): void {
    if (this.isStarted) return;
    this.isStarted = true;
    const { descriptor, ring, words } = this;
    try {
      // It gets no preloads and no pipe to `process.stdout`, and reserves little address space.
      new Worker(THREAD_CODE, {
        eval: true,
        workerData: { descriptor, ring, words },
        env: {},
        execArgv: [],
        stdout: true,
        stderr: true,
        resourceLimits: { codeRangeSizeMb: 4, maxYoungGenerationSizeMb: 1 },
      })
        .on('error', ({ message }: Error) => this.doWithout(message))
        .unref();
    } catch (error) {
      this.doWithout((error as Error).message);
    }
  }

  /** A `WriteNow`. Where it can, it takes whole lines, so that those of other processes do not split them. */
  write(bytes: Uint8Array): number {
    if (this.isPostponed) this.pool.wake();
    else this.startAfterPool();
    const { ring, words } = this;
    if (this.state === UNUSED) return writeSync(this.descriptor, bytes);
    const waiting = this.waitingBytes;
    let part = bytes.subarray(0, RING_BYTES - waiting);
    if (part.length < bytes.length)
      part = part.subarray(0, part.lastIndexOf(LINE_FEED) + 1 || (waiting > 0 ? 0 : RING_BYTES));
    if (part.length === 0) {
      const code = this.state === FAILING ? 'EIO' : 'EAGAIN';
      throw Object.assign(new Error('The ring is full'), { code });
    }
    const added = Atomics.load(words, ADDED);
    const at = added & (RING_BYTES - 1);
    ring.set(part.subarray(0, RING_BYTES - at), at);
    ring.set(part.subarray(RING_BYTES - at));
    Atomics.add(words, ADDED, part.length);
    Atomics.notify(words, ADDED);
    if (waiting === 0 && this.state === WRITING) Atomics.wait(words, WRITTEN, added, HANDOVER_MS);
    return part.length;
  }

  /** Whether bytes are waiting for the reader. */
  get isBusy(): boolean {
    return this.isThreadBusy || this.mayPoolBlock;
  }

  private get isThreadBusy(): boolean {
    return this.state === WRITING && this.waitingBytes > 0;
  }

  /** If the thread has written later bytes, the reader has made room for the pool's too. */
  private get mayPoolBlock(): boolean {
    return this.pool.isWriting && Atomics.load(this.words, WRITTEN) === this.poolEnd;
  }

  /** Blocks until the thread runs, if it has something to write. */
  awaitStartup(): void {
    if (this.waitingBytes === 0 && !this.pool.isWriting) return;
    this.start();
    Atomics.wait(this.words, STATE, STARTING, MAX_STARTUP_MS);
    this.doWithout(`it has not started within ${MAX_STARTUP_MS} ms`);
  }

  /**
   * Node's exit waits for each thread, so a blocked write must end. This process gives up the descriptor, and a signal makes
   * the thread repeat its write, which then goes to /dev/null.
   *
   * @returns False if the thread may still be blocked. Only Linux can send the signal to that thread.
   */
  interrupt(): boolean {
    if (!this.isBusy) return true;
    const id = Atomics.load(this.words, THREAD_ID);
    const { descriptor, mayPoolBlock } = this;
    if ((id === 0 && this.isThreadBusy) || !replaceByNull(descriptor)) return false;
    process.on('SIGURG', () => {});
    this.pool.isWriting = false;
    for (let waitedMs = 0; waitedMs < MAX_INTERRUPT_MS; waitedMs += HANDOVER_MS) {
      // One at a time, because a signal that is pending hides the next.
      const ofPool = mayPoolBlock ? threadUsing(descriptor) : 0;
      const blocked = this.isThreadBusy ? id : ofPool;
      if (blocked === 0 || blocked === null) return blocked === 0;
      process.kill(blocked, 'SIGURG');
      Atomics.wait(this.words, WRITTEN, Atomics.load(this.words, WRITTEN), HANDOVER_MS);
    }
    return false;
  }

  private get state(): number {
    return Atomics.load(this.words, STATE);
  }

  private get waitingBytes(): number {
    return (Atomics.load(this.words, ADDED) - Atomics.load(this.words, WRITTEN)) | 0;
  }

  /** Does nothing once the thread runs. */
  private doWithout(reason: string): void {
    if (Atomics.compareExchange(this.words, STATE, STARTING, UNUSED) !== STARTING) return;
    const waiting = this.waiting();
    Atomics.store(this.words, ADDED, Atomics.load(this.words, WRITTEN));
    this.onUnavailable(reason, waiting);
  }
}

/** The ID of a thread that waits in a system call for this descriptor; 0 if there is none, and null if Linux does not tell. */
function threadUsing(descriptor: number): number | null {
  const firstArgumentOf = (id: string) =>
    Number(readFileSync(`/proc/self/task/${id}/syscall`, 'latin1').split(' ')[1]);
  try {
    const others = readdirSync('/proc/self/task').filter((id) => Number(id) !== process.pid);
    return Number(others.find((id) => firstArgumentOf(id) === descriptor) ?? 0);
  } catch {
    return null;
  }
}

/** A new file gets the lowest free number. Returns false if another thread was quicker, or /dev/null is missing. */
function replaceByNull(descriptor: number): boolean {
  try {
    closeSync(descriptor);
    return openSync('/dev/null', constants.O_WRONLY) === descriptor;
  } catch {
    return false;
  }
}
