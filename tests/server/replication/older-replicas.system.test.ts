/** Valkey 9.1 stays a replica, a target and a reader of our files for as long as the data has no path hash. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { createServer } from '../../../in-process/index.js';
import { finishDump } from '../../../persistence/rdb/dump-payload.js';
import { RdbWriter } from '../../../persistence/rdb/writer.js';
import { encodeRequest } from '../../../protocol/request-writer.js';
import { closing } from '../../helpers/closing.js';
import { peek } from '../../helpers/contents.js';
import { startLoneNode } from '../../helpers/lone-node.js';
import { freePort } from '../../helpers/ports.js';
import { fileOf } from '../../helpers/rdb.js';
import {
  findReference,
  isReferenceCurrent,
  needRedis,
  startReference,
} from '../../helpers/reference.js';
import { folder, recordLog } from '../../helpers/replicas.js';
import { until, untilReply } from '../../helpers/until.js';
import { connect } from '../../helpers/wire.js';

const options = {
  skip: findReference() && !isReferenceCurrent() ? false : 'needs Valkey 9.1: set VALKEY_REFERENCE',
};
const PHSET = 'PHSET tree p FIELDS 1 f v';

// Replicas reconnect once a second, so most of the time is spent waiting.
t.jobs = 8;

const asking = (wire) => async (line: string) => `${await wire.send(line.split(' '))}`;

async function startOurs(t: Test, settings = {}, modules = []) {
  const dir = folder(t);
  const config = {
    save: '',
    dir,
    'enable-debug-command': 'yes',
    'repl-diskless-sync-delay': 0,
    ...settings,
  };
  const server = closing(t, await createServer({ config, modules }));
  const wire = closing(t, await connect(server.port));
  return { server, dir, port: server.port, ask: asking(wire), log: recordLog({ server }) };
}

/** A replica ends at the first command that it cannot run. */
async function startValkey(t: Test, ...args: string[]) {
  const { port, process, wire } = await startReference(t, [
    '--propagation-error-behavior',
    'panic',
    ...args,
  ]);
  let log = '';
  process.stdout.on('data', (text) => {
    log += text;
  });
  return { port, ask: asking(wire), log: () => log };
}

async function follow(replica, primary) {
  await replica.ask(`REPLICAOF 127.0.0.1 ${primary.port}`);
  await agree(replica, primary);
}

async function agree(replica, primary) {
  await untilReply(() => replica.ask('INFO replication'), /link_status:up/);
  await until(
    async () => (await replica.ask('DEBUG DIGEST')) === (await primary.ask('DEBUG DIGEST')),
  );
}

const refused = (replica) => until(() => replica.log().includes('need a replica of Valkey 9.2'));

/** The same payload as Valkey 9.2 writes it. */
function as81(payload: string): Uint8Array {
  const out = new RdbWriter(null);
  out.raw(Buffer.from(payload.slice(0, -10), 'latin1'));
  return finishDump(out, undefined, 81);
}

t.test('Valkey 9.1 follows the newer commands, and loads them from our AOF', options, async (t) => {
  const [ours, old] = [
    await startOurs(t, { appendonly: 'yes', appendfsync: 'always' }),
    await startValkey(t),
  ];
  await follow(old, ours);
  const { server } = ours;
  await server.call(
    'FUNCTION',
    'LOAD',
    "#!lua name=l\nserver.register_function('f', function() return 7 end)",
  );
  const functions = as81(peek(server.engine, 0, 'FUNCTION', 'DUMP'));
  const lines = [
    'FUNCTION FLUSH',
    'SET a 1 IFNE 0',
    'SET b 1 IFNE 0 PXAT 99999999999999 GET',
    'INCREX n BYFLOAT 1.5 EX 999',
    'DELEX b IFNE 2',
    'MOVE a 1',
    'SET a 2',
    'MOVE a 1 REPLACE',
    'XADD s 1 f v',
    'XADD s 2 f v',
    'XGROUP CREATE s g 0',
    'XREADGROUP GROUP g c STREAMS s >',
    'XACKDEL s g IDS 1 1',
    'XDELEX s DELREF IDS 1 2',
    'MULTI',
    'SET c 1',
    'SET d 1',
    'EXEC NX c',
  ];
  for (const line of lines) t.notMatch(await ours.ask(line), /^-/, line);
  await server.call('FUNCTION', 'RESTORE', functions);
  await server.call('RESTORE', 'copy', 0, as81(peek(server.engine, 0, 'DUMP', 'c')));
  await server.call(
    'RESTORE',
    'copy',
    999_999,
    as81(peek(server.engine, 0, 'DUMP', 'n')),
    'REPLACE',
  );
  await agree(old, ours);
  t.match(await ours.ask('INFO stats'), 'sync_full:1\r\nsync_partial_ok:0\r');
  const restarted = await startValkey(t, '--dir', ours.dir, '--appendonly', 'yes');
  for (const one of [old, restarted]) {
    t.equal(await one.ask('DEBUG DIGEST'), await ours.ask('DEBUG DIGEST'));
    t.equal(await one.ask('FUNCTION LIST'), await ours.ask('FUNCTION LIST'));
    t.match(await one.ask('XPENDING s g'), /^\*4\r\n:0/);
  }
});

