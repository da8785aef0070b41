/**
 * The histories of the modules' types and of search indexes. A start that sets module parameters affects only the server
 * that writes, so its data is loaded and replayed with other settings.
 */
import { type Domain, expand } from './enumeration.js';

const INT64_MAX = '9223372036854775807';
const MAX_SAFE = `${Number.MAX_SAFE_INTEGER}`;
const MAX_DOUBLE = `${Number.MAX_VALUE}`;
const MIN_DOUBLE = `${Number.MIN_VALUE}`;

/** Writes that apply to a key of any type. */
const ANY_TYPE = expand('DEL k', '{RENAME,COPY} {k j,j k}', 'MOVE k 1', 'PEXPIRE k 9');

const bytesOf = (...hex: string[]) => Buffer.from(hex.join(''), 'hex').toString('latin1');

/** Makes a key expire without removing it, as when active expiry has not found it yet. */
const expired = (key: string) =>
  `CONFIG SET import-mode yes; PEXPIREAT ${key} 1; CONFIG SET import-mode no`;

/** Appends each word to each request. For words that `expand` would take apart. */
const withEach = (requests: readonly string[], words: readonly string[]) =>
  requests.flatMap((request) => words.map((word) => `${request} ${word}`));

/**
 * A domain in the default mode and under `emulate redis`.
 *
 * @param redis - Overrides for that mode. Its writes are added to those of `domain`.
 */
function inBothModes(domain: Domain, redis: Partial<Domain> = {}): Domain[] {
  const { config, name, writes } = domain;
  return [
    domain,
    {
      ...domain,
      ...redis,
      name: `${name}, emulating Redis`,
      config: { ...config, emulate: 'redis' },
      writes: [...writes, ...(redis.writes ?? [])],
    },
  ];
}

/** For a module whose writes are the same in both modes. */
const SHALLOW = { depths: [1, 1] } as const;

const JSON_READS = ['JSON.GET k', 'JSON.GET j'];

const json = inBothModes({
  name: 'module: JSON documents',
  modules: ['json'],
  starts: [
    '',
    'JSON.SET k $ {"a":[1,"x",true],"b":{"a":[]}}; PEXPIRE k 9',
    'JSON.SET k $ [[0],"x"]',
  ],
  writes: [
    ...withEach(expand('{JSON.SET,JSON.MERGE} k {$,.a,$..a}'), ['null', '{"a":null,"b":[{}]}']),
    ...expand(
      'JSON.SET k {$,$.c} 1 {NX,XX}',
      'JSON.SET k $[?(@!=null)] 2',
      'JSON.MSET k $ [1] {k $[0],j $} 2',
      'JSON.MSET k $.c 1 k $.c 2',
      '{JSON.DEL,JSON.CLEAR} k {,$.a,$..*,$.*[0]}',
      'JSON.FORGET k .b',
      '{JSON.ARRAPPEND k $..*,JSON.ARRINSERT k $..* 0,JSON.ARRINSERT k . -1} [] 1',
      'JSON.ARRPOP k {,$..* 0}',
      'JSON.ARRTRIM k $..* {1 1,1 0,0 -1}',
      '{JSON.NUMINCRBY,JSON.NUMMULTBY} k $..* 0.5',
      'JSON.STRAPPEND k $..* "\\u0000\xff"',
      'JSON.TOGGLE k $..*',
    ),
    ...ANY_TYPE,
  ],
  reads: JSON_READS,
  depths: [1, 2],
});

const NUMBERS = `{0,-1,-0,-0.0,0.5,${INT64_MAX},1e308,9e308,${MIN_DOUBLE}}`;

const jsonNumbers = inBothModes(
  {
    name: 'module: JSON numbers',
    modules: ['json'],
    starts: expand(`JSON.SET k $ [${NUMBERS}]`, 'JSON.SET k $ -0.0; JSON.NUMINCRBY k $ -0.0'),
    writes: expand(`{JSON.NUMINCRBY,JSON.NUMMULTBY} k $[0] ${NUMBERS}`, 'JSON.CLEAR k $[0]'),
    reads: [...JSON_READS, 'JSON.TYPE k $[0]'],
    depths: [1, 3],
  },
  { writes: expand('JSON.NUMPOWBY k $[0] {-1,0.5,63}') },
);

