/**
 * Replays what valkey-search 1.2.1 answered under Valkey 9.1.2. The form is that of recordings.system.test.ts. The fields of a
 * document have no order; in a step marked `set`, the documents have none either.
 */

import { isDeepStrictEqual } from 'node:util';
import t from 'tap';
import { stem } from '../../modules/search/text/stemmer.js';
import { Destination } from '../../persistence/propagation.js';
import { RdbReader } from '../../persistence/rdb/reader.js';
import { readNow } from '../../persistence/rdb/reading.js';
import { ModuleFormats } from '../../persistence/values/module.js';
import { ExactClient, requestText } from '../helpers/modules.js';
import { searchRecordings, startWithSearch } from '../helpers/search.js';

const CASES = searchRecordings();
/** By default, 36 more steps differ: valkey-search stems less in some queries. */
const config = { 'search.stem-all-queries': 'no' };

interface Exception {
  readonly reason: string;
  /** Tested against the words of a request, joined by blanks. */
  readonly request: RegExp;
  /** Tested against the recorded reply. */
  readonly reply?: RegExp;
  /** The rows are the same, unless MAX or LIMIT has cut them. */
  readonly isReordering?: boolean;
  /** The error goes on where the recorded one ends. */
  readonly isCause?: boolean;
  /** How many steps differ, in each protocol. */
  readonly steps: number;
}

