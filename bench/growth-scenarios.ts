/**
 * The data and requests of growth-commands.ts.
 *
 * A template is one or more requests, separated by `; `. `<n>` is the size of the data, `<i>` counts from 0, `<n+i>`
 * counts up from the size, `<n-i>` counts down from it, and `<r>` jumps around below it. `·` is a space in an argument.
 */

export interface Scenario {
  readonly title: string;
  /** The smaller of the two sizes. */
  readonly size: number;
  /** The server's arguments. Default: `--emulate redis`. */
  readonly settings?: readonly string[];
  /** `setup` runs once, then `fill` runs `<n>` times, then `finish` runs once. */
  readonly setup?: string;
  readonly fill: string;
  readonly finish?: string;
  readonly blocked?: { readonly request: string; clients(size: number): number };
  /** The measured templates, which run in this order on the same data. */
  readonly rows: readonly string[];
}

const each = (names: string, template: (name: string) => string) => names.split(' ').map(template);

function inBothModes(
  module: string,
  scenario: Scenario,
  redisRows: readonly string[] = [],
): Scenario[] {
  return [
    { ...scenario, settings: ['--loadmodule', module] },
    {
      ...scenario,
      title: `${scenario.title}, emulate redis`,
      rows: [...scenario.rows, ...redisRows],
    },
  ];
}

function backfill(aggregator: string, state: 'open' | 'closed', value = '<r>'): Scenario {
  return {
    title: `Backfill, ${state} ${aggregator} bucket of n samples with the value ${value}`,
    size: 10_000,
    setup: `TS.CREATE s DUPLICATE_POLICY LAST; TS.CREATE d; TS.CREATERULE s d AGGREGATION ${aggregator} 86400000`,
    fill: `TS.ADD s <n+i>0 ${value}`,
    finish: `TS.ADD s ${state === 'open' ? 86_399_999 : 86_400_000} 1`,
    rows: [
      ...each('2<i>0000 <n-i>0', (time) => `TS.ADD s ${time} ${value}`),
      `TS.MADD s 1<r>1 ${value} s 1<r>0 ${value}`,
      'TS.DEL s 1<r>1 1<r>1',
      'TS.GET d LATEST',
    ],
  };
}

const TIME_SERIES: Scenario[] = [
  {
    title: 'A series of n samples',
    size: 20_000,
    setup: 'TS.CREATE s RETENTION 3<n>0; TS.CREATE d',
    fill: 'TS.ADD s <n+i>0 <r>',
    rows: [
      'TS.ADD s <n+i>1 1',
      'TS.DEL s <n+i>1 <n+i>1',
      'TS.INCRBY s 2 TIMESTAMP 3<n>0; TS.DECRBY s 1 TIMESTAMP 3<n>0',
      'TS.ADD s 3<n+i>1 1',
      ...each('GET INFO', (name) => `TS.${name} s`),
      'TS.ALTER s LABELS a <i>',
      ...each('RANGE REVRANGE', (name) => `TS.${name} s - + COUNT 5 AGGREGATION twa 100 EMPTY`),
      'TS.RANGE s - + FILTER_BY_TS <n+i>0',
      'TS.CREATERULE s d AGGREGATION avg 1000; TS.DELETERULE s d',
    ],
  },
  {
    title: 'n series with labels',
    size: 5000,
    fill: 'TS.ADD s<i> 1 1 LABELS kind cpu id <i> host web<r> rack r<r> site s<i> os linux',
    rows: [
      ...['QUERYINDEX', 'MGET FILTER', 'MRANGE - + FILTER', 'MREVRANGE - + FILTER'].map(
        (query) => `TS.${query} kind=cpu id=(<i>,<r>) os!=bsd`,
      ),
      'TS.QUERYINDEX kind=cpu alarm!=',
      'TS.CREATE new LABELS kind cpu id <r>; RENAME new other; DEL other',
      'TS.ALTER s<r> LABELS kind disk',
    ],
  },
  backfill('sum', 'closed'),
  backfill('max', 'open'),
  backfill('twa', 'open'),
  backfill('twa', 'closed', 'nan'),
];