/** Under `emulate redis`, these names appear in the paths of what is propagated. */
const MEMBER_NAMES = [
  '',
  '$',
  '*',
  '.',
  "']",
  '\\"',
  '\\\\',
  '\\\\\\"',
  '\\u0000',
  '\\ud83d\\ude00',
  '\xff',
];

const jsonNames = inBothModes({
  name: 'module: JSON member names',
  modules: ['json'],
  starts: MEMBER_NAMES.map((name) => `JSON.SET k $ {"${name}":{"${name}":[1],"b":"${name}"}}`),
  writes: [
    ...expand('{JSON.DEL,JSON.CLEAR,JSON.ARRPOP} k $.*.*', 'JSON.STRAPPEND k $..b "\\\\"'),
    ...MEMBER_NAMES.map((name) => `JSON.MERGE k $.* {"${name}":2}`),
  ],
  reads: JSON_READS,
  depths: [1, 1],
});

/** A filter for one item that contains `a`: as the argument of BF.LOAD, and as a DUMP payload. */
const BITMAP = `0102000000000000000b000000${'73'.repeat(32)}fa0f`;
const BLOOM_DATA = bytesOf(
  '01020000007b14ae47e17a843f000000000000e03f010100000000000000',
  `2f00000000000000${BITMAP}01000000000000000100000000000000`,
);
const BLOOM_PAYLOAD = bytesOf(
  '07816e5a2899f96dac0102010202047b14ae47e17a843f04000000000000e03f0201',
  `052f${BITMAP}020102010050005e4fcf7110325660`,
);
const BLOOM_READS = ['BF.CARD k', 'BF.CARD j'];

const RATES = `{${MIN_DOUBLE},0.9999999999999999}`;

const bloom = inBothModes(
  {
    name: 'module: Bloom filters',
    modules: ['bloom', 'sketches'],
    config: { 'bf.bloom-use-random-seed': 'no' },
    starts: ['', 'BF.INSERT k CAPACITY 1 ITEMS a b'],
    writes: [
      ...expand(
        `BF.RESERVE k ${RATES} {1,${INT64_MAX}}`,
        'BF.RESERVE k 0.1 1 {NONSCALING,EXPANSION 1,EXPANSION 4294967295}',
        `BF.INSERT k CAPACITY 1 {ERROR,TIGHTENING} ${RATES} ITEMS a b`,
        `BF.INSERT k CAPACITY 1 {NONSCALING,EXPANSION 3,VALIDATESCALETO 9,SEED ${'s'.repeat(32)}}`,
        'BF.INSERT k NOCREATE ITEMS ITEMS',
        'BF.ADD k {a,""}',
        'BF.MADD k b c d',
      ),
      `BF.LOAD k ${BLOOM_DATA}`,
      `BF.LOADCHUNK k 1 ${BLOOM_PAYLOAD}`,
      ...ANY_TYPE,
    ],
    reads: BLOOM_READS,
    depths: [1, 3],
  },
  { ...SHALLOW, writes: ['BF.RESERVE k 0.1 1 EXPANSION 0 NONSCALING'] },
);

const bloomSettings: Domain = {
  name: 'module: Bloom filters with other settings',
  modules: ['bloom'],
  starts: expand(
    'CONFIG SET bf.bloom-capacity 1 bf.bloom-fp-rate 0.2 bf.bloom-tightening-ratio 0.1 bf.bloom-expansion {0,1} bf.bloom-memory-usage-limit 700',
  ).map((settings) => `${settings}; BF.ADD k a`),
  writes: expand('BF.MADD {k,j} {b,c d e f}', 'BF.RESERVE j 0.1 1', 'BF.INSERT j', 'DEL k'),
  reads: BLOOM_READS,
  depths: [1, 2],
};

/** A filter with two slots that contains `a`. */
const CUCKOO_PAYLOAD = bytesOf(
  '078171ff9f8a5b5eac0104000000000000f03f04000000000000344004000000000000f03f',
  '04000000000000f03f040000000000000000050217000050008ccb0ad89e15b8bf',
);

const SMALL_CUCKOO =
  'CONFIG SET sketches.cf-initial-size 2 sketches.cf-bucket-size 1 sketches.cf-max-iterations 2 sketches.cf-expansion-factor 2 sketches.cf-max-expansions 1';

