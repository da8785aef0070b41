/** A definition reads back as it was written, in each form and with any names. */

import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { parseCreate, WIDEST_LIMITS } from '../../modules/search/index/create.js';
import { schemaWords } from '../../modules/search/index/schema.js';
import { ProtobufMessage } from '../../modules/search/rdb/protobuf.js';
import { readSchema, schemaMessage } from '../../modules/search/rdb/schema-message.js';
import { parseStoredDefinition, REDIS_GRAMMAR } from '../../modules/search/redis/create.js';
import { unlessRefused } from '../../modules/search/syntax/arguments.js';
import { startCluster } from '../helpers/library.js';
import { runSize } from '../helpers/long-run.js';
import { folder } from '../helpers/replicas.js';
import { startWithSearch } from '../helpers/search.js';
import { definitionRequest, REDIS_TYPES, randomDefinition } from '../helpers/search-definitions.js';
import { seeded } from '../helpers/seeded.js';
import { slowTest } from '../helpers/slow.js';

slowTest('a schema reads back from its words and from its RDB message', async (t) => {
  const random = seeded(t);
  let accepted = 0;
  for (let i = 0; i < runSize(1000, 10_000, 100_000); i++) {
    const [types, grammar] = i % 2 === 0 ? [] : [REDIS_TYPES, REDIS_GRAMMAR];
    const given = ['i', ...randomDefinition(random, types)];
    const schema = unlessRefused(() => parseCreate(given, WIDEST_LIMITS, grammar));
    if (schema === null) continue;
    accepted++;
    assert.deepEqual(parseCreate(schemaWords(schema), WIDEST_LIMITS, grammar), schema);
    assert.deepEqual(parseStoredDefinition(schemaWords(schema)), schema);
    const saved = { schema, database: 1, aliases: given.slice(-2) };
    assert.deepEqual(readSchema(new ProtobufMessage(schemaMessage(saved))), saved);
  }
  t.ok(accepted > 400);
});

slowTest('all nodes of a cluster have the same definitions, also after a restart', async (t) => {
  const random = seeded(t);
  const { nodes } = await startCluster(t, { modules: ['search'] });
  const definitionsAt = ({ engine }) =>
    engine.modules.loaded
      .at(-1)
      .state.aux.rewrite()
      .map(({ words }) => words.map((word) => Buffer.from(word).toString('hex')).join())
      .sort();
  for (let i = 0; i < 30; i++) {
    const words = definitionRequest(random).map((word) => Buffer.from(word, 'latin1'));
    await nodes[0].call(...words).catch(() => {});
    assert.deepEqual(definitionsAt(nodes[1]), definitionsAt(nodes[0]));
  }
  await nodes[0].call(...'FT.CREATE shop SCHEMA weight NUMERIC title TEXT'.split(' '));
  await nodes[1].restart();
  t.strictSame(definitionsAt(nodes[1]), definitionsAt(nodes[0]));
});

t.test("the options of Search 1.3 have valkey-search's field numbers", async (t) => {
  const words =
    'i SCORE 0.5 SCORE_FIELD s FILTER @n SCHEMA v VECTOR FLAT 6 TYPE BFLOAT16 DIM 2 DISTANCE_METRIC L2';
  const text = schemaMessage({
    schema: parseStoredDefinition(words.split(' ')),
    database: 0,
    aliases: [],
  });
  for (const field of ['\x2d\0\0\0\x3f', '\x72\x01s', '\x7a\x02@n']) t.ok(text.includes(field));
  t.equal(new ProtobufMessage(text).message(6).message(3).message(1).integer(4), 3);
  t.throws(() => readSchema(new ProtobufMessage(`${text}\x20\x02`)), /language other than English/);
});

const FIXTURES = new URL('../../../tests/fixtures/releases/642347eb/search', import.meta.url);

for (const [form, config] of Object.entries({
  rdb: {},
  aof: { appendonly: 'yes' },
})) {
  t.test(`fields named as keywords open from the files of 642347eb: ${form}`, async (t) => {
    const dir = folder(t);
    cpSync(join(fileURLToPath(FIXTURES), form), dir, { recursive: true });
    const { call } = await startWithSearch(t, {
      config: { ...config, dir },
      replays: false,
    });

    const fieldsOf = async (name) =>
      (await call('FT.INFO', name))[5].map((field) => `${field[1]} ${field[7]}`).join();
    t.equal(await fieldsOf('alias'), 'title TEXT,weight NUMERIC');
    t.equal(await fieldsOf('tags'), 'kind TAG,separator TAG,sortable TEXT,nostem NUMERIC');
    const found = await call('FT.SEARCH', 'shop', 'coat @weight:[2 2]', 'NOCONTENT');
    t.strictSame(found, [1, 'item']);
  });
}
