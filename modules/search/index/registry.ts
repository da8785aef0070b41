/** The indexes and aliases of one server. Names belong to a database. */

import type { HeapGuard } from '../../../datatypes/heap.js';
import { toLatin1 } from '../../../protocol/bytes/bytes.js';
import { NameMap } from '../../../protocol/bytes/name-map.js';
import { TextSet } from '../../../protocol/bytes/text-map.js';
import type { Database, ModuleHost } from '../../built-in.js';
import { failure } from '../syntax/arguments.js';
import { Edition } from '../syntax/edition.js';
import { MATCHING_RULES } from '../text/matching-rules.js';
import { BackfillScan } from './backfill.js';
import { HashDocumentReader, JsonDocumentReader } from './document-readers.js';
import { PrefixTable } from './prefix-table.js';
import { type Schema, schemaWords } from './schema.js';
import { type BackfillCause, type KeyTest, noSuchIndex, SearchIndex } from './search-index.js';

/** The objects of an index, or of one of its fields, on the heap. */
const BYTES_PER_PART = 4096;
/** The closures of a compiled FILTER, for each byte of its text. */
const BYTES_PER_FILTER_BYTE = 128;
/** A name is also in the catalog of a cluster, and in the text of its file. */
const retainedFor = (length: number) => 200 + 8 * length;

function bytesOf(schema: Schema): number {
  const wordBytes = schemaWords(schema).reduce((sum, { length }) => sum + retainedFor(length), 0);
  const filterBytes = BYTES_PER_FILTER_BYTE * (schema.filter?.length ?? 0);
  return BYTES_PER_PART * (1 + schema.fields.length) + wordBytes + filterBytes;
}

export function indexExists(name: string, database: Database) {
  return failure(`Index ${name} in database ${database.id} already exists.`);
}

/** The indexes and aliases of one database. */
class DatabaseIndexes {
  readonly indexes = new NameMap<string, SearchIndex>();
  readonly prefixes = new PrefixTable<SearchIndex>();
  scan = new BackfillScan();
  readonly aliases = new NameMap<string, SearchIndex>();
  /** In a cluster: indexes that a flush has dropped, and that the node has yet to create again. */
  readonly flushed = new TextSet<string>();
}

/** Expressions belong to a higher layer. @throws {Refusal} When the schema's FILTER is invalid. */
type FilterCompiler = (schema: Schema, heap: HeapGuard) => KeyTest | null;

export class Registry {
  readonly edition: Edition;
  private readonly compileFilter: FilterCompiler;
  private readonly catalogs = new Map<Database, DatabaseIndexes>();
  private readonly host: ModuleHost<unknown>;
  /** The indexes whose failure has been logged. */
  private readonly failing = new WeakSet<Schema>();

  constructor(host: ModuleHost<unknown>, compileFilter: FilterCompiler) {
    this.edition = new Edition(host);
    this.compileFilter = compileFilter;
    this.host = host;
  }

  private catalog(database: Database): DatabaseIndexes {
    return this.catalogs.getOrInsertComputed(database, newCatalog);
  }

  get all(): SearchIndex[] {
    return [...this.catalogs.values()].flatMap(({ indexes }) => [...indexes.values()]);
  }

  indexesIn(database: Database): SearchIndex[] {
    return [...this.catalog(database).indexes.values()];
  }

  aliasesIn(database: Database): NameMap<string, SearchIndex> {
    return this.catalog(database).aliases;
  }

  aliasesOf(index: SearchIndex): string[] {
    return [...this.aliasesIn(index.database)].flatMap(([name, one]) =>
      one === index ? name : [],
    );
  }

  /** By the name of an index, or by an alias. */
  find(database: Database, name: string): SearchIndex | undefined {
    const { aliases, indexes } = this.catalog(database);
    return indexes.get(name) ?? aliases.get(name);
  }

  /** @throws {Refusal} When there is none. */
  get(database: Database, name: string): SearchIndex {
    const index = this.find(database, name);
    if (index === undefined) throw noSuchIndex(name, database);
    return index;
  }

  /** @param isLoaded - Whether it is from a file, which does not say which keys SKIPINITIALSCAN left out. */
  create(database: Database, schema: Schema, isLoaded = false): SearchIndex {
    if (this.find(database, schema.name) !== undefined) throw indexExists(schema.name, database);
    if (schema.keyType === 'JSON' && !JsonDocumentReader.isAvailable(database.keyspace)) {
      throw failure('JSON module is not loaded.');
    }
    const { flushed, indexes } = this.catalog(database);
    // All keys that have come since a flush are younger than the index.
    const needsBackfill = flushed.has(schema.name) || isLoaded || !schema.skipsInitialScan;
    const index = this.newIndex(database, schema, needsBackfill ? this.causeOf(isLoaded) : null);
    flushed.delete(schema.name);
    indexes.set(schema.name, index);
    return index;
  }