const cuckoo = inBothModes(
  {
    name: 'module: cuckoo filters',
    modules: ['sketches'],
    starts: [SMALL_CUCKOO, `${SMALL_CUCKOO}; CF.INSERT k ITEMS a b c d e f g h`],
    writes: [
      ...expand(
        'CF.RESERVE k {2 EXPANSION 0,3 EXPANSION 3 MAXITERATIONS 1,510 BUCKETSIZE 255}',
        '{CF.ADD,CF.ADDNX,CF.DEL} k {a,""}',
        '{CF.INSERT,CF.INSERTNX} k {CAPACITY 4,NOCREATE} ITEMS a b a c a a a',
      ),
      `CF.LOADCHUNK k 1 ${CUCKOO_PAYLOAD}`,
      ...ANY_TYPE,
    ],
    reads: ['CF.INFO k', 'CF.COUNT k a'],
    depths: [1, 3],
  },
  SHALLOW,
);

const countMin = inBothModes(
  {
    name: 'module: count-min sketches',
    modules: ['sketches'],
    starts: ['', 'CMS.INITBYDIM k 2 2; CMS.INITBYDIM j 2 2; CMS.INCRBY j a 1'],
    writes: expand(
      'CMS.INITBYDIM k 1 {1,1024}',
      'CMS.INITBYPROB k 0.9999999999999999 {0.9999999999999999,1e-300}',
      'CMS.INCRBY k {a,""} {0,1,4294967295}',
      `CMS.INCRBY k b 1 a {4294967296,${MAX_SAFE}}`,
      `CMS.MERGE k 2 k j {,WEIGHTS 1 -1,WEIGHTS -1 0,WEIGHTS 0 4294967295,WEIGHTS ${INT64_MAX} 1}`,
      ...ANY_TYPE,
    ),
    reads: ['CMS.INFO k', 'CMS.QUERY k a b ""'],
    depths: [1, 3],
  },
  SHALLOW,
);

const topK = inBothModes(
  {
    name: 'module: Top-K',
    modules: ['sketches'],
    starts: ['', 'TOPK.RESERVE k 2 1 2 0.9; TOPK.ADD k 1 2'],
    writes: expand(
      `TOPK.RESERVE k 1 {,1 1 1,1 1 ${MIN_DOUBLE}}`,
      'TOPK.ADD k {1,"",2 3 3}',
      'TOPK.INCRBY k {1,""} {0,5,100000}',
      ...ANY_TYPE,
    ),
    reads: ['TOPK.INFO k', 'TOPK.LIST k WITHCOUNT', 'TOPK.COUNT k 1 2 3 ""'],
    depths: [1, 3],
  },
  SHALLOW,
);

/** With the compression 1, the 17th value merges the others. */
const tDigest = inBothModes(
  {
    name: 'module: t-digests',
    modules: ['sketches'],
    starts: ['', `TDIGEST.CREATE k COMPRESSION 1; TDIGEST.ADD k${' 0.1'.repeat(15)}; COPY k j`],
    writes: expand(
      'TDIGEST.CREATE k {,COMPRESSION 100000}',
      `TDIGEST.ADD k {-0 0,${MIN_DOUBLE},${MAX_DOUBLE} ${MAX_DOUBLE} -${MAX_DOUBLE},inf,nan}`,
      'TDIGEST.MERGE {k 2 k j,j 1 k} {,OVERRIDE,COMPRESSION 2}',
      'TDIGEST.RESET k',
      ...ANY_TYPE,
    ),
    reads: ['TDIGEST.QUANTILE k 0 0.5 1', 'TDIGEST.RANK j 0'],
    depths: [1, 3],
  },
  SHALLOW,
);

const SERIES_READS = expand('TS.RANGE {k,j} - + LATEST');
const SERIES_OPTIONS =
  'RETENTION 1,ENCODING UNCOMPRESSED,COMPRESSED,CHUNK_SIZE 48,DUPLICATE_POLICY SUM,DUPLICATE_POLICY LAST IGNORE 1 1,LABELS labels \xff\0';

