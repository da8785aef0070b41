/**
 * The reply buffer of each client: replies that fit into it do not count against the client's output limit.
 *
 * No client has such a buffer here: all replies are written to one. But limits must be met by the same replies as on
 * Valkey, so the size of its buffer is worked out for each client. It doubles, up to 16 KB, when the replies
 * of a turn filled it, and shrinks when they took less than half. CLIENT LIST shows it as `rbs`.
 */
import type { Client } from './state/client.js';
import { type ClientOutput, MAX_REPLY_BUFFER_BYTES } from './state/output.js';

const MIN_BYTES = 1024;
/** Sizes are multiples of this. */
const STEP_BYTES = 512;
export const DEFAULT_PEAK_RESET_MS = 5000;
/** Size of a block in Valkey's reply list, and the memory it is counted with. In bytes. */
const REPLY_BLOCK_BYTES = 16 * 1024;
const REPLY_BLOCK_MEMORY = 20_504;

/** What waits to be sent to a client, as CLIENT LIST shows it. */
export interface WaitingOutput {
  /** Bytes in the reply buffer. */
  readonly bufferedBytes: number;
  /** Blocks of replies beyond the buffer, and their memory: only that counts against the output limit. */
  readonly listedBlocks: number;
  readonly listedBytes: number;
}

/** The output of a replica, with the bytes of the replication stream that wait for it. */
export function withStream(output: WaitingOutput, streamBytes: number): WaitingOutput {
  return {
    bufferedBytes: output.bufferedBytes,
    listedBlocks: output.listedBlocks + Math.ceil(streamBytes / REPLY_BLOCK_BYTES),
    listedBytes: output.listedBytes + streamBytes,
  };
}

export class ReplyBuffers {
  /** How long a client's largest reply is remembered, in ms; below 0: for ever. Set by DEBUG REPLYBUFFER. */
  peakResetMs = DEFAULT_PEAK_RESET_MS;
  /** Whether sizes follow the clients' needs. Set by DEBUG REPLYBUFFER. */
  resizing = true;
  /** Whether every reply counts against the limit. Set by DEBUG CLIENT-ENFORCE-REPLY-LIST. */
  countsAll = false;
  /** How often a size changed, for INFO. */
  shrinks = 0;
  expands = 0;

  /** Bytes of replies that do not count against the output limit of this client. */
  roomFor(client: Client): number {
    return this.countsAll ? 0 : client.output.bufferBytes;
  }

  /** Divides bytes that wait to be sent to a client between its reply buffer and the list beyond it. */
  divide(client: Client, waitingBytes: number): WaitingOutput {
    const bufferedBytes = Math.min(waitingBytes, this.roomFor(client));
    const listedBlocks = Math.ceil((waitingBytes - bufferedBytes) / REPLY_BLOCK_BYTES);
    return { bufferedBytes, listedBlocks, listedBytes: listedBlocks * REPLY_BLOCK_MEMORY };
  }

  /** CONFIG RESETSTAT. */
  resetStats(): void {
    this.shrinks = 0;
    this.expands = 0;
  }

  /** Resizes a client's buffer by its recent peak, about once a second. Valkey: clientsCronResizeOutputBuffer. */
  adapt(output: ClientOutput, nowMs: number): void {
    if (!this.resizing) return;
    const { bufferBytes, peakBytes, peakAtMs } = output;
    const wanted = sizeFor(peakBytes, bufferBytes);
    if (wanted < bufferBytes) this.shrinks++;
    if (wanted > bufferBytes) this.expands++;
    output.bufferBytes = wanted;
    if (this.peakResetMs < 0 || nowMs - peakAtMs <= this.peakResetMs) return;
    output.peakBytes = 0;
    output.peakAtMs = nowMs;
  }
}

/** The size of a buffer of `size` bytes from now on, when `peak` bytes were the most it held. */
function sizeFor(peak: number, size: number): number {
  if (peak >= size) return Math.min(size * 2, MAX_REPLY_BUFFER_BYTES);
  if (peak >= size / 2) return size;
  return Math.max(MIN_BYTES, Math.ceil((peak + 1) / STEP_BYTES) * STEP_BYTES);
}
