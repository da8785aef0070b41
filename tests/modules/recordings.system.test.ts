/**
 * Replays what valkey-json 1.0.2 and valkey-bloom 1.0.1 answered under Valkey 9.1.2, and compares the bytes.
 *
 * A fixture has a case on each line, in JSON whose strings are bytes. `steps` are requests with their replies in RESP2
 * and, where that differs, in RESP3. `effects` also have the keyspace events and what a replica received. `rewritten`
 * is what an AOF without RDB preamble holds after the requests of `state`. Cases named `1.0.3: ...` were recorded
 * with the corrections of that version.
 */
import { readFileSync } from 'node:fs';
import { brotliDecompressSync } from 'node:zlib';
import t from 'tap';
import { AofEncoder } from '../../persistence/aof/encoder.js';
import { Destination } from '../../persistence/propagation.js';
import { RdbWriter } from '../../persistence/rdb/writer.js';
import { ExactClient, requestText, startWithModules } from '../helpers/modules.js';

type Words = string[];
interface Case {
  readonly case: string;
  readonly unordered?: boolean;
  readonly steps?: [Words, string, string?][];
  readonly effects?: [Words, string, [string, string][], Words[]][];
  readonly state?: Words[];
  readonly rewritten?: Words[];
}

function casesOf(module: string): Case[] {
  const file = new URL(`../../../tests/fixtures/modules/${module}.jsonl.br`, import.meta.url);
  const lines = brotliDecompressSync(readFileSync(file)).toString().trim().split('\n');
  return lines.map((line) => JSON.parse(line));
}

interface Exception {
  readonly reason: string;
  /** Tested against the words of a request, joined by blanks. */
  readonly request: RegExp;
  /** Tested against the recorded reply. */
  readonly reply?: RegExp;
  /** Tested against the earlier requests of the case. */
  readonly after?: RegExp;
  /** Tested against our reply. */
  readonly ours?: RegExp;
  /** The data differs from then on, so the rest of the case is not compared. */
  readonly endsCase?: boolean;
  /** How many steps differ, in each protocol. */
  readonly steps: number;
}

const DOCS = { reason: 'we also give summaries and arguments', request: /^COMMAND DOCS/ };

const EXCEPTIONS: Readonly<Record<string, readonly Exception[]>> = {
  bloom: [
    { reason: 'MEMORY USAGE is our own memory', request: /^MEMORY USAGE/, steps: 1 },
    { ...DOCS, steps: 1 },
  ],
  json: [
    { ...DOCS, steps: 2 },
    { reason: 'MEMORY USAGE is our own memory', request: /^MEMORY USAGE/, steps: 7 },
    {
      reason: 'we also have JSON.MERGE',
      request: /^(ACL CAT|COMMAND LIST FILTERBY MODULE) json/,
      steps: 2,
    },
    { reason: 'the help is in our own words', request: /^JSON.DEBUG HELP/, steps: 1 },
    {
      reason:
        'valkey-json adds a member with / in its name as nested objects, and one with ~ not at all',
      request: /^JSON.GET d(oc)?$/,
      reply: /"":\{("slash"|""):1\}|"price":"\\u0001\\u001F"\}\r/,
      endsCase: true,
      steps: 3,
    },
    {
      reason: 'valkey-json cuts both strings of JSON.STRAPPEND at a zero byte',
      request: /^JSON.STRAPPEND .*\\u0000/,
      endsCase: true,
      steps: 1,
    },
    {
      reason: 'valkey-json counts a document twice that JSON.MSET has set',
      request: /^JSON.DEBUG MEMORY doc$/,
      reply: /^:48/,
      steps: 1,
    },
    {
      reason:
        'valkey-json counts a `..` again for each value, and so refuses two on a document of some size',
      request: /\.\..*\.\./,
      reply: /^-LIMIT Total number/,
      endsCase: true,
      steps: 1,
    },
    {
      reason:
        'valkey-json reports a mistake in a path only if a value gets that far, and never in JSON.DEL',
      request: /^JSON/,
      ours: /^-(SYNTAXERR (Invalid|Step|Expression)|LIMIT Total number)/,
      steps: 72,
    },
    {
      reason: 'in valkey-json, `!= null` selects nothing',
      request: /!= ?null/,
      steps: 1,
    },
    {
      reason: 'valkey-json rounds large integers to doubles',
      request: /^JSON.NUM(INCR|MULT)BY /,
      ours: /\d{16}/,
      steps: 6,
    },
    {
      reason: 'valkey-json does not count the negative start of JSON.ARRINDEX from the end',
      request: /^JSON.ARRINDEX .* -\d+$/,
      steps: 1,
    },
    {
      reason: 'in valkey-json, values of different types are not unequal, and `[::-1]` is empty',
      request: /!= ?(true|false)|::-1]/,
      steps: 11,
    },
    {
      reason: 'valkey-json empties the array for a negative end',
      request: /^JSON.ARRTRIM .* -\d+$/,
      steps: 3,
    },
    {
      reason: 'the document after one of these writes',
      request: /^JSON.GET \w+$/,
      after: /^JSON.(SET|DEL) .*(!=true|::-1])|^JSON.ARRTRIM .* -\d+$/,
      steps: 8,
    },
    {
      reason:
        'valkey-json passes over a triple of JSON.MSET that an earlier one has made impossible',
      request: /^JSON.MSET/,
      reply: /^\+OK/,
      ours: /^-ERROR Cannot insert/,
      endsCase: true,
      steps: 4,
    },
  ],
};

