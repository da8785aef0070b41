/** Keeps the indexes and aliases of one node equal to its catalog. */

import { HEAP_FULL } from '../../../protocol/refusals/common.js';
import type { Database, ModuleHost } from '../../built-in.js';
import type { Registry } from '../index/registry.js';
import { type Schema, schemaWords } from '../index/schema.js';
import { parseStoredDefinition } from '../redis/create.js';
import {
  type Catalog,
  type CatalogEntry,
  type IndexDefinition,
  isSameDefinition,
} from './catalog.js';

export class Definitions {
  private readonly host: ModuleHost<unknown>;
  private readonly registry: Registry;
  private readonly catalog: Catalog;
  /**
   * The definitions that this node cannot carry out: an index on JSON without that module, or one in a database that it
   * lacks.
   */
  private readonly refused = new WeakSet<CatalogEntry>();
  /** Each query compares them. */
  private readonly words = new WeakMap<Schema, readonly string[]>();

  constructor(host: ModuleHost<unknown>, registry: Registry, catalog: Catalog) {
    this.host = host;
    this.registry = registry;
    this.catalog = catalog;
  }

  /** What a name stands for at this node. */
  definitionOf(database: number, name: string): IndexDefinition {
    const own = this.host.keyspace.databases[database];
    const schema = own && this.registry.find(own, name)?.schema;
    if (schema === undefined) return null;
    return schema.name === name ? this.wordsOf(schema) : schema.name;
  }

  wordsOf(schema: Schema): readonly string[] {
    return this.words.getOrInsertComputed(schema, schemaWords);
  }

  /** Whether the node has carried out an entry, or never will. */
  has(entry: CatalogEntry): boolean {
    const meaning = this.definitionOf(entry.database, entry.name);
    return this.refused.has(entry) || isSameDefinition(meaning, this.wanted(entry));
  }

  /** The aliases first, as they go with their index. */
  namesIn(database: Database): string[] {
    const indexes = this.registry.indexesIn(database).map(({ schema }) => schema.name);
    return [...this.registry.aliasesIn(database).keys(), ...indexes];
  }

  /**
   * Carries out the catalog, on a primary: its replicas and its AOF get the commands that do the same. What the catalog
   * has never heard of is from a file, and enters it.
   *
   * @param isLoaded - Whether the catalog has just been read from its file.
   */
  apply(isLoaded: boolean): void {
    const { catalog } = this;
    for (const database of this.host.keyspace.databases) {
      for (const name of this.namesIn(database)) {
        const [entry, meaning] = [
          catalog.get(database.id, name),
          this.definitionOf(database.id, name),
        ];
        if (entry === undefined)
          catalog.merge([{ database: database.id, name, version: 0, meaning }]);
        else if (!isSameDefinition(meaning, entry.meaning)) this.remove(database, name, meaning);
      }
    }
    const missing = catalog.entries.filter((entry) => entry.meaning !== null && !this.has(entry));
    for (const entry of missing) if (typeof entry.meaning !== 'string') this.add(entry, isLoaded);
    for (const entry of missing) if (typeof entry.meaning === 'string') this.add(entry);
  }

  /** An alias counts only while its index does: that may have been dropped at another node at the same time. */
  private wanted({ database, meaning }: CatalogEntry): IndexDefinition {
    if (typeof meaning !== 'string') return meaning;
    return Array.isArray(this.catalog.get(database, meaning)?.meaning) ? meaning : null;
  }

  private remove(database: Database, name: string, meaning: IndexDefinition): void {
    const isAlias = typeof meaning === 'string';
    if (isAlias) this.registry.deleteAlias(database, name);
    else this.registry.drop(this.registry.get(database, name));
    this.host.writer.propagate(database, [isAlias ? 'FT.ALIASDEL' : 'FT.DROPINDEX', name]);
  }

  private add(entry: CatalogEntry, isLoaded = false): void {
    const { host, registry } = this;
    const { meaning, name } = entry;
    const database = host.keyspace.use(entry.database);
    try {
      if (database === undefined) throw new Error(`There is no database ${entry.database}`);
      if (typeof meaning === 'string') {
        registry.setAlias(name, registry.get(database, meaning));
        host.writer.propagate(database, ['FT.ALIASADD', name, meaning]);
      } else if (meaning !== null) {
        registry.create(database, parseStoredDefinition(meaning), isLoaded);
        host.writer.propagate(database, ['FT.CREATE', ...meaning]);
      }
    } catch (error) {
      // Memory may come free: the next change of the catalog tries again.
      if (error !== HEAP_FULL) this.refused.add(entry);
      const reason = (error as Error).message;
      host.log(
        'warning',
        `Cannot create ${JSON.stringify(name)}, which the cluster has: ${reason}`,
      );
    }
  }
}
