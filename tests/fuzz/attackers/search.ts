/** Requests of the search module, often with a damaged schema, query or expression, and writes to its documents. */

import { damaged } from '../../helpers/damage.js';
import { oneOf } from '../../helpers/one-of.js';
import { randomExpression, randomFields, randomQuery, SCHEMA } from '../../helpers/search-model.js';
import type { Attacker, Means } from '../attackers.js';
import { CONFIG_FILE, CONFIGURATION } from '../stage.js';
import { ask, event, type Words } from '../step.js';

const PIECES = [
  ...'()[]{}"\'\\|-*%@$:,! \0\xff',
  ...['=>', '-(', '@a:(', 'abs(', 'inf', '1e999', '9'.repeat(25), 'the ', 'x|', '\xc3'],
];
const QUERY_OPTIONS = ['VERBATIM', 'INORDER', 'SLOP 1', 'DIALECT 2', 'LIMIT 1 100'];
const SEARCH_OPTIONS = [
  ...QUERY_OPTIONS,
  'SORTBY n DESC',
  'SORTBY a',
  'RETURN 4 t AS u $..a',
  'WITHSORTKEYS',
  'WITHSCORES',
  'WITHCURSOR COUNT 1',
];
const STAGES = ['LOAD *', 'LOAD 2 @a __key', 'GROUPBY 2 @t @n REDUCE STDDEV 1 @n REDUCE COUNT 0'];
/** Under `emulate redis` these reach its parsers. */
const REDIS_QUERIES = [
  '~*un*',
  "w'r*n?'",
  'ismissing(@g)',
  '@a|b:$p',
  '@n>=$p',
  '@g:[1 2 300 km]',
  '@t:{"red"|*ee*}',
  '(run x)=>{$slop:1;$weight:2}',
  '(@s:ran -runs)=>{$phonetic:false}',
  '@v:[VECTOR_RANGE 9 $q]=>{$yield_distance_as:d}',
];
const REDIS_OPTIONS = [
  'WITHSCORES',
  'SCORER TFIDF',
  'HIGHLIGHT TAGS < >',
  'INKEYS 1 d:1',
  'INFIELDS 1 a',
  'FILTER n 0 9',
  'DIALECT 3',
];
const REDIS_STAGES = [
  'ADDSCORES',
  'LOAD 3 g AS h',
  'GROUPBY 0 REDUCE TOLIST 1 a AS n REDUCE QUANTILE 2 n 0.5 AS t',
  'APPLY format("%s",geodistance(@n,@t)) AS f',
  'APPLY split(@t) AS s APPLY matched_terms() AS m GROUPBY 2 @s @m REDUCE TOLIST 1 s AS n',
  'WITHCURSOR COUNT 1',
];
const HYBRID_CLAUSES = [
  'KNN 2 K 3',
  'RANGE 2 RADIUS 9',
  'FILTER 3 @t:{red} POLICY ADHOC',
  'YIELD_SCORE_AS d',
  'COMBINE LINEAR 2 WINDOW 2',
  'COMBINE FUNCTION 2 EXPR 1/@__arm0_score',
];
const JSON_SCHEMA =
  'ON JSON SCHEMA $..a AS a TEXT $.b AS b TEXT $[*] AS t TAG $.n AS n NUMERIC'.split(' ');