const sortedLines = (reply: string) => reply.split('\r\n').sort().join();

for (const module of ['bloom', 'json']) {
  const cases = casesOf(module);
  const exceptions = EXCEPTIONS[module] ?? [];

  for (const resp of [2, 3]) {
    t.test(`${module}: the replies in RESP${resp} are the recorded ones`, async (t) => {
      const client = new ExactClient(
        (await startWithModules(t, { config: { emulate: 'valkey@9.1' } })).server,
      );
      const excused = new Map(exceptions.map(({ reason }) => [reason, 0]));
      const differences: object[] = [];
      let agreeing = 0;
      client.ask('HELLO', String(resp));
      for (const { case: name, steps = [], unordered } of cases) {
        client.ask('FLUSHALL');
        client.ask('CONFIG', 'SET', 'bf.bloom-use-random-seed', 'no');
        for (const [i, [request, reply2, reply3]] of steps.entries()) {
          const recorded = (resp === 3 && reply3) || reply2;
          const got = client.ask(...request);
          if (got === recorded || (unordered && sortedLines(got) === sortedLines(recorded))) {
            agreeing++;
            continue;
          }
          const exception = exceptions.find(
            (one) =>
              one.request.test(request.join(' ')) &&
              (one.reply?.test(recorded) ?? true) &&
              (!one.after ||
                steps.slice(0, i).some(([words]) => one.after?.test(words.join(' ')))) &&
              (one.ours?.test(got) ?? true),
          );
          if (exception === undefined) differences.push({ name, request, recorded, got });
          else excused.set(exception.reason, (excused.get(exception.reason) ?? 0) + 1);
          if (exception?.endsCase) break;
        }
      }
      t.strictSame(differences.slice(0, 5), []);
      t.strictSame(
        [...excused],
        exceptions.map(({ reason, steps }) => [reason, steps]),
      );
      t.ok(agreeing > 6000, `${agreeing} steps agree`);
    });
  }

  t.test(`${module}: keyspace events and propagated requests are the recorded ones`, async (t) => {
    const config = { 'notify-keyspace-events': 'KEA' };
    const { server } = await startWithModules(t, { config });
    const [client, subscriber] = [new ExactClient(server), new ExactClient(server)];
    client.ask('CONFIG', 'SET', 'bf.bloom-use-random-seed', 'no');
    subscriber.ask('PSUBSCRIBE', '*');
    let propagated = '';
    server.engine.context.effects.addSink({
      destination: Destination.replicas,
      write(_database, bytes, start, end) {
        propagated += Buffer.from(bytes.subarray(start, end)).toString('latin1');
      },
    });
    const recorded = cases.filter(({ effects }) => effects !== undefined);
    t.ok(recorded.length > 0);
    for (const { effects = [] } of recorded) {
      client.ask('FLUSHALL');
      for (const [request, reply, events, requests] of effects) {
        propagated = '';
        t.strictSame(
          [client.ask(...request), subscriber.take(), propagated],
          [
            reply,
            events.map((event) => requestText(['pmessage', '*', ...event])).join(''),
            corrected(request, reply, requests).map(requestText).join(''),
          ],
          request[0],
        );
      }
    }
  });

  t.test(`${module}: a rewritten AOF has the recorded requests`, async (t) => {
    const { server } = await startWithModules(t);
    const { keyspace } = server.engine.context;
    const { state = [], rewritten = [] } = cases.find((one) => one.state !== undefined) ?? {};
    const client = new ExactClient(server);
    client.ask('CONFIG', 'SET', 'bf.bloom-use-random-seed', 'no');
    for (const request of state) client.ask(...request);
    const encoder = new AofEncoder(keyspace, new RdbWriter(null), false);
    for (const [, key = ''] of rewritten) {
      encoder.entry(0, keyspace.databases[0].entryOf(Buffer.from(key), 0, key.length));
    }
    t.ok(rewritten.length > 0);
    t.equal(
      Buffer.from(encoder.out.finish()).toString('latin1'),
      [['SELECT', '0'], ...rewritten].map(requestText).join(''),
    );
  });
}

/** What we propagate where valkey-bloom's requests could make a replica differ. */
function corrected(request: Words, reply: string, recorded: Words[]): Words[] {
  // valkey-bloom sends BF.LOAD as a BF.INSERT with the data as an item.
  if (request[0] === 'BF.LOAD' && recorded.length > 0) return [request];
  // valkey-bloom also sends the items that were refused, which a replica without a memory limit would add.
  if (!reply.includes('-ERR') || recorded[0] === undefined) return recorded;
  const accepted = reply.match(/^:/gm)?.length ?? 0;
  return [recorded[0].slice(0, recorded[0].indexOf('ITEMS') + 1 + accepted)];
}