const SKETCHES: Scenario[] = [
  {
    title: 'Sketches and Bloom filters sized for n items',
    size: 5000,
    setup:
      'BF.RESERVE b 0.01 <n>; CF.RESERVE f <n>0; CMS.INITBYDIM c <n> 5; TOPK.RESERVE k <n> <n> 5 0.9; TOPK.RESERVE empty <n>',
    fill: 'BF.ADD b <i>; CF.ADD f <i>; CMS.INCRBY c <i> 1; TOPK.ADD k <i>',
    rows: [
      ...each('ADD MADD EXISTS MEXISTS', (name) => `BF.${name} b <n+i>`),
      ...each('CARD INFO', (name) => `BF.${name} b`),
      'BF.INSERT b ITEMS x<i>',
      ...each('ADD ADDNX EXISTS MEXISTS COUNT DEL', (name) => `CF.${name} f <n+i>`),
      ...each('INSERT INSERTNX', (name) => `CF.${name} f ITEMS x<i>`),
      'CF.INFO f; CMS.INFO c; TOPK.INFO k',
      'CMS.INCRBY c <r> 1',
      'CMS.QUERY c <r>',
      'CMS.MERGE c 1 c',
      ...each('ADD QUERY COUNT', (name) => `TOPK.${name} k <r>`),
      'TOPK.INCRBY k <n+i> 9',
      'TOPK.LIST empty',
    ],
  },
  {
    title: 'A t-digest with compression n',
    size: 500,
    setup: 'TDIGEST.CREATE t COMPRESSION <n>',
    fill: `TDIGEST.ADD t ${each('1 2 3 4 5 6 7 8', (digit) => `<r>.${digit}`).join(' ')}`,
    rows: [
      ...each('MIN MAX INFO', (name) => `TDIGEST.ADD t <r>; TDIGEST.${name} t`),
      ...each('CDF RANK REVRANK BYRANK BYREVRANK', (name) => `TDIGEST.${name} t <r>`),
      'TDIGEST.QUANTILE t 0.99',
      'TDIGEST.ADD t <r>; TDIGEST.QUANTILE t 0.99',
      'TDIGEST.TRIMMED_MEAN t 0.1 0.9',
      'TDIGEST.MERGE u 1 t; TDIGEST.RESET u',
    ],
  },
];

const JSON_DOCUMENTS = inBothModes(
  'json',
  {
    title: 'A JSON document with n elements, members and words',
    size: 10_000,
    setup: 'JSON.SET j $ {"a":[],"o":{},"s":"","n":1,"b":true}',
    fill: 'JSON.ARRAPPEND j $.a <i>; JSON.SET j $.o.m<i> {"v":<i>}; JSON.STRAPPEND j $.s "word"',
    rows: [
      ...each('$.a[<r>] $.a[-3:] $.o.m<r> .o.m<r>.v', (path) => `JSON.GET j ${path}`),
      ...each('$.a[<r>] $.o.m<r>.v $.o.new<i>', (path) => `JSON.SET j ${path} <i>`),
      'JSON.MSET j $.n 1 j $.o.m<r>.v 2',
      ...each('MGET RESP TYPE CLEAR', (name) => `JSON.${name} j $.o.m<r>.v`),
      ...each('NUMINCRBY NUMMULTBY', (name) => `JSON.${name} j $.a[<r>] 2`),
      'JSON.TOGGLE j $.b',
      'JSON.OBJKEYS j $.o.m<r>',
      'JSON.OBJLEN j $.o; JSON.ARRLEN j $.a',
      'JSON.STRLEN j $.s',
      'JSON.STRAPPEND j $.s "word"',
      'JSON.ARRINDEX j $.a -1 0 10',
      'JSON.ARRAPPEND j $.a 1; JSON.ARRPOP j $.a',
      'JSON.ARRINSERT j $.a 0 1; JSON.ARRPOP j $.a 0',
      'JSON.ARRAPPEND j $.a 1; JSON.ARRTRIM j $.a 1 <n>',
      ...each('$.a[<i>] $.o.m<r>', (path) => `JSON.DEL j ${path}`),
      'JSON.DEBUG MEMORY j',
      'MEMORY USAGE j',
    ],
  },
  ['JSON.MERGE j $.o {"x<i>":1}', 'JSON.MERGE j $ {"o":{"x<i>":null}}'],
);

