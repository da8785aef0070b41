/** The parsed forms of short paths that were used lately. */
import type { HeapGuard } from '../../../datatypes/heap.js';

/** The most bytes of text of all cached paths, and of one. */
const MAX_CACHED_BYTES = 16 * 1024;
const MAX_CACHED_PATH_BYTES = 512;
/** The most heap that a parsed path takes for a byte of its text. */
const PATH_EXPANSION = 200;

export class PathCache<T> {
  private readonly heap: HeapGuard;
  private readonly parse: (text: string) => T;
  private readonly paths = new Map<string, T>();
  private bytes = 0;

  constructor(heap: HeapGuard, parse: (text: string) => T) {
    this.heap = heap;
    this.parse = parse;
  }

  get(text: string): T {
    const { paths } = this;
    let path = paths.get(text);
    if (path !== undefined) return path;
    this.heap.reserve(PATH_EXPANSION * text.length);
    path = this.parse(text);
    if (text.length > MAX_CACHED_PATH_BYTES) return path;
    this.bytes += text.length;
    if (this.bytes > MAX_CACHED_BYTES) {
      paths.clear();
      this.bytes = text.length;
    }
    paths.set(text, path);
    return path;
  }
}