const series = inBothModes(
  {
    name: 'module: time series',
    modules: ['timeseries'],
    starts: ['', 'TS.ADD k 1 1 CHUNK_SIZE 48 UNCOMPRESSED; TS.MADD k 2 2 k 4 0.01 k 5 nan k 6 -0'],
    writes: expand(
      `{TS.CREATE k,TS.ALTER k,TS.ADD k 2 1} {${SERIES_OPTIONS}}`,
      `TS.ALTER k {RETENTION 0,LABELS,RETENTION ${INT64_MAX} IGNORE ${INT64_MAX} ${MIN_DOUBLE}}`,
      `TS.ADD k {0 -0,3 nan,* ${MIN_DOUBLE},${MAX_SAFE} ${MAX_DOUBLE}}`,
      'TS.ADD k 2 0.1 ON_DUPLICATE {BLOCK,FIRST,LAST,MIN,MAX,SUM}',
      'TS.MADD k * 1 j 1 1 k 3 1e14',
      '{TS.INCRBY,TS.DECRBY} k {0,0.1 TIMESTAMP 6,1 TIMESTAMP *}',
      '{TS.INCRBY,TS.DECRBY} j 1 RETENTION 1 ENCODING COMPRESSED CHUNK_SIZE 48 DUPLICATE_POLICY MIN IGNORE 1 1 LABELS a b',
      'TS.DEL k {- +,2 4,5 +}',
      ...ANY_TYPE,
    ),
    reads: SERIES_READS,
    depths: [1, 2],
  },
  SHALLOW,
);

const AGGREGATORS =
  '{avg,sum,min,max,range,count,countnan,countall,std.p,std.s,var.p,var.s,first,last,twa}';
const POLICIES = '{BLOCK,FIRST,LAST,MIN,MAX,SUM}';

const seriesChoices: Domain = {
  name: 'module: duplicate policies, encodings and aggregators of time series',
  modules: ['timeseries'],
  starts: ['', 'TS.CREATE k; TS.CREATE j'],
  writes: expand(
    `{TS.CREATE k,TS.ALTER k,TS.ADD k 1 1,TS.INCRBY k 1,TS.DECRBY k 1} {DUPLICATE_POLICY ${POLICIES},ENCODING UNCOMPRESSED}`,
    `TS.CREATERULE k j AGGREGATION ${AGGREGATORS} 1`,
  ),
  reads: SERIES_READS,
  depths: [1, 1],
};

const withRule = (rule: string) =>
  `TS.CREATE k DUPLICATE_POLICY LAST; TS.CREATE j; TS.CREATERULE k j AGGREGATION ${rule}`;

/** Sums and variances overflow, and the first bucket begins before the time 0. */
const aggregators: Domain = {
  name: 'module: aggregators of compaction rules',
  modules: ['timeseries'],
  starts: expand(`${withRule(`${AGGREGATORS} 3 2`)}; TS.MADD k 0 ${MAX_DOUBLE} k 1 ${MAX_DOUBLE}`),
  writes: expand(`TS.ADD k {1,2,5} {nan,-${MAX_DOUBLE}}`, 'TS.DEL k {0 0,1 +}'),
  reads: SERIES_READS,
  depths: [1, 2],
};

const rules = inBothModes(
  {
    name: 'module: compaction rules',
    modules: ['timeseries'],
    starts: [
      `${withRule('twa 2')}; TS.MADD k 1 1 k 3 2 k 4 3`,
      ...expand(`${withRule('sum 2')}; TS.ADD k 1 1; {${expired('j')},${expired('k')}}`),
    ],
    writes: expand(
      `TS.ADD k {2,6,${MAX_SAFE}} 1`,
      'TS.ADD j 5 1',
      'TS.DEL {k,j} {- +,4 +}',
      'TS.ALTER {k,j} RETENTION 1',
      `TS.CREATERULE {k j,j k} AGGREGATION last {1,${INT64_MAX} ${MAX_SAFE}}`,
      'TS.DELETERULE k j',
      'DEL {k,j}',
      'RENAME {k j,j k,j i}',
      'COPY {k j,j k} REPLACE',
      'MOVE {k,j} 1',
      'SWAPDB 0 1',
    ),
    reads: SERIES_READS,
    depths: [1, 2],
  },
  SHALLOW,
);

