/**
 * Keeps a large buffer for reuse until the next full garbage collection.
 *
 * A new buffer for each large value costs page faults, and makes V8 collect after every 64 MB. A weak reference avoids
 * both, and needs no timer to free the buffer when large values stop coming.
 */
import { withView } from './byte-views.js';

/** Shorter buffers are cheap to allocate. */
const MIN_BYTES = 16 * 1024;
const MAX_BYTES = 64 * 1024 * 1024;
/** A buffer is not used, and so not kept alive, by needs that are more than this many times smaller. */
const MAX_OVERSIZE = 16;

export class SpareBuffer {
  private spare: WeakRef<Buffer> | null = null;

  /** Returns a buffer of at least `length` bytes, with a view and undefined contents. */
  take(length: number): Buffer {
    const spare = length < MIN_BYTES ? undefined : this.spare?.deref();
    if (spare === undefined || spare.length < length || spare.length > length * MAX_OVERSIZE) {
      return withView(Buffer.allocUnsafeSlow(length));
    }
    this.spare = null;
    return spare;
  }

  /** Takes back a buffer of `take` that nothing reads any more. */
  keep(buffer: Buffer): void {
    if (buffer.length >= MIN_BYTES && buffer.length <= MAX_BYTES) this.spare = new WeakRef(buffer);
  }
}
