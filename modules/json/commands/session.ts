/** What the commands of the JSON module share: finding a document, reading arguments, limits, and committing changes. */
import { Encoding, type Type } from '../../../datatypes/store/entry.js';
import { wrongArity } from '../../../protocol/refusals/common.js';
import type { Refusal } from '../../../protocol/refusals/refusal.js';
import type { KeyFlag } from '../../../protocol/spec.js';
import {
  type Call,
  command,
  EventClass,
  key,
  type ModuleCommand,
  type ModuleCommandSpec,
  type ModuleHost,
  type ModuleState,
  type Ref,
} from '../../module.js';
import { NONE, typeCode } from '../../values.js';
import type { Editor } from '../editor.js';
import { JSON_TYPE, MAX_DEPTH } from '../format.js';
import type { Path } from '../path/parser.js';
import type { Place } from '../path/place.js';
import { type Purpose, Selection } from '../path/walker.js';
import type { Blocks } from '../tree/blocks.js';
import { Children } from '../tree/children.js';
import { JsonDocument, newHead, rootOf } from '../tree/document.js';
import { DOCUMENT_BYTES, modelSize, VALUE_BYTES } from '../tree/memory.js';
import type { Node } from '../tree/nodes.js';
import {
  isFatal,
  NO_SUCH_DOCUMENT,
  NO_SUCH_PATH,
  NOT_A_DOCUMENT,
  PATH_TOO_LONG,
  TOO_DEEP,
  TOO_LARGE,
} from '../tree/refusals.js';
import type { JsonWriter } from '../tree/writer.js';
import { type Workspace, workspaceOf } from '../workspace.js';

export interface JsonSettings {
  readonly 'max-document-size': number;
  readonly 'max-path-limit': number;
}

const MAX_PATH_BYTES = 128 * 1024;
/** Whatever `json.max-document-size` says, so that the text of a document fits one buffer. */
const MAX_DOCUMENT_BYTES = 2 ** 30;

/** The kind of value that a command works on, and the error for a legacy path that selects none. */
export interface Wanted {
  fits(node: Node): boolean;
  readonly otherwise: Refusal;
}

/** The JSON module on one server. Commands from a primary or an AOF are obeyed whatever the limits. */
export class Session implements ModuleState {
  readonly blocks: Blocks;
  readonly editor: Editor;
  readonly writer: JsonWriter;
  readonly workspace: Workspace;
  readonly type: Type;
  private readonly settings: JsonSettings;
  private readonly legacyRoot: Path;

  constructor({ keyspace, settings }: ModuleHost<JsonSettings>) {
    this.workspace = workspaceOf(keyspace);
    this.blocks = this.workspace.blocks;
    this.editor = this.workspace.editor;
    this.writer = this.workspace.writer;
    this.type = typeCode(keyspace, JSON_TYPE);
    this.settings = settings;
    this.legacyRoot = this.workspace.path('.');
  }

  info() {
    const { documents, usedBytes } = this.blocks;
    return { core_metrics: { total_memory_bytes: usedBytes, num_documents: documents } };
  }

  /** The root of the document in an entry; null for NONE. @throws {Refusal} NOT_A_DOCUMENT. */
  rootIn({ keyspace: { entries } }: Call, entry: Ref): Node | null {
    if (entry === NONE) return null;
    if (entries.type(entry) !== this.type) throw NOT_A_DOCUMENT;
    return rootOf(this.blocks, entries.value(entry));
  }

  /** The root of the document at the key in argument `i`; null if there is none. */
  read(call: Call, i = 1): Node | null {
    return this.rootIn(call, call.read(i));
  }

  /** As `read`, for a command that writes. */
  write(call: Call, i = 1): Node | null {
    return this.rootIn(call, call.write(i));
  }

  /** The root of the document at the key in argument 1, which must exist, for a command that writes. */
  existing(call: Call): Node {
    const root = this.write(call);
    if (root === null) throw NO_SUCH_DOCUMENT;
    return root;
  }

  /** The path in argument `i`; `.` if the request ends before it. */
  path(call: Call, i: number): Path {
    if (i >= call.argc) return this.legacyRoot;
    if (call.length(i) > MAX_PATH_BYTES && !call.mustObey) throw PATH_TOO_LONG;
    return this.workspace.path(call.text(i));
  }

  /** Parses argument `i`. @param depth - Where in a document the value is to go. */
  value(call: Call, i: number, depth = 0): Node {
    const { reader } = this.workspace;
    const limit = call.mustObey
      ? MAX_DEPTH + 1
      : Math.min(this.settings['max-path-limit'], MAX_DEPTH);
    const node = reader.read(call.buffer, call.start(i), call.end(i), limit);
    if (depth + reader.depth > limit) throw TOO_DEEP;
    return node;
  }

  /** Refuses to add `copies` of these values to a document if it might then be too large. */
  checkRoom(call: Call, root: Node | null, values: readonly Node[], copies = 1): void {
    const limit = this.settings['max-document-size'];
    if (limit === 0 || call.mustObey) return;
    const added = values.reduce(
      (sum, value) => sum + VALUE_BYTES + modelSize(this.blocks, value),
      0,
    );
    const present = root === null ? 0 : DOCUMENT_BYTES + modelSize(this.blocks, root);
    if (present + Math.max(copies, 1) * added > limit) throw TOO_LARGE;
  }

