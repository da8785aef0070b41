/** The buffers and caches with which one keyspace reads, changes and writes documents. */
import type { Keyspace } from '../built-in.js';
import { Editor } from './editor.js';
import { PathCache } from './path/cache.js';
import { type Path, parsePath } from './path/parser.js';
import { type Blocks, blocksOf } from './tree/blocks.js';
import { TreeTransaction } from './tree/packer.js';
import { JsonReader } from './tree/reader.js';
import { JsonWriter } from './tree/writer.js';

export class Workspace {
  readonly blocks: Blocks;
  readonly transaction: TreeTransaction;
  readonly reader: JsonReader;
  readonly editor: Editor;
  readonly writer: JsonWriter;
  /** Not that of commands: a command can make a snapshot write another document. */
  readonly savingWriter: JsonWriter;
  private readonly paths: PathCache<Path>;

  constructor(keyspace: Keyspace) {
    this.blocks = blocksOf(keyspace);
    this.transaction = new TreeTransaction(this.blocks);
    this.reader = new JsonReader(this.transaction);
    this.editor = new Editor(this.transaction);
    this.writer = new JsonWriter(this.blocks);
    this.savingWriter = new JsonWriter(this.blocks, true);
    this.paths = new PathCache(keyspace.heap, (text) =>
      parsePath(text, (literal) => this.reader.read(literal, 0, literal.length, 0)),
    );
  }

  /** A path in the dialect of valkey-json. @param text - One character per byte. */
  path(text: string): Path {
    return this.paths.get(text);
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
