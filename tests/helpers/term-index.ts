import assert from 'node:assert/strict';
import type { Database } from '../../datatypes/keyspace/database.js';
import { hashTerms } from '../../datatypes/store/records/term-index.js';

/** Throws unless the database's term index finds each key by its terms, and has no other records. */
export function checkTermIndex(database: Database): void {
  const { collections, entries, termsOfType } = database.keyspace;
  let count = 0;
  database.keys.forEach((ref) => {
    const type = entries.type(ref);
    const terms = termsOfType[type]?.(collections.open(type, entries.value(ref))) ?? [];
    const groups = hashTerms(database.keyspace.hash, terms).map((term) => [term]);
    if (groups.length === 0) return;
    count += groups.length;
    assert.ok(
      database.termIndex.candidates(groups).includes(database.hashOf(ref)),
      'a key is not indexed',
    );
  });
  assert.equal(database.termIndex.size, count, 'the term index has stale records');
}