for (const [way, settings] of [
  ['diskless', {}],
  ['from disk', { 'repl-diskless-sync': 'no' }],
  ['over two channels', { 'dual-channel-replication-enabled': 'yes' }],
] as const) {
  t.test(`a path hash ends the link of Valkey 9.1 until it is gone, ${way}`, options, async (t) => {
    const args = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, value]);
    const [ours, old, current] = [
      await startOurs(t, settings),
      await startValkey(t, ...args),
      await startOurs(t, settings),
    ];
    await ours.ask('SET before 1');
    await follow(old, ours);
    for (const line of ['MULTI', 'SET with 1', PHSET, 'EXEC', 'SET after 1']) await ours.ask(line);
    await refused(old);
    t.equal(await old.ask('KEYS *'), '*1\r\n$6\r\nbefore\r\n');
    t.match(
      ours.log(),
      /Disconnecting replica .* needs Valkey 9.2.*Can't store keys of type pathhash/s,
    );
    await follow(current, ours);
    await ours.ask('DEL tree');
    await agree(old, ours);
    t.match(
      ours.log(),
      /Partial resynchronization not accepted: replica .* lacks commands that need Valkey 9.2/,
    );
  });
}

t.test('a replica does not pass a path hash on, nor after it is promoted', options, async (t) => {
  const [top, middle, chained, sibling] = [
    await startOurs(t),
    await startOurs(t),
    await startValkey(t),
    await startValkey(t),
  ];
  await top.ask('SET before 1');
  await Promise.all([follow(middle, top), follow(sibling, top)]);
  await follow(chained, middle);
  await top.ask(PHSET);
  await Promise.all([refused(chained), refused(sibling), agree(middle, top)]);
  await middle.ask('REPLICAOF NO ONE');
  await middle.ask('RENAME tree other');
  await middle.ask('SET other string');
  await Promise.all([follow(sibling, middle), agree(chained, middle)]);
  t.match(await middle.ask('INFO stats'), 'sync_partial_ok:0\r');
});

t.test(
  'options that a primary of Valkey 9.2 sends cost a chained 9.1 a full sync',
  options,
  async (t) => {
    let [heard, link] = ['', null];
    const rdb = fileOf('VALKEY081', []);
    const primary = net.createServer((socket) => {
      link = socket.on('error', () => {});
      socket.on('data', (bytes) => {
        heard += bytes;
        for (const [, name] of `${bytes}`.matchAll(
          /\n(PING|REPLCONF(?!\r\n\$3\r\nACK)|PSYNC)\r/g,
        )) {
          if (name !== 'PSYNC') socket.write('+OK\r\n');
          else
            socket.write(
              Buffer.concat([
                Buffer.from(`+FULLRESYNC ${'a'.repeat(40)} 0\r\n$${rdb.length}\r\n`),
                rdb,
              ]),
            );
        }
      });
    });
    await once(primary.listen(0, '127.0.0.1'), 'listening');
    t.teardown(() => void primary.close());
    const [ours, old] = [await startOurs(t), await startValkey(t)];
    await ours.ask(`REPLICAOF 127.0.0.1 ${primary.address().port}`);
    await untilReply(() => ours.ask('INFO replication'), /link_status:up/);
    t.match(heard, 'version\r\n$5\r\n9.2.2');
    await follow(old, ours);
    const requests = [
      ['SET', 'k', 'v', 'IFNE', 'x'],
      ['MOVE', 'k', '1', 'REPLACE'],
      ['RESTORE', 'r', '0', as81('\0\x01v0123456789')],
    ];
    for (const [i, request] of requests.entries()) {
      link.write(encodeRequest(request));
      await untilReply(() => ours.ask('INFO stats'), new RegExp(`sync_full:${i + 2}\r`));
      await agree(old, ours);
    }
    t.equal(await old.ask('GET r'), '$1\r\nv\r\n');
  },
);

