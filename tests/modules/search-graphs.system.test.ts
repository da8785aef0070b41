/** HNSW graphs in snapshots: whole, stale and damaged ones. search-rebuild has each way to load one. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import { OutOfMemoryError } from '../../datatypes/store/page-reserve.js';
import { finish } from '../../modules/search/store/work-budget.js';
import { fingerprintOf } from '../../modules/search/vector/saved-graph.js';
import { Crc64 } from '../../persistence/rdb/crc64.js';
import { Opcode } from '../../persistence/rdb/opcodes.js';
import { RdbReader } from '../../persistence/rdb/reader.js';
import { RdbWriter } from '../../persistence/rdb/writer.js';
import { ModuleFormats } from '../../persistence/values/module.js';
import { damaged } from '../helpers/damage.js';
import { startCluster } from '../helpers/library.js';
import { runSize } from '../helpers/long-run.js';
import { temporaryFolder } from '../helpers/program.js';
import { beginSnapshot, loadBytes, MemorySink, savedBytes } from '../helpers/rdb.js';
import { findReference, needReference } from '../helpers/reference.js';
import { floats, startWithSearch, wordsOf } from '../helpers/search.js';
import { oneOf, seeded } from '../helpers/seeded.js';
import { untilReply } from '../helpers/until.js';
import { checkedSlices, ownRecall } from '../helpers/vector-graph.js';

const FIELD_NAME = Buffer.from('valkey-ts-hint:Vk-Search');
const OF_FIELD = 'saved graph of field "v" of index "graph" in database 0';

const draw = (random, dimensions = 2) =>
  floats(...Array.from({ length: dimensions }, () => random.unit()));

/** `exact` has the same vectors as `graph`. */
async function createIndexes(server, { dimensions = 2, m = 4, metric = 'L2', on = 'SCHEMA v' }) {
  const options = `TYPE FLOAT32 DIM ${dimensions} DISTANCE_METRIC ${metric}`;
  for (const line of [
    `FT.CREATE graph ${on} VECTOR HNSW 10 ${options} M ${m} EF_CONSTRUCTION 40`,
    `FT.CREATE exact ${on} VECTOR FLAT 6 ${options}`,
  ])
    await server.call(...wordsOf(line));
}

async function start(t, options = {}) {
  const started = await startWithSearch(t, { replays: false, ...options });
  const { engine } = started.server;
  const { registry } = engine.modules.loaded.find((one) => one.state?.registry).state;
  const lines: string[] = [];
  for (const level of ['notice', 'warning'])
    t.capture(engine.context.log, level, (line) => {
      if (/graph/.test(line)) lines.push(line.replace('<search> ', ''));
    });
  const index = () => registry.find(engine.context.keyspace.databases[0], 'graph');
  const beginLoad = (file) => {
    loadBytes(engine, file, 5000, { empties: true, replaces: false, dropsExpired: true });
    engine.loading.end();
  };
  return {
    ...started,
    engine,
    index,
    beginLoad,
    vectors: () => index().field('v').vectors.index,
    /** Returns what is logged about graphs. */
    load(file = savedBytes(engine)) {
      lines.length = 0;
      beginLoad(file);
      finish(index().catchUp());
      return lines;
    },
  };
}

async function startFilled(t, count, shape = {}, options = {}) {
  const [server, random] = [await start(t, options), seeded(t)];
  await createIndexes(server, shape);
  for (let n = 0; n < count; n++) await server.call('HSET', n, 'v', draw(random, shape.dimensions));
  return { ...server, random };
}

/** The lists of each linked vector, with vectors in place of node numbers. It checks all links. */
function linksOf({ graph: { entry, links, nodes, rows } }) {
  const nameOf = (node) => rows.vector(nodes.rows[node]).join();
  const all = new Map([['entry', entry < 0 ? [] : [[nameOf(entry)]]]]);
  const list = new Int32Array(links.limit(0));
  for (const node of nodes.ofRow.subarray(0, nodes.linked)) {
    const layers = Array.from({ length: links.levelOf(node) + 1 }, (_, layer) => {
      const others = [...list.subarray(0, links.read(node, layer, list))];
      assert.equal(new Set([node, ...others]).size, others.length + 1, 'no link is repeated');
      assert.ok(others.length <= links.limit(layer));
      return others.map(nameOf);
    });
    if (layers.length > 0) all.set(nameOf(node), [...(all.get(nameOf(node)) ?? []), layers].sort());
    else assert.equal(nameOf(links.nextCopy(node)), nameOf(node), 'a copy equals its original');
  }
  return all;
}