const EXCEPTIONS: readonly Exception[] = [
  { reason: 'the query *', request: /^FT.\w+ i \(?\*\)?( L|$)/, steps: 4 },
  { reason: 'DD', request: /^FT.DROPINDEX (\S+ DD|\xc3\xa9 x( DD)?)$/, steps: 3 },
  { reason: 'the error names the range of Search 1.3', request: /^FT.CREATE i SCORE 2/, steps: 1 },
  { reason: 'more commands', request: /^FT.(ALIASADD|EXPLAIN|PROFILE)/, steps: 3 },
  { reason: 'summaries and arguments', request: /^COMMAND DOCS/, steps: 1 },
  { reason: 'no FT.INTERNAL_UPDATE', request: /^COMMAND INFO .*internal_update/, steps: 1 },
  {
    reason: 'a manual clock ends the backfill',
    request: /^FT.INFO/,
    reply: /state\r\n\+backfill/,
    steps: 2,
  },
  { reason: 'SORTBY on the score', request: /KNN.*SORTBY (d|__v_score)/s, steps: 12 },
  { reason: 'JSON arrays under a TAG', request: /^FT.SEARCH i @(tags|each|deep):/, steps: 5 },
  { reason: 'a hyphen is no negation', request: /^FT.SEARCH i hello-world /, steps: 1 },
  { reason: 'edits count characters', request: /%%(ox|un|he|\xe4\xba\xac)%%/, steps: 8 },
  {
    reason: 'division by 0, nil in comparisons, case outside ASCII, and month',
    request: /^FT.AGGREGATE .* APPLY (\S+\/0|@t[=!]=|(upper|lower|month)\()/,
    steps: 11,
  },
  { reason: 'nil equals no number', request: /^FT.AGGREGATE .* FILTER @price == /, steps: 5 },
  {
    reason: 'fields without LOAD',
    request: /^FT.AGGREGATE i @price:\[0 20\] (?!LOAD [4*])/,
    steps: 25,
  },
  {
    reason: 'numbers keep their digits',
    request: /^FT.AGGREGATE/,
    reply: /[\d.]{11}|\de\+1\d|\+r\r\n\$3\r\n0\.3\r/,
    steps: 20,
  },
  { reason: 'all words of @field:(a b) stay in the field', request: /@\w+:\(/, steps: 20 },
  {
    reason: 'a phrase drops its stop words',
    request: /"[^"@|]*\b(the|and|not)\b[^"@|]*"/,
    steps: 17,
  },
  {
    reason: 'the field of a stop word does not pass to the next word',
    request: /@title:not city/,
    steps: 1,
  },
  {
    reason: 'each number of a JSON array is indexed, and a null is not',
    request: /^FT.(\w+ i @n:|INFO i$)/,
    reply: /"name"|\+JSON/,
    steps: 4,
  },
  {
    reason: 'an error names its cause',
    request: /^FT./,
    reply: /^-Invalid filter expression/,
    isCause: true,
    steps: 84,
  },
  {
    reason:
      'there, SORTBY keeps 10 rows, and leaves those around a nil in the order of its structures',
    request: /^FT.AGGREGATE .* LOAD .* SORTBY/,
    isReordering: true,
    steps: 11,
  },
];

/** A reply as nested arrays of the bytes of its parts. */
function parse(text: string) {
  let at = 0;
  const next = () => {
    const start = at;
    at = text.indexOf('\r\n', at) + 2;
    const count = Number(text.slice(start + 1, at));
    if (text[start] === '*' && count >= 0) return Array.from({ length: count }, next);
    if (text[start] === '$' && count >= 0) at += count + 2;
    return text.slice(start, at);
  };
  return next();
}

const sorted = (items) => items.map((one) => JSON.stringify(one)).sort();
const pairs = (flat) => sorted(flat.flatMap((one, i) => (i % 2 === 0 ? [[one, flat[i + 1]]] : [])));
const unordered = (tree) => (Array.isArray(tree) ? sorted(tree.map(unordered)) : tree);

/** A reply without what valkey-search leaves open. */
function comparable([name, ...words]: string[], reply: string, isSet: boolean) {
  if (!name.startsWith('FT.') || !reply.startsWith('*')) return reply;
  const tree = parse(reply.replace(/(user_indexed_memory\r\n:)\d+/g, '$10'));
  if (name === 'FT.INFO') return isSet ? tree.map(unordered) : tree;
  if (name === 'FT._LIST') return unordered(tree);
  const rows = [];
  for (const part of tree.slice(1)) {
    const isSortKey = words.includes('WITHSORTKEYS') && rows.at(-1)?.length === 1;
    if (name === 'FT.AGGREGATE') rows.push(pairs(part));
    else if (Array.isArray(part)) rows.at(-1).push(pairs(part));
    else if (isSortKey) rows.at(-1).push(part);
    else rows.push([part]);
  }
  return [tree[0], isSet ? sorted(rows) : rows];
}

for (const resp of [2, 3]) {
  t.test(`the replies in RESP${resp} are the recorded ones`, async (t) => {
    const client = new ExactClient(
      (await startWithSearch(t, { config, emulate: 'valkey@9.1' })).server,
    );
    const excused = new Map(EXCEPTIONS.map(({ reason }) => [reason, 0]));
    const differences: object[] = [];
    let agreeing = 0;
    client.ask('HELLO', String(resp));
    for (const { case: name, steps = [] } of CASES) {
      client.ask('FLUSHALL');
      for (const [request, reply2, reply3, mark] of steps) {
        if (request[0] === '_WAIT') {
          client.ask('FT.INFO', request[1]);
          continue;
        }
        // The manual clock does not move while the server sleeps.
        if (request[0] === 'DEBUG') await client.engine.context.clock.advance(10);
        const [recorded, got] = [(resp === 3 && reply3) || reply2, client.ask(...request)];
        const [one, other] = [recorded, got].map((text) =>
          comparable(request, text, mark === 'set'),
        );
        if (isDeepStrictEqual(one, other)) {
          agreeing++;
          continue;
        }
        const exception = EXCEPTIONS.find(
          (one) =>
            one.request.test(request.join(' ')) &&
            (one.reply?.test(recorded) ?? true) &&
            (!one.isCause || got.startsWith(recorded.trimEnd())),
        );
        if (exception?.isReordering && one[1].length < 10 && !request.includes('LIMIT')) {
          t.strictSame(comparable(request, got, true), comparable(request, recorded, true));
        }
        if (exception === undefined) differences.push({ name, request, recorded, got });
        else excused.set(exception.reason, (excused.get(exception.reason) ?? 0) + 1);
      }
    }
    t.strictSame(differences.slice(0, 5), []);
    t.strictSame(
      [...excused],
      EXCEPTIONS.map(({ reason, steps }) => [reason, steps]),
    );
    t.ok(agreeing > 4440, `${agreeing} steps agree`);
  });
}

t.test(
  'the default mode gives the answers of valkey@9.1, unless scores are requested',
  async (t) => {
    const start = async (emulate) =>
      new ExactClient((await startWithSearch(t, { emulate })).server);
    const [older, newest] = [await start('valkey@9.1'), await start('valkey')];
    const differences = [];
    for (const [request] of CASES.flatMap(({ steps = [] }) => [[['FLUSHALL']], ...steps])) {
      const reply = older.ask(...request);
      if (reply.startsWith('-') || request.includes('ADDSCORES')) continue;
      if (newest.ask(...request) !== reply && /^FT.(SEARCH|AGGREGATE|INFO)/.test(request[0]))
        differences.push(request);
    }
    t.strictSame(differences, []);
  },
);

t.test('keyspace events and propagated requests are the recorded ones', async (t) => {
  const { server } = await startWithSearch(t, { config: { 'notify-keyspace-events': 'KEA' } });
  const [client, subscriber] = [new ExactClient(server), new ExactClient(server)];
  subscriber.ask('PSUBSCRIBE', '*');
  let propagated = '';
  server.engine.context.effects.addSink({
    destination: Destination.replicas,
    write(_database, bytes, start, end) {
      propagated += Buffer.from(bytes.subarray(start, end)).toString('latin1');
    },
  });
  for (const [request, , events, requests] of CASES.find((one) => one.effects).effects) {
    propagated = '';
    client.ask(...request);
    t.strictSame(
      [subscriber.take(), propagated],
      [
        events.map((event) => requestText(['pmessage', '*', ...event])).join(''),
        requests.map(requestText).join(''),
      ],
      request[0],
    );
  }
});

t.test('the stems are the recorded ones', async (t) => {
  const { stems } = CASES.find((one) => one.stems);
  const recorded = stems.split(' ').map((pair) => pair.split(':'));
  t.ok(recorded.length >= 5000);
  t.strictSame(
    recorded
      .filter(([word, expected]) => stem(word) !== expected)
      .map(([word, expected]) => `${word}:${expected}:${stem(word)}`),
    [],
  );
});

t.test('the parameters have the recorded defaults', async (t) => {
  const { call } = await startWithSearch(t);
  const flat = await call('CONFIG', 'GET', 'search.*');
  const ours = Object.fromEntries(
    flat.flatMap((name, i) => (i % 2 === 0 ? [[name, flat[i + 1]]] : [])),
  );
  t.strictSame(ours, {
    ...CASES.find((one) => one.parameters).parameters,
    'search.stem-all-queries': 'yes',
  });
});

for (const { aux, case: name, state } of CASES.filter((one) => one.aux)) {
  t.test(`${name}: it loads, and gives the index that its requests make`, async (t) => {
    const [maker, loader] = [
      await startWithSearch(t),
      await startWithSearch(t, { replays: false }),
    ];
    const formatsOf = ({ server }) => server.engine.context.keyspace.singleton(ModuleFormats);
    const sectionOf = (started) =>
      Buffer.from(formatsOf(started).auxiliarySections()).toString('latin1');
    await maker.call(...state[0]);
    const reader = new RdbReader().point(Buffer.from(aux, 'latin1'), 1, aux.length);
    const { heap } = loader.server.engine.context.keyspace;
    t.equal(readNow(formatsOf(loader).readAuxiliarySection(reader, heap), 'truncated'), null);
    t.strictSame(await loader.call('FT.INFO', 'i'), await maker.call('FT.INFO', 'i'));
    t.equal(sectionOf(loader), sectionOf(maker));
    if (name.includes('accepts')) t.equal(sectionOf(maker), aux);
  });
}