const seriesSettings: Domain = {
  name: 'module: time series with other settings',
  modules: ['timeseries'],
  starts: [
    `CONFIG SET timeseries.retention-policy 3 timeseries.duplicate-policy last timeseries.encoding uncompressed timeseries.chunk-size-bytes 48 timeseries.ignore-max-time-diff 1 timeseries.ignore-max-val-diff ${MIN_DOUBLE} timeseries.compaction-policy max:2m:4m;twa:3m:0m:1m`,
  ],
  writes: expand(
    'TS.CREATE {k,k_MAX_2}',
    'TS.ADD k {1,2,6,*} 1',
    'TS.INCRBY k 1 {,LABELS aggregation a}',
    'DEL {k,k_MAX_2}',
  ),
  reads: expand('TS.RANGE {k,k_MAX_2,k_TWA_3_1} - + LATEST'),
  depths: [1, 3],
};

const VECTOR = 'TYPE FLOAT32 DIM 1 DISTANCE_METRIC';

const definitions = inBothModes(
  {
    name: 'module: definitions of search indexes',
    modules: ['json', 'search'],
    starts: ['', `FT.CREATE j SCHEMA a TEXT b TAG c NUMERIC d VECTOR FLAT 6 ${VECTOR} L2`],
    writes: expand(
      'FT.CREATE i {ON HASH,ON JSON,PREFIX 0,PREFIX 2 "" SCHEMA,LANGUAGE ENGLISH,SCORE 1.0,SKIPINITIALSCAN} SCHEMA a TAG',
      'FT.CREATE i {FILTER @a>1,SCORE 0,SCORE 0.1,SCORE_FIELD SCHEMA} SCHEMA a TAG',
      'FT.CREATE i SCHEMA a VECTOR FLAT 6 TYPE {FLOAT16,BFLOAT16} DIM 1 DISTANCE_METRIC L2',
      'FT.CREATE i {MINSTEMSIZE 4294967295,WITHOFFSETS,NOOFFSETS,NOSTEM,NOSTOPWORDS,STOPWORDS 2 "" \xff,PUNCTUATION \0} SCHEMA a TEXT',
      'FT.CREATE i SCHEMA a {NUMERIC SORTABLE UNF,TAG SEPARATOR \xff CASESENSITIVE,TEXT NOSTEM WITHSUFFIXTRIE,TEXT NOSUFFIXTRIE WEIGHT 1}',
      `FT.CREATE i SCHEMA a VECTOR FLAT 10 ${VECTOR} {L2,IP} INITIAL_CAP 4294967295 BLOCK_SIZE 1`,
      `FT.CREATE i SCHEMA a VECTOR HNSW 12 ${VECTOR} COSINE M 2000000 EF_CONSTRUCTION 1 EF_RUNTIME 1`,
      'FT.CREATE {"",\xff} SCHEMA {"",AS,WEIGHT} AS {AS,TAG} NUMERIC 0 TEXT',
    ),
    depths: [1, 1],
  },
  {
    writes: expand(
      `FT.CREATE i {TEMPORARY ${MAX_SAFE},INDEXALL ENABLE,INDEXALL DISABLE,MAXTEXTFIELDS NOHL NOFIELDS NOFREQS} SCHEMA a GEO`,
      'FT.CREATE i ON {HASH,JSON} SCHEMA a {TAG,TEXT} WITHSUFFIXTRIE INDEXEMPTY INDEXMISSING SORTABLE NOINDEX a AS 0 GEO',
      `FT.CREATE i SCHEMA a TEXT PHONETIC dm:en WEIGHT {-0,${MIN_DOUBLE},${MAX_DOUBLE}}`,
      `FT.CREATE i SCHEMA a VECTOR HNSW 8 ${VECTOR} L2 EPSILON 0.1`,
      'FT.CREATE i SCHEMA a VECTOR FLAT 6 TYPE {FLOAT64,INT8,UINT8} DIM 1 DISTANCE_METRIC L2',
      'FT.ALTER j SCHEMA ADD e VECTOR FLAT 6 TYPE {FLOAT16,BFLOAT16,FLOAT64,INT8,UINT8} DIM 1 DISTANCE_METRIC L2',
      'FT.ALTER j SCHEMA ADD e {NUMERIC SORTABLE UNF,TAG SEPARATOR \xff CASESENSITIVE WITHSUFFIXTRIE INDEXEMPTY,TEXT NOSUFFIXTRIE WEIGHT 2 PHONETIC dm:en NOINDEX INDEXMISSING}',
      `FT.ALTER j SCHEMA ADD e VECTOR FLAT 10 ${VECTOR} {L2,IP} INITIAL_CAP 1 BLOCK_SIZE 1`,
      `FT.ALTER j SCHEMA ADD e VECTOR HNSW 14 ${VECTOR} COSINE M 2 EF_CONSTRUCTION 1 EF_RUNTIME 1 EPSILON 0.1`,
    ),
  },
);