const nearest = (server, index, vector, k, width) =>
  server.call(
    ...wordsOf(`FT.SEARCH ${index} '*=>[KNN ${k} @v $q EF_RUNTIME ${width}]' RETURN 1 __v_score`),
    ...['DIALECT', 2, 'PARAMS', 2, 'q', vector],
  );

async function recallOf(server, queries, width = 5): Promise<number> {
  let found = 0;
  for (const query of queries) {
    const keysIn = async (index) =>
      (await nearest(server, index, query, 5, width)).filter((one) => typeof one === 'string');
    const exact = await keysIn('exact');
    found += (await keysIn('graph')).filter((key) => exact.includes(key)).length;
  }
  return found / (5 * queries.length);
}

/** Divides a file into what precedes the pieces of its graphs, and those. */
function split(file: Buffer) {
  const first = file.indexOf(FIELD_NAME) - 2;
  const reader = new RdbReader().point(file, first, file.length);
  const pieces: Buffer[] = [];
  while (reader.byte() === Opcode.aux && reader.string()) pieces.push(Buffer.from(reader.string()));
  assert.equal(file.length - reader.at, 8, 'only the checksum follows');
  return { head: file.subarray(0, first), pieces };
}

function fileWith(head: Uint8Array, pieces: readonly Uint8Array[]): Buffer {
  const out = new RdbWriter(null);
  out.raw(head);
  for (const piece of pieces) {
    out.byte(Opcode.aux);
    out.string(FIELD_NAME);
    out.string(piece);
  }
  out.byte(Opcode.end);
  return sealed(out.finish());
}

function sealed(bytes: Uint8Array): Buffer {
  const whole = Buffer.concat([bytes, Buffer.alloc(8)]);
  new Crc64().update(bytes).writeTo(whole, bytes.length);
  return whole;
}

for (const metric of ['L2', 'IP', 'COSINE']) {
  t.test(`a load gives the same ${metric} graph, with its copies, under any keys`, async (t) => {
    const server = await startFilled(t, 300, { metric, dimensions: 3 });
    for (let n = 0; n < 40; n++) await server.call('COPY', n % 20, `copy${n}`);
    const before = linksOf(server.vectors());
    const { pieces } = split(savedBytes(server.engine));
    await server.call('RENAME', 100, 'renamed');
    t.strictSame(server.load(fileWith(split(savedBytes(server.engine)).head, pieces)), [
      `Restored 340 of 340 vectors from the ${OF_FIELD}`,
    ]);
    t.strictSame(linksOf(server.vectors()), before);
    t.equal(server.index().isBuilding, false);
    server.engine.context.keyspace.lazyFree.drain();
    t.equal(server.engine.context.arena.transientBytes, 0);
  });
}

t.test('the fingerprint is that of the first version of the format', async (t) => {
  t.equal(
    Buffer.from(fingerprintOf(Float32Array.of(1, -2.5, 0)), 'latin1').toString('hex'),
    '678fe583ee1d616e',
  );
});

t.test('each field of each database has its own graph, also with lists of vectors', async (t) => {
  const [server, random] = [await start(t, { emulate: 'redis' }), seeded(t)];
  const field = (name) =>
    `$.${name}[*] AS ${name} VECTOR HNSW 6 TYPE FLOAT16 DIM 1 DISTANCE_METRIC L2`;
  for (const database of [3, 0]) {
    await server.call('SELECT', database);
    await server.call(...wordsOf(`FT.CREATE graph ON JSON SCHEMA ${field('v')} ${field('w')}`));
    for (let n = 0; n < 20; n++) {
      const document = { v: [[random.unit()], [random.unit()]], w: [[database]] };
      await server.call('JSON.SET', n, '$', JSON.stringify(document));
    }
  }
  const lines = server.load();
  await server.clock.advance(100);
  t.strictSame(
    lines
      .map((line) => /^Restored (\d+) of \1 .* "(.)" .* (\d)$/.exec(line).slice(1).join())
      .sort(),
    ['20,w,0', '20,w,3', '40,v,0', '40,v,3'],
  );
});