  /** The commands in an AOF are part of its load. */
  private causeOf(isLoaded: boolean): BackfillCause {
    return isLoaded || this.host.isLoading ? 'load' : 'command';
  }

  private newIndex(database: Database, schema: Schema, cause: BackfillCause | null): SearchIndex {
    const { keyspace } = database;
    const bytes = bytesOf(schema);
    keyspace.heap.retain(bytes);
    const source =
      schema.keyType === 'HASH'
        ? new HashDocumentReader(keyspace)
        : new JsonDocumentReader(keyspace);
    const index = new SearchIndex(schema, database, {
      admits: this.compileFilter(schema, keyspace.heap),
      edition: this.edition,
      rules: MATCHING_RULES[this.host.emulate],
      source,
    });
    keyspace.arena.outsideBytes += bytes;
    const catalog = this.catalog(database);
    catalog.prefixes.add(index);
    this.host.watchKeys();
    if (catalog.scan.hasBegun) catalog.scan = new BackfillScan();
    if (cause !== null) index.startBackfill(cause, catalog.scan);
    return index;
  }

  private close(index: SearchIndex, atOnce = false): void {
    index.keyspace.arena.outsideBytes -= bytesOf(index.schema);
    this.catalog(index.database).prefixes.remove(index);
    index.close(atOnce);
  }

  /** Gives an index another schema, and indexes all keys anew. Its aliases stay. */
  replace(old: SearchIndex, schema: Schema): void {
    const { aliases, indexes } = this.catalog(old.database);
    const index = this.newIndex(old.database, schema, this.causeOf(old.isRestoring));
    indexes.set(schema.name, index);
    for (const alias of this.aliasesOf(old)) aliases.set(alias, index);
    old.isAltered = true;
    this.close(old);
  }

  /** Drops an index with its aliases. */
  drop(index: SearchIndex, atOnce = false): void {
    for (const alias of this.aliasesOf(index)) this.deleteAlias(index.database, alias);
    this.catalog(index.database).indexes.delete(index.schema.name);
    this.close(index, atOnce);
  }

  /** Drops the indexes of a database whose keys are about to be deleted. */
  flush(database: Database): void {
    for (const index of this.indexesIn(database)) {
      this.drop(index);
      if (this.host.cluster !== null) this.catalog(database).flushed.add(index.schema.name);
    }
  }

  /** Adds an alias, or gives it to another index. */
  setAlias(alias: string, index: SearchIndex): void {
    const { aliases, indexes } = this.catalog(index.database);
    if (indexes.has(alias)) throw failure(`Alias '${alias}' is the name of an index`);
    if (!aliases.has(alias)) {
      index.keyspace.heap.retain(retainedFor(alias.length));
      index.keyspace.arena.outsideBytes += retainedFor(alias.length);
    }
    aliases.set(alias, index);
  }

  deleteAlias(database: Database, alias: string): void {
    if (!this.catalog(database).aliases.delete(alias)) throw failure('Alias does not exist');
    database.keyspace.arena.outsideBytes -= retainedFor(alias.length);
  }

  /** False if no index covers the key. */
  mayCover(database: Database, key: Uint8Array): boolean {
    return this.catalogs.get(database)?.prefixes.mayCover(key) === true;
  }

  keyChanged(database: Database, bytes: Uint8Array, isRetimed = false): void {
    const catalog = this.catalogs.get(database);
    if (catalog === undefined || catalog.indexes.size === 0) return;
    const key = toLatin1(bytes, 0, bytes.length);
    for (const index of catalog.prefixes.covering(key))
      this.attempt(index, () => {
        if (isRetimed && index.retime(key)) return;
        if (this.host.isLoading) index.keyReplayed(key);
        else index.keyChanged(key);
      });
  }

  /** Indexes a key outside of a query. A failure must not keep it from the other indexes. */
  attempt({ schema }: SearchIndex, work: () => void): void {
    try {
      work();
    } catch (error) {
      if (this.failing.has(schema)) return;
      this.failing.add(schema);
      const reason = (error as Error).message;
      this.host.log(
        'warning',
        `A key cannot be indexed in ${JSON.stringify(schema.name)}; the next query tries again: ${reason}`,
      );
    }
  }

  swap(one: Database, other: Database): void {
    const [ofOne, ofOther] = [this.catalog(one), this.catalog(other)];
    this.catalogs.set(one, ofOther).set(other, ofOne);
    for (const index of ofOne.indexes.values()) index.database = other;
    for (const index of ofOther.indexes.values()) index.database = one;
  }
}

const newCatalog = () => new DatabaseIndexes();
