/** Copies of requests that are run later: of blocked clients and of transactions. */
import { GrowingBytes } from './bytes/growing-bytes.js';
import { SpareBuffer } from './bytes/spare-buffer.js';
import { Request } from './request.js';

const CHUNK_BYTES = 8192;
/** Longer requests get memory of their own: a chunk is freed only when all copies in it are. */
const MAX_SHARED_BYTES = 1024;
/** How many released copies are kept for reuse, and the most arguments that each has room for. */
const MAX_SPARE = 256;
const MAX_SPARE_ARGUMENTS = 16;

/** Copies short requests into shared chunks, which saves a buffer and a view for each. */
export class RequestCopies {
  private chunk = new GrowingBytes(CHUNK_BYTES);
  /** The copies in the chunk that are not released. Without any, it is used again from its start. */
  private inChunk = 0;
  /** To make the two arrays of a request takes longer than to run most commands. */
  private readonly spare: Request[] = [];
  private readonly spareBuffer = new SpareBuffer();
  /** The buffers that hold a single copy. `release` also gets requests whose memory belongs to others. */
  private readonly ownBuffers = new WeakSet<Uint8Array>();

  /** A copy that stays valid. */
  copy(request: Request): Request {
    const { spanBytes } = request;
    if (spanBytes > CHUNK_BYTES) {
      const buffer = this.spareBuffer.take(spanBytes);
      this.ownBuffers.add(buffer);
      return request.copy(buffer);
    }
    if (spanBytes === 0 || spanBytes > MAX_SHARED_BYTES) return request.copy();
    if (this.chunk.used + spanBytes > CHUNK_BYTES) {
      this.chunk = new GrowingBytes(CHUNK_BYTES);
      this.inChunk = 0;
    }
    this.inChunk++;
    const { bytes, used } = this.chunk;
    const from = request.starts[0] as number;
    this.chunk.copy(request.bytes, from, from + spanBytes);
    return (this.spare.pop() ?? new Request(request.argc)).mirror(request, bytes, used - from);
  }

  /** Takes back a copy that nothing refers to any more. */
  release(copy: Request): void {
    if (copy.bytes === this.chunk.bytes && --this.inChunk === 0) this.chunk.used = 0;
    if (copy.bytes.length > CHUNK_BYTES && this.ownBuffers.delete(copy.bytes))
      this.spareBuffer.keep(copy.bytes as Buffer);
    if (this.spare.length === MAX_SPARE || copy.starts.length > MAX_SPARE_ARGUMENTS) return;
    copy.clear();
    this.spare.push(copy);
  }
}