t.test('a missing, damaged, unknown or foreign graph is built anew', async (t) => {
  const server = await startFilled(t, 200);
  const { head, pieces } = split(savedBytes(server.engine));
  const other = await startFilled(t, 200, { m: 5 });
  const changed = (at, byte) => [Buffer.from(pieces[0]).fill(byte, at, at + 1)];
  for (const [given, reason] of [
    [[]],
    [split(savedBytes(other.engine)).pieces],
    [changed(0, 3), 'its version 3 is unknown'],
    [changed(100, ~pieces[0][100]), 'its checksum is wrong'],
    [[Buffer.alloc(0), Buffer.alloc(3)], 'it has an invalid number'],
  ]) {
    t.strictSame(server.load(fileWith(head, given)), [
      ...(reason ? [`Skipping a part of a saved vector graph: ${reason}`] : []),
      `Linking 200 vectors, because there is no ${OF_FIELD}`,
    ]);
    finish(server.index().complete());
    t.equal(await recallOf(server, [draw(server.random)], 16), 1);
  }
});

t.test(
  'an index that is created again with a higher EF_CONSTRUCTION gets a new graph',
  async (t) => {
    const server = await startFilled(t, 200);
    const { pieces } = split(savedBytes(server.engine));
    await server.call('FT.DROPINDEX', 'graph');
    const options = 'TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 M 4 EF_CONSTRUCTION 200';
    await server.call(...wordsOf(`FT.CREATE graph SCHEMA v VECTOR HNSW 10 ${options}`));
    finish(server.index().complete());
    t.strictSame(server.load(fileWith(split(savedBytes(server.engine)).head, pieces)), [
      `Linking 200 vectors, because there is no ${OF_FIELD}`,
    ]);
  },
);

t.test('a graph is written in small pieces, and one damaged piece costs only a part', async (t) => {
  const server = await startFilled(t, 5000, { m: 16 });
  const { head, pieces } = split(savedBytes(server.engine));
  t.ok(pieces.length > 3 && pieces.every(({ length }) => length < 33 * 1024));
  pieces.at(-1).fill(0, 50, 60);
  const [, restored] = /^Restored (\d+) of 5000/.exec(server.load(fileWith(head, pieces))[1]);
  t.ok(restored > 1000 && restored < 5000, restored);
});

t.test('fuzzing: no graph fails a load, has an invalid link or changes a distance', async (t) => {
  const server = await startFilled(t, 80, { m: 2 });
  const { random } = server;
  const { head, pieces } = split(savedBytes(server.engine));
  let partlyRestored = 0;
  for (let round = 0; round < runSize(200, 2000, 4000); round++) {
    const piece = sealed(damaged(random, pieces[0].subarray(0, -8)));
    server.load(fileWith(head, oneOf(random, [[piece], [piece], [piece, pieces[0]]])));
    const vectors = server.vectors();
    if (vectors.unlinked % 80 > 0) partlyRestored++;
    linksOf(vectors);
    await server.call('DEL', random.int(80));
    finish(server.index().complete());
    assert.equal(linksOf(vectors).size, 80, 'each vector has links');
    const query = draw(random);
    const [count, key, fields] = await nearest(server, 'graph', query, 1, 1);
    const exact = await server.call(
      ...wordsOf(`FT.SEARCH exact '*=>[KNN 1 @v $q]' INKEYS 1 ${key} RETURN 1 __v_score`),
      ...['PARAMS', 2, 'q', query],
    );
    assert.deepEqual([count, key, fields], exact);
  }
  t.ok(partlyRestored > 10);
});

t.test('vectors change, expire and move during the save and during the restoration', async (t) => {
  const [server, random] = [await start(t), seeded(t)];
  // Large vectors make short steps. Only two of their numbers vary, so that a search is nearly exact.
  const dimensions = 512;
  const padded = () => Buffer.concat([draw(random)], 4 * dimensions);
  const change = async () => {
    const [key, other] = [random.int(300), random.int(300)];
    const requests = [
      ['HSET', key, 'v', padded()],
      ['DEL', key],
      ['PEXPIRE', key, 1],
      ['COPY', key, `${other}x`, 'REPLACE'],
      ['EVAL', "server.pcall('RENAME', KEYS[1], KEYS[2])", 2, key, other],
    ];
    await server.call(...oneOf(random, requests));
  };
  await createIndexes(server, { dimensions, m: 8 });
  for (let round = 0; round < runSize(4, 40); round++) {
    await server.call('EVAL', "for n = 0, 299 do server.call('DEL', n .. 'x') end", 0);
    for (let n = 0; n < 300; n++) await server.call('HSET', n, 'v', padded());
    const sink = new MemorySink();
    const snapshot = beginSnapshot(server.engine, sink);
    let lateSteps = 0;
    while (!snapshot.step(() => true)) {
      if (snapshot.percent === 100) lateSteps++;
      await change();
    }
    assert.ok(lateSteps > 5, 'the graph takes several steps');
    await server.clock.advance(2);
    server.beginLoad(sink.bytes);
    for (let step = 0; !server.index().isReady; step++) {
      server.index().backfillStep();
      if (step % 20 === 0 || server.index().unscannedKeys === 0) await change();
    }
    assert.ok(server.vectors().unlinked < server.vectors().size, 'a part is restored');
    finish(server.index().complete());
    const { rows, size } = server.vectors();
    assert.equal(size, await server.call('DBSIZE'));
    let missed = 0;
    for (let row = 0; row < size; row++) {
      const [, , [, distance]] = await nearest(server, 'graph', floats(...rows.vector(row)), 1, 7);
      if (distance !== '0') missed++;
    }
    assert.ok(missed <= size / 100, `the graph misses ${missed} of its own vectors`);
  }
});