  /** Selects for a command that reads: with `$`, a step that does not fit the document just selects nothing. */
  lookUp(root: Node, path: Path, wanted?: Wanted, isJsonPath = path.isJsonPath): Selection {
    const selection = new Selection(this.blocks, root, path, 'read', isJsonPath);
    const { error } = selection;
    if (error !== null && (!isJsonPath || isFatal(error))) throw error;
    return checked(selection, wanted);
  }

  /** Selects for a command that writes: any error of the walk refuses it. */
  select(root: Node, path: Path, purpose: Purpose): Selection {
    const selection = new Selection(this.blocks, root, path, purpose);
    if (selection.error !== null) throw selection.error;
    return selection;
  }

  /** As `select`, for a command that changes values of one kind. */
  selectWanted(root: Node, path: Path, wanted: Wanted): Selection {
    return checked(this.select(root, path, 'read'), wanted);
  }

  children(container: Node): Children {
    return new Children(this.blocks, container);
  }

  /** Applies what the editor has planned to the document at the key in argument `i`, and reports the command. */
  commit(call: Call, event: string, i = 1): void {
    const { blocks, editor } = this;
    if (editor.hasChanges) {
      const { entries } = call.keyspace;
      const entry = call.db.entryOf(call.buffer, call.start(i), call.end(i));
      const old = entries.value(entry);
      const root = editor.rewrite(rootOf(blocks, old));
      const grows = blocks.bytesBelow(root) > blocks.bytesBelow(rootOf(blocks, old));
      if (grows && blocks.bytesBelow(root) > MAX_DOCUMENT_BYTES && !call.mustObey) throw TOO_LARGE;
      entries.setValue(entry, newHead(blocks, root));
      blocks.freeAlone(old);
      this.workspace.transaction.commit();
    }
    call.changed(i, EventClass.generic, event);
  }

  /** Sets the key in argument `i` to a new document, without a TTL, and reports the command. */
  store(call: Call, event: string, i: number, root: Node): void {
    const { buffer, db, keyspace } = call;
    const [start, end] = [call.start(i), call.end(i)];
    const { head } = new JsonDocument(keyspace).fill(root);
    this.workspace.transaction.commit();
    const previous = db.entryOf(buffer, start, end);
    db.addCollection(buffer, start, end, this.type, Encoding.module, head, previous);
    call.changed(i, EventClass.generic, event);
  }

  /** Replies with what the writer has. */
  replyText({ reply }: Call): void {
    reply.bulk(this.writer.bytes, 0, this.writer.used);
  }
}

function checked(selection: Selection, wanted: Wanted | undefined): Selection {
  const { isJsonPath, matches } = selection;
  if (isJsonPath) return selection;
  if (matches.length === 0) throw NO_SUCH_PATH;
  if (wanted !== undefined && !matches.some(wanted.fits)) throw wanted.otherwise;
  return selection;
}

/** The results for the places that fit, and null for the others. */
export function resultsOf<T>(
  places: readonly Place[],
  wanted: Wanted,
  result: (place: Place) => T,
) {
  return places.map((place) => (wanted.fits(place) ? result(place) : null));
}

/** Replies with all results for a JSONPath, and with the first that is not null for a legacy path. */
export function replyIntegers(call: Call, path: Path, results: readonly (number | null)[]): void {
  const { reply } = call;
  if (!path.isJsonPath) return reply.integer(results.find((result) => result !== null) ?? 0);
  reply.array(results.length);
  for (const result of results) {
    if (result === null) reply.nil();
    else reply.integer(result);
  }
}

export type JsonCommand = ModuleCommand<JsonSettings, Session>;

/** @param maxArgc - For a command whose arity allows any number of arguments, though it takes only so many. */
export function jsonCommand(
  spec: ModuleCommandSpec,
  run: (call: Call, session: Session) => void,
  maxArgc = Infinity,
): JsonCommand {
  const checkedRun: JsonCommand['run'] = (call, _host, session) => {
    if (call.argc > maxArgc) throw wrongArity(spec.name);
    try {
      run(call, session);
    } finally {
      session.workspace.reset();
    }
  };
  return command(spec, checkedRun, { takesFastPath: true });
}

/** The spec of a command that reads the key in argument 1. */
export function reads(name: string, arity: number, keyFlags: readonly KeyFlag[] = ['access']) {
  return { name, arity, flags: ['readonly', 'fast'], keys: [key(1, ['RO', ...keyFlags])] } as const;
}

/** The spec of a command that changes the key in argument 1. */
export function writes(
  name: string,
  arity: number,
  keyFlags: readonly KeyFlag[],
  flags: ModuleCommandSpec['flags'] = ['fast'],
): ModuleCommandSpec {
  return { name, arity, flags: ['write', ...flags], keys: [key(1, ['RW', ...keyFlags])] };
}
