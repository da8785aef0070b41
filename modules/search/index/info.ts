/** The reply of FT.INFO as data. */
import type { InfoValue } from '../syntax/replies.js';
import type { Field, VectorField } from './schema.js';
import type { SearchIndex } from './search-index.js';

/** The figures of an index on one server. Plain data, and all of them can be summed over shards. */
export interface IndexCounts {
  /** In the order of the schema's fields. */
  readonly fields: readonly { readonly documents: number; readonly bytes: number }[];
  readonly documents: number;
  readonly occurrences: number;
  readonly terms: number;
  readonly failures: number;
  /** 1 while the backfill runs, or vectors are being linked. */
  readonly backfills: number;
  readonly keys: number;
  /** The keys that are not fully indexed yet, including those whose vectors are unlinked. */
  readonly unscannedKeys: number;
}

export function countsOf(index: SearchIndex): IndexCounts {
  const { terms } = index.textIndex;
  return {
    fields: index.schema.fields.map(({ alias }) => ({ ...index.field(alias).usage })),
    documents: index.documents.size,
    occurrences: terms.occurrences,
    terms: terms.size,
    failures: index.failures,
    backfills: Number(index.isBuilding),
    keys: index.database.keys.size,
    unscannedKeys: index.unscannedKeys + index.unlinkedDocuments,
  };
}

export function sumOfCounts(shards: readonly IndexCounts[]): IndexCounts {
  const sum = (of: (one: IndexCounts) => number | undefined) =>
    shards.reduce((total, one) => total + (of(one) ?? 0), 0);
  return {
    fields: (shards[0]?.fields ?? []).map((_, i) => ({
      documents: sum((one) => one.fields[i]?.documents),
      bytes: sum((one) => one.fields[i]?.bytes),
    })),
    documents: sum((one) => one.documents),
    occurrences: sum((one) => one.occurrences),
    terms: sum((one) => one.terms),
    failures: sum((one) => one.failures),
    backfills: sum((one) => one.backfills),
    keys: sum((one) => one.keys),
    unscannedKeys: sum((one) => one.unscannedKeys),
  };
}

const bulk = (value: string | number): InfoValue => ({ bulk: String(value) });
const flag = (isSet: boolean) => (isSet ? '1' : '0');
const pairs = (record: Record<string, InfoValue>): InfoValue => ({ pairs: record });

export function infoOf(index: SearchIndex, counts: IndexCounts): InfoValue {
  return pairs(infoRecord(index, counts));
}

function infoRecord(index: SearchIndex, counts: IndexCounts) {
  const { schema } = index;
  const { backfills, fields, keys, unscannedKeys } = counts;
  return {
    index_name: schema.name,
    index_definition: pairs({
      key_type: schema.keyType,
      prefixes: schema.prefixes,
      ...(schema.filter !== undefined && { filter: schema.filter }),
      default_score: bulk(schema.score ?? 1),
      ...(schema.scoreField !== undefined && { score_field: schema.scoreField }),
    }),
    attributes: schema.fields.map((field, i) =>
      pairs({
        identifier: field.identifier,
        attribute: field.alias,
        user_indexed_memory: fields[i]?.bytes ?? 0,
        type: field.type,
        ...fieldInfo(field, fields[i]?.documents ?? 0),
      }),
    ),
    num_docs: counts.documents,
    num_records: fields.reduce((sum, { documents }) => sum + documents, 0),
    total_term_occurrences: counts.occurrences,
    num_terms: counts.terms,
    hash_indexing_failures: bulk(counts.failures),
    ...(schema.filter !== undefined && { filter_rejected_keys: bulk(index.rejections) }),
    backfill_in_progress: bulk(flag(backfills > 0)),
    backfill_complete_percent: bulk(Math.max(1 - unscannedKeys / (keys || 1), 0).toFixed(6)),
    // A write is indexed before its reply, so only unlinked vectors are ever queued.
    mutation_queue_size: bulk(index.unlinkedVectors),
    recent_mutations_queue_delay: bulk('0 sec'),
    state: backfills > 0 ? 'backfill_in_progress' : 'ready',
    ...(index.textIndex.fields.length > 0 && {
      punctuation: schema.punctuation,
      stop_words: schema.stopWords,
      with_offsets: flag(schema.hasOffsets),
      min_stem_size: schema.minStemSize,
    }),
    language: 'english',
  };
}

/**
 * node-redis 4 reads the reply by position, and throws at that of valkey-search. So it gets the same fields in the
 * places where it looks, with 0 for figures that this module does not keep. Reading by name gives what it always does.
 */
export function infoForNodeRedis4(index: SearchIndex, counts: IndexCounts): InfoValue {
  const {
    attributes,
    hash_indexing_failures,
    index_definition,
    index_name,
    num_docs,
    num_records,
    num_terms,
    ...others
  } = infoRecord(index, counts);
  const zeros = (names: string) =>
    Object.fromEntries(names.split(' ').map((name) => [name, bulk(0)]));
  return pairs({
    index_name,
    index_options: [],
    index_definition,
    attributes,
    num_docs,
    max_doc_id: bulk(index.documents.end),
    num_terms,
    num_records,
    ...zeros('inverted_sz_mb vector_index_sz_mb total_inverted_index_blocks offset_vectors_sz_mb'),
    ...zeros('doc_table_size_mb sortable_values_size_mb key_table_size_mb records_per_doc_avg'),
    ...zeros('bytes_per_record_avg offsets_per_term_avg offset_bits_per_record_avg'),
    hash_indexing_failures,
    indexing: others.backfill_in_progress,
    percent_indexed: others.backfill_complete_percent,
    gc_stats: [],
    cursor_stats: [],
    stopwords_list: index.schema.stopWords,
    ...others,
  });
}

function fieldInfo(field: Field, size: number): Record<string, InfoValue> {
  switch (field.type) {
    case 'GEO':
    case 'NUMERIC':
      return { size: bulk(size) };
    case 'TAG':
      return {
        SEPARATOR: field.separator,
        CASESENSITIVE: flag(field.isCaseSensitive),
        size: bulk(size),
      };
    case 'TEXT':
      return {
        WITH_SUFFIX_TRIE: flag(field.hasSuffixes),
        NO_STEM: flag(!field.isStemmed),
        WEIGHT: String(field.weight),
      };
    case 'VECTOR':
      return { index: vectorInfo(field, size) };
  }
}

function vectorInfo(field: VectorField, size: number): InfoValue {
  const { algorithm, blockSize, efConstruction, efRuntime, m } = field;
  return pairs({
    capacity: Math.max(field.initialCapacity, size),
    dimensions: field.dimensions,
    distance_metric: field.metric,
    size: bulk(size),
    data_type: field.elementType,
    algorithm: pairs({
      name: algorithm,
      ...(algorithm === 'FLAT'
        ? { block_size: blockSize }
        : { m, ef_construction: efConstruction, ef_runtime: efRuntime }),
    }),
  });
}