export function searchAttacker({ random, client }: Means): Attacker {
  const index = () => oneOf(random, ['i', 'i', 'i', 'j']);
  const key = () => `d:${random.int(8)}`;
  const few = (lines: string[]) =>
    lines.filter(() => random.int(4) === 0).flatMap((line) => line.split(' '));
  const malformed = (word: string) => {
    if (random.int(3) === 0) return damaged(random, Buffer.from(word, 'latin1')).toString('latin1');
    const at = random.int(word.length + 1);
    const times = oneOf(random, [1, 1, 1, 2, 30, 990, 3000]);
    return word.slice(0, at) + oneOf(random, PIECES).repeat(times) + word.slice(at + random.int(2));
  };
  const sometimesMalformed = (text: string) => (random.int(3) === 0 ? malformed(text) : text);
  const query = (): Words => {
    const { text } = randomQuery(random);
    if (random.int(5) > 0) return [sometimesMalformed(text)];
    return [sometimesMalformed(`(${text})=>[KNN 3 @v $q AS d]`), 'PARAMS', '2', 'q', '12345678'];
  };
  const expression = () => sometimesMalformed(randomExpression(random));
  const aggregate = (): Words => [
    ...['FT.AGGREGATE', index(), ...query(), 'PARAMS', '2', 'p', '7'],
    ...['APPLY', expression(), 'AS', 'r', ...few(STAGES), 'SORTBY', '1', expression()],
    ...['FILTER', expression(), ...few(QUERY_OPTIONS)],
  ];
  const redisQuery = (): Words => [
    sometimesMalformed(`${oneOf(random, REDIS_QUERIES)} | ${randomQuery(random, 0).text}`),
    ...['PARAMS', '4', 'p', '7', 'q', '12345678'],
  ];
  const makers: (() => Words)[] = [
    () => ['FT.SEARCH', index(), ...redisQuery(), ...few(REDIS_OPTIONS)],
    () => ['FT.AGGREGATE', index(), ...redisQuery(), ...few(REDIS_STAGES)],
    () => ['FT.SEARCH', index(), ...query(), ...few(SEARCH_OPTIONS)],
    () => ['FT.SEARCH', index(), ...query(), ...few(SEARCH_OPTIONS)],
    aggregate,
    aggregate,
    () => [
      ...[
        'FT.HYBRID',
        index(),
        'SEARCH',
        sometimesMalformed(randomQuery(random).text),
        'VSIM',
        '@v',
        '$q',
      ],
      ...few([...HYBRID_CLAUSES, ...STAGES]),
      ...['PARAMS', '2', 'q', '12345678'],
    ],
    () => ['HSET', key(), ...Object.entries(randomFields(random)).flat().map(sometimesMalformed)],
    () => ['JSON.SET', key(), '$', JSON.stringify({ ...randomFields(random), v: [1, 2] })],
    () =>
      oneOf(random, [
        [
          'FT.CREATE',
          'j',
          ...few([
            'NOOFFSETS',
            'PUNCTUATION x',
            'STOPWORDS 1 run',
            'FILTER @n+1>@a',
            'SCORE_FIELD $.n',
          ]),
          ...JSON_SCHEMA,
        ],
        ['FT.EXPLAIN', index(), ...query()],
        ['FT.PROFILE', index(), 'SEARCH', 'QUERY', ...query()],
        ['FT.ALIASUPDATE', 'j', 'i'],
        ['FT.DROPINDEX', index(), ...few(['DD'])],
        ['FT.INFO', index()],
        ['FT.ALTER', index(), 'SCHEMA', 'ADD', 'g', 'GEO', 'INDEXMISSING'],
        ['FT.ALTER', index(), ...'SCHEMA ADD a AS s TEXT PHONETIC dm:en'.split(' ')],
        ['HSET', key(), 'g', sometimesMalformed('1.5,2')],
        ['FT.TAGVALS', index(), 't'],
        ['FT.CURSOR', 'READ', index(), '1'],
        ['PEXPIRE', key(), '1'],
        ['DEBUG', 'RELOAD'],
      ]),
  ];
  const request = (): Words => {
    const words = oneOf(random, makers)();
    if (random.int(20) === 0) return words.slice(0, 1 + random.int(words.length));
    return words.map((word, i) => (i > 1 && random.int(40) === 0 ? malformed(word) : word));
  };
  return {
    next: () => [
      ...(random.int(25) === 0
        ? [event('write', CONFIG_FILE, `${CONFIGURATION}emulate redis`), event('restart')]
        : []),
      ask(client(), ['FT.CREATE', 'i', ...SCHEMA], request(), request(), request()),
    ],
  };
}
