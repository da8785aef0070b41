/** A document in RDB and in an AOF, as valkey-json writes it: its compact text. */
import type { RdbWriter } from '../../persistence/rdb/writer.js';
import { Refusal } from '../../protocol/refusals/refusal.js';
import type { ModuleDigest, ValueType } from '../built-in.js';
import { loadOfSteps } from '../incremental-load.js';
import type { Blocks } from './tree/blocks.js';
import { Children } from './tree/children.js';
import { JsonDocument } from './tree/document.js';
import { isContainer, isObject, kindOf, type Node } from './tree/nodes.js';
import { numberOf } from './tree/numbers.js';
import { TreeTransaction } from './tree/packer.js';
import { isTrue } from './tree/scalars.js';
import { JsonStreamReader } from './tree/stream-reader.js';
import { contentsOf } from './tree/strings.js';
import { JsonWriter } from './tree/writer.js';
import { workspaceOf } from './workspace.js';

const VERSION = 3;

/** The most that `json.max-path-limit` can allow: our functions recurse. */
export const MAX_DEPTH = 1000;
/**
 * The limit for files, a primary and an AOF. Clients can build a document one level deeper than `MAX_DEPTH`, because
 * their limit does not count the array that a value is appended to. Earlier releases let a primary add one more level.
 */
export const MAX_STORED_DEPTH = MAX_DEPTH + 2;

export const JSON_TYPE: ValueType<JsonDocument> = {
  name: 'ReJSON-RL',
  version: VERSION,
  collection: JsonDocument,
  freeze: (document) => document.freeze(),

  *save(document, out) {
    if (!isWrittenInParts(document, out.out)) return withText(document, (text) => out.string(text));
    out.beginString(yield* textLength(document));
    yield* textParts(document, (part) => out.append(part));
  },

  load: loadOfSteps(function* (keyspace, reader, version) {
    if (version !== VERSION) throw new RangeError(`its version is ${version}, not ${VERSION}`);
    const long = yield* reader.longString();
    const workspace = workspaceOf(keyspace);
    // Commands use the workspace while a long text waits for its next piece.
    const transaction = long ? new TreeTransaction(workspace.blocks) : workspace.transaction;
    const read = (text: Uint8Array) =>
      workspace.reader.read(text, 0, text.length, MAX_STORED_DEPTH);
    try {
      const root = long
        ? yield* new JsonStreamReader(transaction, long).readAll(MAX_STORED_DEPTH)
        : read(reader.string());
      const document = new JsonDocument(keyspace).fill(root);
      transaction.commit();
      return document;
    } catch (error) {
      throw error instanceof Refusal ? new RangeError(error.message) : error;
    } finally {
      if (long) transaction.abort();
      else workspace.reset();
    }
  }),

  *rewrite(document, key, out) {
    if (!isWrittenInParts(document, out.out))
      return withText(document, (text) => out.request('JSON.SET', key, '.', text));
    const length = yield* textLength(document);
    out.begin(4);
    for (const word of ['JSON.SET', key, '.']) out.word(word);
    out.beginWord(length);
    yield* textParts(document, (part) => out.append(part));
    out.endWord();
  },

  digest: (document, into) => digest(document.blocks, document.root, into),
};

function isWrittenInParts(document: JsonDocument, out: RdbWriter): boolean {
  return document.isFrozen || out.shouldStream(document.bytes());
}

function withText(document: JsonDocument, use: (text: Uint8Array) => void): void {
  const writer = workspaceOf(document.keyspace).savingWriter;
  try {
    writer.value(document.root);
    use(writer.written);
  } finally {
    writer.empty();
  }
}

function* textParts(
  document: JsonDocument,
  use: (part: Uint8Array) => void,
): Generator<void, void> {
  const writer = new JsonWriter(document.blocks, true);
  for (const parts = writer.parts(document.root); !parts.next().done; yield) {
    use(writer.written);
    writer.empty();
  }
  use(writer.written);
}

/** Both formats need the length first, so the text is made twice. */
function* textLength(document: JsonDocument): Generator<void, number> {
  let length = 0;
  yield* textParts(document, (part) => {
    length += part.length;
  });
  return length;
}

/** The same as valkey-json's. */
function digest(blocks: Blocks, node: Node, into: ModuleDigest): void {
  into.add(isContainer(node) ? blocks.countOf(node) : digestPart(node));
  into.endSequence();
  if (!isContainer(node)) return;
  for (const children = new Children(blocks, node); children.next();) {
    if (isObject(node)) into.add(contentsOf(children.name));
    digest(blocks, children, into);
  }
}

function digestPart(scalar: Node): Uint8Array | number | bigint {
  const kind = kindOf(scalar);
  if (kind === 'string') return contentsOf(scalar);
  if (kind === 'null') return -1;
  if (kind === 'boolean') return isTrue(scalar) ? 1 : 0;
  if (kind === 'integer') return numberOf(scalar);
  return new BigInt64Array(Float64Array.of(Number(numberOf(scalar))).buffer)[0] as bigint;
}