t.test('a node that is inserted while the graph is written is left out', async (t) => {
  const server = await startFilled(t, 100, { dimensions: 2048 });
  const { hints } = [...server.engine.context.keyspace.singleton(ModuleFormats).auxiliaries][0];
  const steps = hints.write();
  t.equal(steps.next().value, null);
  await server.call('HSET', 'late', 'v', draw(server.random, 2048));
  const pieces = [...steps].filter(Boolean);
  server.load(fileWith(split(savedBytes(server.engine)).head, pieces));
  const { graph, nodes } = server.vectors();
  t.ok(graph.nodes.linked > 90);
  t.equal(nodes.isLinked(nodes.find(server.index().documents.find('late'))), false);
});

t.test('an index can be dropped while its graph is written or restored', async (t) => {
  const server = await startFilled(t, 100, { dimensions: 2048 });
  const file = savedBytes(server.engine);
  const sink = new MemorySink();
  const snapshot = beginSnapshot(server.engine, sink);
  while (snapshot.percent < 100) snapshot.step(() => true);
  for (let step = 0; step < 4; step++) snapshot.step(() => true);
  await server.call('FLUSHALL');
  server.engine.context.keyspace.lazyFree.drain();
  snapshot.finish();
  t.strictSame(server.load(sink.bytes), [`Linking 100 vectors, because there is no ${OF_FIELD}`]);

  for (const steps of [0, 50, 105]) {
    server.beginLoad(file);
    for (let step = 0; step < steps; step++) server.index().backfillStep();
    t.equal(server.vectors().isRestoring, true);
    t.equal(savedBytes(server.engine).includes(FIELD_NAME), false, 'its links are not valid yet');
  }
  t.throws(() => loadBytes(server.engine, file.subarray(0, -4), 5000, { replaces: true }), /EOF/);
});

t.test('a load succeeds if there is no memory for the graph', async (t) => {
  const server = await startFilled(t, 30);
  const file = savedBytes(server.engine);
  const { arena, keyspace } = server.engine.context;
  const { hints } = [...keyspace.singleton(ModuleFormats).auxiliaries][0];
  const [{ allocate }, { read }] = [arena, hints];
  for (let allowed = 0; allowed < 40; allowed++) {
    hints.read = (piece) => {
      let left = allowed;
      arena.allocate = (bytes) => {
        if (left-- <= 0) throw new OutOfMemoryError('no memory');
        return allocate.call(arena, bytes);
      };
      read.call(hints, piece);
      delete arena.allocate;
    };
    assert.match(server.load(file)[0], /^Skipping a part .* no memory/);
    finish(server.index().complete());
    assert.equal(linksOf(server.vectors()).size, 31);
  }
});

t.test('restoring a graph evicts no keys from a full cache', async (t) => {
  const server = await startFilled(t, 2000, { m: 16 });
  await server.call('FT.DROPINDEX', 'exact');
  const { arena, keyspace } = server.engine.context;
  const counted = () => arena.usedBytes + arena.bufferBytes - arena.transientBytes;
  const file = savedBytes(server.engine);
  server.beginLoad(file);
  keyspace.lazyFree.drain();
  let peak = 0;
  for (const _ of server.index().catchUp()) peak = Math.max(peak, counted());
  keyspace.lazyFree.drain();
  t.ok(peak < 1.02 * counted(), `${peak}, then ${counted()}`);
});