const indexes = inBothModes(
  {
    name: 'module: search indexes and aliases',
    modules: ['json', 'search'],
    starts: expand(`HSET k a x; HSET j a x; FT.CREATE i SCHEMA a TEXT{,; ${expired('j')}}`),
    writes: expand(
      'FT.CREATE {i,""} SCHEMA a TAG',
      'FT.DROPINDEX {i,""} {,DD}',
      '{FT.ALIASADD,FT.ALIASUPDATE} {"" i,i "",b ""}',
      'FT.ALIASDEL ""',
      'SWAPDB 0 1',
      'FLUSHDB',
    ),
    reads: ['FT.SEARCH i x NOCONTENT LIMIT 0 0'],
    depths: [1, 3],
  },
  {
    writes: expand(
      'FT.ALTER {i,""} SCHEMA ADD {AS AS TAG TAG,NOSTEM GEO}',
      'FT.CREATE b TEMPORARY 9 SCHEMA a TAG',
    ),
    // The replica is in the other mode, where queries have other results.
    reads: [],
  },
);

const LIMITS = expand(
  'json.{max-path-limit,max-document-size}',
  'bf.bloom-memory-usage-limit',
  'sketches.{max-size,cf-max-expansions}',
  'search.max-{indexes,prefixes,attributes,tag-field-length,numeric-field-length}',
  'search.max-vector-{dimensions,m,ef-construction,ef-runtime}',
);
const raised = (name: string) => `${name} ${/size|memory/.test(name) ? 99_999_999 : 9999}`;
const RAISE_LIMITS = `CONFIG SET ${LIMITS.map(raised).join(' ')}`;
/** A document with 1,000 levels, and the path of its innermost array. */
const DEEP = `${'['.repeat(1000)}${']'.repeat(1000)}`;
const INNERMOST = `$${'[0]'.repeat(999)}`;

const limits = inBothModes({
  name: 'module: values beyond the limits of the server that loads them',
  modules: ['json', 'bloom', 'search', 'sketches'],
  config: Object.fromEntries(LIMITS.map((name) => [name, '2'])),
  starts: [
    `JSON.SET k $ ${DEEP}; JSON.ARRAPPEND k ${INNERMOST} [1]`,
    'BF.INSERT k CAPACITY 1 ITEMS a b',
    'CF.RESERVE k 2 BUCKETSIZE 1; CF.INSERT k ITEMS a a a a a a a',
    'CMS.INITBYDIM k 9 9; TOPK.RESERVE j 9',
    'TDIGEST.CREATE j; TDIGEST.MERGE k 1 j',
    expand(
      'FT.CREATE {i,j,k} PREFIX 3 a b c SCHEMA tag TAG num NUMERIC v VECTOR HNSW 6 TYPE FLOAT32 DIM 3 DISTANCE_METRIC L2',
    ).join('; '),
  ].map((start) => `${RAISE_LIMITS}; ${start}`),
  writes: [
    `JSON.ARRAPPEND k ${INNERMOST}[0] 2`,
    `JSON.ARRAPPEND k ${INNERMOST}[0] []`,
    `JSON.NUMINCRBY k ${INNERMOST}[0][0] 1`,
    `JSON.CLEAR k ${INNERMOST}[0]`,
    `JSON.ARRAPPEND k $ "${'x'.repeat(300_000)}"`,
  ],
  depths: [1, 1],
});

export const MODULE_DOMAINS: readonly Domain[] = [
  ...json,
  ...jsonNumbers,
  ...jsonNames,
  ...bloom,
  bloomSettings,
  ...cuckoo,
  ...countMin,
  ...topK,
  ...tDigest,
  ...series,
  seriesChoices,
  aggregators,
  ...rules,
  seriesSettings,
  ...definitions,
  ...indexes,
  ...limits,
];