const SEARCH = [
  ...inBothModes(
    'search',
    {
      title: 'An index of n hashes',
      size: 10_000,
      setup: 'FT.CREATE i PREFIX 1 h SCHEMA id TAG kind TAG n NUMERIC same NUMERIC t TEXT',
      fill: 'HSET h<i> id v<i> kind all n <i> same 1 t common·w<i>z',
      rows: [
        ...each(
          '@id:{v<r>} @n:[<r>·<r>] w<r>z w<r>z* @id:{v<n-i>*} common·w<r>z "common·w<r>z" @kind:{all}·@id:{v<r>} @n:[0·+inf]·@id:{v<r>} @id:{v<r>}·-@kind:{all} @kind:{all}',
          (query) => `FT.SEARCH i ${query} DIALECT 2`,
        ),
        'FT.SEARCH i @kind:{all} SORTBY n',
        'FT.AGGREGATE i @id:{v<r>} LOAD 1 @n',
        'FT.INFO i; FT._LIST',
        'HSET h<r> n <i> t common·x<i>',
        'HSET h<n+i> id new<i> n <r> t y<i>z; FT.SEARCH i y<i>z*',
        'PEXPIRE h<r> 900000; FT.SEARCH i @id:{v<r>}',
        'DEL h<r>',
      ],
    },
    [
      'FT.TAGVALS i kind',
      'FT.EXPLAIN i common',
      'FT.ALIASADD a i; FT.ALIASDEL a',
      'FT.PROFILE i SEARCH QUERY w<r>z',
    ],
  ),
  {
    title: 'n indexes with different prefixes',
    size: 50,
    fill: 'FT.CREATE i<i> PREFIX 1 h<i>: SCHEMA n NUMERIC',
    rows: [
      'HSET h<r>:<i> n 1',
      'SET other <i>',
      'FT.SEARCH i<r> * LIMIT 0 1',
      'FT.CREATE new PREFIX 1 new SCHEMA n NUMERIC; FT.ALTER new SCHEMA ADD t TAG; FT.DROPINDEX new',
    ],
  },
  {
    title: 'An indexed hash and an indexed JSON document of n elements',
    size: 200,
    setup:
      'FT.CREATE i SCHEMA n NUMERIC; FT.CREATE k ON JSON SCHEMA $.tags[*] AS tags TAG; JSON.SET j $ {"n":0,"tags":[]}',
    fill: 'HSET h f<i> v; JSON.ARRAPPEND j $.tags "t<i>"',
    rows: ['HINCRBY h n 1', 'JSON.NUMINCRBY j $.n 1'],
  },
  {
    title: 'An HNSW index of n JSON documents',
    size: 2000,
    setup:
      'FT.CREATE i ON JSON SCHEMA $.id AS id TAG $.v AS v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2',
    fill: 'JSON.SET j<i> $ {"id":"v<i>","v":[<i>,<r>]}',
    rows: [
      ...each(
        '* @id:{v<r>}',
        (filter) => `FT.SEARCH i ${filter}=>[KNN·5·@v·$v] PARAMS 2 v DDDDDDDD DIALECT 2`,
      ),
      'JSON.SET j<r> $.v [<r>,<i>]',
      'DEL j<r>',
    ],
  },
];

const PENDING = {
  size: 5000,
  setup: 'XGROUP CREATE x g 0 MKSTREAM',
  fill: 'XADD x <i>-1 f v; XREADGROUP GROUP g c STREAMS x >',
};
const WAITING_CLAIM = 'XREADGROUP GROUP g w<i> COUNT 1 BLOCK 0 CLAIM 3600000 STREAMS x >';

const REDIS_MODE: Scenario[] = [
  {
    ...PENDING,
    title: 'A stream with n pending entries',
    rows: [
      ...each('3600000 0', (idle) => `XREADGROUP GROUP g c COUNT 1 CLAIM ${idle} STREAMS x >`),
      'XNACK x g FAIL IDS 1 <r>-1; XREADGROUP GROUP g c COUNT 1 CLAIM 3600000 STREAMS x >',
      'XPENDING x g; XINFO GROUPS x; XINFO STREAM x',
      ...each('= ~', (sign) => `XADD x ACKED MAXLEN ${sign} 100 * f v`),
      'XACK x g <r>-1; XTRIM x MAXLEN 100 ACKED',
      'XACKDEL x g ACKED IDS 1 <n-i>-1',
      'XDELEX x DELREF IDS 1 <i>-1',
      'XADD x DELREF MAXLEN <n-i> * f v',
      'XTRIM x MAXLEN 0; XREADGROUP GROUP g c COUNT 1 CLAIM 0 STREAMS x >',
    ],
  },
  {
    ...PENDING,
    title: 'A stream with n unread entries',
    fill: 'XADD x <i>-1 f v',
    rows: ['XADD x ACKED MAXLEN 100 * f v', 'XADD x ACKED MAXLEN ~ 100 LIMIT 0 * f v'],
  },
  {
    ...PENDING,
    title: '10 clients blocked with CLAIM, and n pending entries',
    blocked: { request: WAITING_CLAIM, clients: () => 10 },
    rows: ['XADD x * f v', 'XNACK x g FAIL IDS 1 <r>-1'],
  },
  {
    ...PENDING,
    title: 'n clients blocked with CLAIM',
    size: 50,
    blocked: { request: WAITING_CLAIM, clients: (size) => size },
    rows: ['XADD x * f v', 'XADD other * f v; TS.ADD s <i> 1; JSON.SET j $ 1; CF.ADD f <i>'],
  },
  {
    title: 'A hash, a sorted set and a string of n elements',
    size: 10_000,
    setup: 'ZADD small 1 1',
    fill: 'HSETEX h EX 9<r>00 FIELDS 1 <i> v; ZADD z <i> <i>; APPEND s x',
    rows: [
      'HEXPIRE h 9000 FIELDS 1 <r> XX',
      'HGETEX h FIELDS 1 <r> EX 8000',
      'HSETEX h FIELDS 1 <r> w EX 7000',
      ...each('HTTL HPERSIST HGETDEL', (name) => `${name} h FIELDS 1 <r>`),
      'ZINTERSTORE out 2 z small AGGREGATE COUNT',
      'MSETEX 1 k v EX 100; DELEX s IFEQ other',
      'DIGEST s',
      'BITOP ONE out s k',
    ],
  },
];

export const SCENARIOS: readonly Scenario[] = [
  ...TIME_SERIES,
  ...SKETCHES,
  ...JSON_DOCUMENTS,
  ...SEARCH,
  ...REDIS_MODE,
];