t.test('a graph that has lost its oldest nodes has the recall of a new one', async (t) => {
  const [server, random] = [await start(t), seeded(t)];
  const count = runSize(2000, 2000, 20_000);
  const centres = Array.from({ length: 40 }, () => Array.from({ length: 8 }, () => random.unit()));
  const near = (n) => floats(...centres[n % 40].map((x) => 20 * x + random.unit()));
  const queries = Array.from({ length: 200 }, (_, n) => near(n));
  await createIndexes(server, { dimensions: 8 });
  for (let n = 0; n < count; n++) await server.call('HSET', n, 'v', near(n));
  const { pieces } = split(savedBytes(server.engine));
  for (const share of [0.05, 0.3, 0.8]) {
    await server.call('EVAL', `for n = 0, ${share * count} do server.call('DEL', n) end`, 0);
    const { head } = split(savedBytes(server.engine));
    const [recalls, outcomes] = [[], []];
    for (const given of [pieces, []]) {
      outcomes.push(...server.load(fileWith(head, given)));
      finish(server.index().complete());
      recalls.push(await recallOf(server, queries));
    }
    const isRebuilt = outcomes[0].startsWith('Restored 0 of');
    t.equal(isRebuilt, share > 1 / 3, outcomes[0]);
    // Two new graphs of so few vectors differ by chance: of 100 with the same vectors, the worst was 0.08 below the median.
    t.ok(recalls[0] > recalls[1] - (isRebuilt ? 0.1 : 0.03), `without ${share}: ${recalls}`);
  }
});

/** Fills an index with tight clusters, and saves its graph. Key `n` is in cluster `n % 10`. */
async function startClustered(t, shape) {
  const [server, random] = [await start(t), seeded(t)];
  const count = runSize(1200, 1200, 4000);
  const centres = Array.from({ length: 10 }, () => Array.from({ length: 8 }, () => random.unit()));
  const near = (n) => floats(...centres[n % 10].map((x) => 20 * x - 10 + random.unit()));
  await createIndexes(server, { dimensions: 8, ...shape });
  await server.call('FT.DROPINDEX', 'exact');
  for (let n = 0; n < count; n++) await server.call('HSET', n, 'v', near(n));
  const file = savedBytes(server.engine);
  /** Loads the present keys with the saved graph. */
  const beginStaleLoad = () =>
    server.beginLoad(fileWith(split(savedBytes(server.engine)).head, split(file).pieces));
  return { ...server, beginStaleLoad, count, file, near, random };
}

for (const shape of [{ m: 16 }, { m: 4, metric: 'COSINE' }, { m: 8, metric: 'IP' }]) {
  t.test(`no slice of a restoration hides a vector: ${JSON.stringify(shape)}`, async (t) => {
    const server = await startClustered(t, shape);
    const { count, random } = server;
    const deletions = {
      'by age': (n, share) => n < share * count,
      'by cluster': (n, share) => n % 10 < 10 * share,
      'at random': (_n, share) => random.unit() < share,
    };
    for (const [name, isDeleted] of Object.entries(deletions)) {
      for (const share of runSize([0.1, 0.3], [0.01, 0.1, 0.2, 0.3, 0.45])) {
        server.load(server.file);
        const keys = Array.from({ length: count }, (_, n) => n);
        await server.call('DEL', ...keys.filter((n) => isDeleted(n, share)));
        finish(server.index().complete());
        const before = ownRecall(server.index());
        server.beginStaleLoad();
        // A graph that has lost over a third of its nodes is not restored, but built by insertion.
        for (const _ of checkedSlices(server.index(), share > 1 / 3 ? count : 0));
        const after = ownRecall(server.index());
        // In any new graph, a narrow search may miss one of the ten clusters.
        const mayLose = share > 1 / 3 ? 0.13 : 0.03;
        t.ok(after >= before - mayLose, `${share} ${name}: ${before}, then ${after}`);
      }
    }
  });
}

t.test('no vector is hidden by changes before and during a repair, or by a save', async (t) => {
  const server = await startClustered(t, { m: 16 });
  const { count, near, random } = server;
  for (let n = 0; n < 0.1 * count; n++) {
    await server.call('PEXPIRE', n, 1);
    await server.call('HSET', n + 0.1 * count, 'v', near(n));
    await server.call('HSET', n + count, 'v', near(n));
  }
  await server.clock.advance(2);
  server.beginStaleLoad();
  let [slice, file, unlinked] = [0, null, 0];
  for (const usesGraph of checkedSlices(server.index(), count / 100)) {
    if (server.index().isReady) file ??= savedBytes(server.engine);
    if (usesGraph) unlinked ||= server.vectors().unlinked;
    if (++slice % 40 > 0) continue;
    const key = random.int(count);
    await server.call(...(random.int(2) ? ['DEL', key] : ['HSET', key, 'v', near(key)]));
  }
  t.ok(ownRecall(server.index()) > 0.97);
  t.ok(unlinked > 0.1 * count, 'the repair does not wait for the new vectors');
  t.equal(file.includes(FIELD_NAME), false, 'a graph with gaps would look whole in the file');
});

