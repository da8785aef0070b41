/** Finds the parts of Node's pool of Buffers that an object keeps. */
import { isMarkedAsUntransferable } from 'node:worker_threads';

/** Node marks its pools, and allocates them with some room for alignment. */
const isPool = (buffer: ArrayBufferLike): boolean =>
  isMarkedAsUntransferable(buffer) && Math.abs(buffer.byteLength - Buffer.poolSize) <= 64;

function childrenOf(object: object): [name: string, child: unknown][] {
  if (object instanceof Map || object instanceof Set)
    return [...object.entries()].flat().map((child) => ['*', child]);
  if (Array.isArray(object)) return Array.from(object, (child) => ['*', child]);
  return Object.entries(Object.getOwnPropertyDescriptors(object)).map(([name, { value }]) => [
    name,
    value,
  ]);
}

/** The paths from `root` to such parts, through fields and collections. */
export function pooledIn(root: object): string[] {
  const paths = new Map<object, string>([[root, '']]);
  const found = new Set<string>();
  for (const [object, path] of paths) {
    if (ArrayBuffer.isView(object)) {
      if (isPool(object.buffer)) found.add(path);
      continue;
    }
    for (const [name, child] of childrenOf(object)) {
      if (typeof child === 'object' && child !== null && !paths.has(child))
        paths.set(child, `${path}.${name}`);
    }
  }
  return [...found];
}
