/** The buffers and caches with which one keyspace reads, changes and writes documents. */
import type { Keyspace } from '../module.js';
import { Editor } from './editor.js';
import { type Path, parsePath } from './path/parser.js';
import { type Blocks, blocksOf } from './tree/blocks.js';
import { Transaction } from './tree/packer.js';
import { JsonReader } from './tree/reader.js';
import { JsonWriter } from './tree/writer.js';

/** Of the texts of all cached paths. */
const MAX_CACHED_BYTES = 16 * 1024;
const MAX_CACHED_PATH_BYTES = 512;

/** What a parsed path takes on V8's heap for a byte of its text, at most. */
const PATH_EXPANSION = 200;

export class Workspace {
  readonly blocks: Blocks;
  readonly transaction: Transaction;
  readonly reader: JsonReader;
  readonly editor: Editor;
  readonly writer: JsonWriter;
  /** Not that of commands: a command can make a snapshot write another document. */
  readonly savingWriter: JsonWriter;
  private readonly paths = new Map<string, Path>();
  private cachedBytes = 0;

  constructor(keyspace: Keyspace) {
    this.blocks = blocksOf(keyspace);
    this.transaction = new Transaction(this.blocks);
    this.reader = new JsonReader(this.transaction);
    this.editor = new Editor(this.transaction);
    this.writer = new JsonWriter(this.blocks);
    this.savingWriter = new JsonWriter(this.blocks);
  }

  /** @param text - One character per byte. */
  path(text: string): Path {
    const { paths } = this;
    let path = paths.get(text);
    if (path !== undefined) return path;
    this.blocks.heap.reserve(PATH_EXPANSION * text.length);
    path = parsePath(text, (literal) => this.reader.read(literal, 0, literal.length, 0));
    if (text.length > MAX_CACHED_PATH_BYTES) return path;
    this.cachedBytes += text.length;
    if (this.cachedBytes > MAX_CACHED_BYTES) {
      paths.clear();
      this.cachedBytes = text.length;
    }
    paths.set(text, path);
    return path;
  }

  /** Ends a command: gives up what was not committed, and empties the buffers. */
  reset(): void {
    this.transaction.abort();
    this.reader.packer.empty();
    this.editor.reset();
    this.writer.empty();
  }
}

class OwnWorkspace {
  workspace: Workspace | null = null;
}

export function workspaceOf(keyspace: Keyspace): Workspace {
  const own = keyspace.singleton(OwnWorkspace);
  own.workspace ??= new Workspace(keyspace);
  return own.workspace;
}
