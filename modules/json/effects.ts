/**
 * Turns planned changes into requests that valkey-json takes, each for one place. They are propagated in place of a
 * request whose meaning depends on the server that runs it.
 */

import { copied } from '../../protocol/bytes/byte-views.js';
import { toLatin1 } from '../../protocol/bytes/bytes.js';
import type { ChildChange } from './editor.js';
import type { Blocks } from './tree/blocks.js';
import { Children } from './tree/children.js';
import { isObject, type Node, textOf } from './tree/nodes.js';
import type { JsonWriter } from './tree/writer.js';

export type EffectRequest = (string | Uint8Array)[];

/** Beyond so many changes, the whole document is sent: a replica would rewrite a segment for each. */
export const MAX_SINGLE_EFFECTS = 100;

/** The root, as a path that does not replace the key. `$` would drop its TTL. */
export const ROOT_IN_PLACE = '';

export class JsonEffects {
  readonly requests: EffectRequest[] = [];
  private readonly blocks: Blocks;
  private readonly writer: JsonWriter;

  constructor(blocks: Blocks, writer: JsonWriter) {
    this.blocks = blocks;
    this.writer = writer;
  }

  set(key: Uint8Array, path: string, value: Node): void {
    this.add('JSON.SET', key, path, this.text(value));
  }

  /** @param node - The value at `path` before the change. */
  change(key: Uint8Array, path: string, node: Node, change: ChildChange): void {
    const own = path === '$' ? ROOT_IN_PLACE : path;
    if (change.replacement !== null) return this.set(key, own, change.replacement);
    const count = this.blocks.countOf(node);
    const hasNames = isObject(node);
    if (count > 0 && change.splices.some(({ removed }) => removed === count)) {
      if (change.splices.length === 1)
        return this.add('JSON.SET', key, own, hasNames ? '{}' : '[]');
    }
    // Children come first, as splices move them.
    for (const child of change.changedChildren) {
      const cursor = this.childAt(node, child.index);
      const step = hasNames ? stepTo(cursor.name) : `[${child.index}]`;
      this.change(key, path + step, cursor, child);
    }
    if (hasNames) this.spliceObject(key, path, node, change);
    else this.spliceArray(key, path, change);
  }

  private spliceObject(
    key: Uint8Array,
    path: string,
    object: Node,
    { splices }: ChildChange,
  ): void {
    for (const { index, removed, nodes } of splices) {
      const [name, value] = nodes;
      if (removed > 0) this.add('JSON.DEL', key, path + stepTo(this.childAt(object, index).name));
      if (name && value) this.set(key, path + stepTo(name), value);
    }
  }

  private spliceArray(key: Uint8Array, path: string, { splices }: ChildChange): void {
    for (const { index, removed, nodes } of splices.toSorted((a, b) => b.index - a.index)) {
      if (removed > 0) this.add('JSON.DEL', key, `${path}[${index}:${index + removed}]`);
      if (nodes.length === 0) continue;
      const texts = nodes.map((node) => {
        this.blocks.heap.reserve(200);
        return this.text(node);
      });
      this.requests.push(['JSON.ARRINSERT', key, bytesOf(path), String(index), ...texts]);
    }
  }

  private add(name: string, key: Uint8Array, path: string, ...rest: EffectRequest): void {
    this.blocks.heap.reserve(500);
    this.requests.push([name, key, bytesOf(path), ...rest]);
  }

  private childAt(container: Node, index: number): Children {
    const cursor = new Children(this.blocks, container);
    cursor.seek(index);
    return cursor;
  }

  private text(node: Node): Uint8Array {
    const { writer } = this;
    try {
      writer.value(node);
      return copied(writer.written);
    } finally {
      writer.empty();
    }
  }
}

function bytesOf(path: string): Uint8Array {
  return Buffer.from(path, 'latin1');
}

/** The step to a member, with one character per byte. A path cannot have a backslash before a closing quote. */
function stepTo(name: Node): string {
  const text = textOf(name);
  const quoted = toLatin1(text, 0, text.length);
  return `[${quoted.replace(/\\./g, (pair) => (pair === '\\\\' ? '\\u005c' : pair))}]`;
}