t.test('a graph is repaired if it loses vectors while its links are translated', async (t) => {
  const server = await startClustered(t, { m: 16 });
  server.beginLoad(server.file);
  while (server.vectors().graph.nodes.linked === 0) server.index().backfillStep();
  await server.call('DEL', ...Array.from({ length: 0.3 * server.count }, (_, n) => n));
  for (const _ of checkedSlices(server.index(), server.count / 100));
  t.ok(ownRecall(server.index()) > 0.97);

  server.beginLoad(server.file);
  const { nodes } = server.vectors();
  while (nodes.linked < server.count - 70) server.index().backfillStep();
  await server.call('DEL', server.index().documents.keyOf(nodes.documents[server.count - 1]));
  finish(server.index().catchUp());
  t.equal(server.vectors().isSound, false, 'also if the links to the vector are translated');
});

t.test('slots that move during and after a save leave a stale graph', async (t) => {
  const [random, dir] = [seeded(t), temporaryFolder(t)];
  const config = { appendonly: 'yes', 'auto-aof-rewrite-percentage': 0, dir };
  const cluster = await startCluster(t, { modules: ['search'], shards: 2, config });
  const [source, target] = cluster.nodes;
  await createIndexes(source, { m: 8 });
  // The source has the tags `b` and `c`.
  const tagOf = (n) => ['b', 'c'][n % 40] ?? n;
  const move = async (tag) => {
    const slot = await source.call('CLUSTER', 'KEYSLOT', tag);
    await cluster.moveSlots([[slot, slot]], target);
  };
  for (let n = 0; n < 800; n++) await cluster.call('HSET', `{${tagOf(n)}}${n}`, 'v', draw(random));
  for (const node of cluster.nodes) {
    await node.call('CONFIG', 'SET', 'rdb-key-save-delay', 1e7);
    await node.call('BGREWRITEAOF');
  }
  await move('b');
  for (const node of cluster.nodes) {
    t.match(await node.call('INFO', 'persistence'), 'aof_rewrite_in_progress:1');
    await node.call('CONFIG', 'SET', 'rdb-key-save-delay', 0);
  }
  await cluster.clock.advance(100);
  for (const node of cluster.nodes)
    await untilReply(() => node.call('INFO', 'persistence'), /aof_rewrite_in_progress:0/);
  await move('c');
  for (const node of cluster.nodes) await node.restart();
  await cluster.settled();
  for (const node of cluster.nodes) {
    const { registry } = node.engine.modules.loaded[0].state;
    const index = registry.all.find(({ schema }) => schema.name === 'graph');
    finish(index.complete());
    const { graph, size } = index.field('v').vectors.index;
    t.equal(size, await node.call('DBSIZE'));
    t.ok(graph.insertions < size / 2, `${graph.insertions} of ${size} are inserted again`);
  }
  const queries = Array.from({ length: 50 }, () => draw(random));
  t.equal(await recallOf(source, queries, 16), 1);
});

t.test('Valkey skips the pieces', async (t) => {
  const real = await needReference(t);
  if (real === null) return;
  const server = await startFilled(t, 200);
  const file = savedBytes(server.engine);
  const path = join(real.directory, 'dump.rdb');
  writeFileSync(path, file);
  const check = join(dirname(findReference().server), 'valkey-check-rdb');
  t.match(execFileSync(check, [path], { encoding: 'latin1' }), /RDB looks OK.*200 keys read/s);

  // Without its search module, Valkey rejects the definitions.
  await server.call('FT.DROPINDEX', 'graph');
  await server.call('FT.DROPINDEX', 'exact');
  writeFileSync(path, fileWith(savedBytes(server.engine).subarray(0, -9), split(file).pieces));
  t.equal(`${await real.wire.send(['DEBUG', 'RELOAD', 'NOSAVE'])}`, '+OK\r\n');
  t.matchStrict(
    `${await real.wire.send(['DEBUG', 'DIGEST'])}`,
    await server.call('DEBUG', 'DIGEST'),
  );
});