t.test(
  'files and payloads have version 81 only while they hold a path hash',
  options,
  async (t) => {
    const [ours, old] = [await startOurs(t), await startValkey(t)];
    const saved = async () => {
      await ours.ask('SAVE');
      return readFileSync(join(ours.dir, 'dump.rdb'), 'latin1').slice(0, 9);
    };
    const steps = [
      ['SET k v', 80],
      [PHSET, 81],
      ['MOVE tree 1', 81],
      ['SWAPDB 1 2', 81],
      ['DEBUG RELOAD', 81],
      ['FLUSHDB', 81],
      ['SWAPDB 0 2', 81],
      ['EXPIRE tree 99', 81],
      ['SET tree v', 80],
      ['DEL tree', 80],
      [PHSET, 81],
      ['FLUSHALL ASYNC', 80],
      [PHSET, 81],
      ['SET k v', 81],
    ];
    for (const [line, version] of steps) {
      await ours.ask(line);
      t.equal(await saved(), `VALKEY0${version}`, line);
    }
    t.match(
      await ours.ask(`MIGRATE 127.0.0.1 ${old.port} tree 0 5000`),
      'DUMP payload version or checksum are wrong',
    );
    t.equal(await ours.ask(`MIGRATE 127.0.0.1 ${old.port} k 0 5000 COPY`), '+OK\r\n');
    t.equal(await ours.ask('PHDEL tree p'), ':1\r\n');
    await saved();
    t.equal(await (await startValkey(t, '--dir', ours.dir)).ask('GET k'), '$1\r\nv\r\n');
  },
);

t.test('a slot with a path hash stays here when its target is Valkey 9.1', options, async (t) => {
  const ours = asking(await startLoneNode(t));
  const bus = await freePort();
  const old = await startValkey(
    t,
    '--cluster-enabled',
    'yes',
    '--cluster-port',
    `${bus}`,
    '--propagation-error-behavior',
    'ignore',
  );
  await ours(`CLUSTER MEET 127.0.0.1 ${old.port} ${bus}`);
  const id = (await old.ask('CLUSTER MYID')).slice(5, 45);
  await untilReply(() => ours('CLUSTER NODES'), new RegExp(id));
  await untilReply(() => old.ask('CLUSTER INFO'), /slots_assigned:16384/);
  await ours(PHSET);
  const slot = Number((await ours('CLUSTER KEYSLOT tree')).slice(1));
  t.equal(await ours(`CLUSTER MIGRATESLOTS SLOTSRANGE ${slot} ${slot} NODE ${id}`), '+OK\r\n');
  await untilReply(() => ours('CLUSTER GETSLOTMIGRATIONS'), /\r\n(failed|success)\r\n/);
  t.match(await ours('CLUSTER GETSLOTMIGRATIONS'), '\r\nfailed\r\n');
  t.equal(await ours('PHGET tree p f'), '*1\r\n$1\r\nv\r\n');
});

t.test(
  'Valkey 9.1 loads the file of a sync between two of ours, whatever its listpacks hold',
  options,
  async (t) => {
    const [primary, replica] = [await startOurs(t), await startOurs(t)];
    await primary.server.call('XADD', 's', '1', 'f', 'v'.repeat(16_378));
    await follow(replica, primary);
    const old = await startValkey(t, '--dir', replica.dir);
    t.equal(await old.ask('DEBUG DIGEST'), await primary.ask('DEBUG DIGEST'));
  },
);

t.test('a replica of Valkey 9.2 is never sent what only Redis or valkey-ts can run', async (t) => {
  async function isDroppedAfter(ours, write: () => unknown) {
    const replica = net.connect(ours.port, '127.0.0.1');
    t.teardown(() => replica.destroy());
    let stream = '';
    replica.on('data', (bytes) => {
      stream += bytes;
    });
    replica.write('REPLCONF capa psync2 version 9.2.2\r\n');
    await until(() => stream.includes('+OK'));
    replica.write('PSYNC ? -1\r\n');
    await untilReply(() => ours.ask('INFO replication'), /state=online/);
    await write();
    await until(() => replica.readableEnded || stream.includes('the end'));
    return replica.readableEnded;
  }
  for (const [line, isDropped] of [
    [PHSET, false],
    ['TS.ADD series 1 1', true],
    ['CMS.INITBYDIM sketch 9 9', true],
  ] as const) {
    const ours = await startOurs(t, {}, ['timeseries', 'sketches']);
    const write = async () => {
      await ours.ask(line);
      await ours.server.call('PUBLISH', 'c', 'the end');
    };
    t.equal(await isDroppedAfter(ours, write), isDropped, line);
  }
  await t.test('behind a replica of Redis', async (t) => {
    const redis = await needRedis(t, '8.8', ['--repl-diskless-sync-delay', '0']);
    if (redis === null) return;
    const bridge = await startOurs(t);
    await bridge.ask(`REPLICAOF 127.0.0.1 ${redis.port}`);
    await untilReply(() => bridge.ask('INFO replication'), /link_status:up/);
    const write = () =>
      redis.wire.pipeline([
        ['SET', 'a', 'x'],
        ['BITOP', 'DIFF', 'd', 'a', 'b'],
        ['PUBLISH', 'c', 'the end'],
      ]);
    t.ok(await isDroppedAfter(bridge, write));
  });
});
