/** A queue of requests of any length. They are kept as bytes, outside V8's heap: an object for each would fill it. */
import Denque from 'denque';
import { GrowingBytes } from './bytes/growing-bytes.js';
import { Request } from './request.js';

const FIRST_CHUNK_BYTES = 256;
const CHUNK_BYTES = 256 * 1024;
const INT_BYTES = 4;

export interface TaggedRequest {
  readonly request: Request;
  /** A number that the owner of the queue has stored with the request. */
  readonly tag: number;
}

/** A request is its tag and its number of arguments, and then each argument behind its length. */
export class PackedRequests {
  length = 0;
  /** Bytes of all that was pushed. */
  packedBytes = 0;

  private readonly chunks = new Denque<GrowingBytes>();
  /** Where the first request begins in the first chunk. */
  private start = 0;

  push(request: Request, tag = 0): void {
    const { argc, bytes, ends, starts } = request;
    const size = request.argumentBytes + INT_BYTES * (argc + 2);
    let chunk = this.chunks.peekBack();
    if (chunk === undefined || chunk.used + size > CHUNK_BYTES) {
      chunk = new GrowingBytes(FIRST_CHUNK_BYTES);
      chunk.reserve(size);
      this.chunks.push(chunk);
    } else chunk.reserve(size);
    chunk.used = chunk.bytes.writeInt32LE(tag, chunk.used);
    chunk.used = chunk.bytes.writeInt32LE(argc, chunk.used);
    for (let i = 0; i < argc; i++) {
      const [start, end] = [starts[i] as number, ends[i] as number];
      chunk.used = chunk.bytes.writeInt32LE(end - start, chunk.used);
      chunk.copy(bytes, start, end);
    }
    this.length++;
    this.packedBytes += size;
  }

  shift(): TaggedRequest | undefined {
    const chunk = this.chunks.peekFront();
    if (chunk === undefined) return undefined;
    const first = readAt(chunk.bytes, this.start);
    this.length--;
    this.start = first.end;
    if (first.end === chunk.used) {
      this.chunks.shift();
      this.start = 0;
    }
    return first;
  }

  *[Symbol.iterator](): Generator<TaggedRequest> {
    let at = this.start;
    for (const { bytes, used } of this.chunks.toArray()) {
      while (at < used) {
        const next = readAt(bytes, at);
        at = next.end;
        yield next;
      }
      at = 0;
    }
  }
}

function readAt(bytes: Buffer, start: number): TaggedRequest & { readonly end: number } {
  const argc = bytes.readInt32LE(start + INT_BYTES);
  const request = new Request(argc);
  request.bytes = bytes;
  let end = start + 2 * INT_BYTES;
  for (let i = 0; i < argc; i++) {
    const from = end + INT_BYTES;
    end = from + bytes.readInt32LE(end);
    request.push(from, end);
  }
  return { request, tag: bytes.readInt32LE(start), end };
}
