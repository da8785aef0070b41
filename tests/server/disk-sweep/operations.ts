/** Everything that reads or writes stored state. */
import { encodeRequest } from '../../../protocol/request-writer.js';
import { PORT } from '../../simulation/machine.js';
import { ask } from '../data-safety/scene.js';
import type { Operation, Stage, Store } from './stage.js';
import { Library, Shards } from './subjects.js';

const aof = (appendfsync: string) => `save ""\nappendonly yes\nappendfsync ${appendfsync}`;
const CLUSTER = 'save ""\ncluster-enabled yes';
const INCREMENT = 'data/appendonlydir/appendonly.aof.1.incr.aof';

const numbersIn = (pattern: RegExp, reply: unknown) =>
  [...`${reply}`.matchAll(pattern)].map(([, number]) => Number(number)).sort((a, b) => a - b);

/** A store whose requests save a file. `list` shows the numbers, each after `n-`. */
function settings(add: Store['add'], list: string, pattern = /\bn-(\d+)/g): Store {
  const read = async (subject) => numbersIn(pattern, (await subject.ask(list)).toString());
  return { add, read, savesEach: true };
}

const CONFIG = settings(
  (_, all) => [`config set availability-zone n-${all.join('.n-')}`, 'config rewrite'],
  'config get availability-zone',
);
const USERS = settings((number) => [`acl setuser n-${number}`, 'acl save'], 'acl users');
const PRIMARIES = settings(
  (number) => [`sentinel monitor n-${number} 127.1.200.1 ${number} 2`],
  'sentinel masters',
);
const INDEXES = settings((number) => [`ft.create n-${number} on hash schema f tag`], 'ft._list');
// The first tick creates the indexes.
INDEXES.read = async (subject) => {
  await subject.advance(200);
  return numbersIn(/n-(\d+)/g, await subject.ask('ft._list'));
};
const SLOTS = settings(
  (number) => [`cluster addslots ${2 * number}`, 'cluster saveconfig'],
  'cluster nodes',
);
SLOTS.read = async (subject) =>
  numbersIn(/ (\d+)/g, (await subject.ask('cluster nodes')).split('connected')[1]).map(
    (n) => n / 2,
  );

const save = async (stage: Stage) => (await stage.ask('save')) === 'OK' && stage.promise();

/** Writes in each step of a background job. */
async function writeDuring(stage: Stage, request: string): Promise<string> {
  if (!/started|OK/.test(`${await stage.ask(request)}`)) return '';
  for (let i = 0; i < 4; i++) await stage.write();
  return stage.idle();
}

async function backgroundSave(stage: Stage): Promise<boolean> {
  const { ledger } = stage;
  const count = ledger.accepted.length;
  if (!/rdb_last_bgsave_status:ok/.test(await writeDuring(stage, 'bgsave'))) return false;
  ledger.promised = count;
  return true;
}

async function rewrite(stage: Stage, request = 'bgrewriteaof'): Promise<boolean> {
  const info = await writeDuring(stage, request);
  return /aof_last_bgrewrite_status:ok/.test(info) && (await stage.writeDurably());
}

/** The rewrite takes so long that WAITAOF answers before its end. */
async function slowRewrite(stage: Stage): Promise<boolean> {
  await stage.ask('config set rdb-key-save-delay 1500000');
  await stage.ask('bgrewriteaof');
  await stage.within(50, () => false);
  const isConfirmed = await stage.writeDurably();
  await stage.ask('config set rdb-key-save-delay 0');
  return /aof_last_bgrewrite_status:ok/.test(await stage.idle()) && isConfirmed;
}

async function shutDown(stage: Stage): Promise<boolean> {
  await stage.write();
  return stage.isUp && (await stage.subject.shutDown()) && stage.promise();
}

/** Leaves the files of a server that has written, and was killed. */
async function killed(stage: Stage, store = (one: Stage) => one.writeDurably()): Promise<void> {
  await stage.restart();
  await stage.write();
  await store(stage);
  await stage.write();
  await stage.kill();
}

/** A startup, and then a write that is promised to be durable. */
function startup(config: string, prepare: Operation['prepare'], more = {}): Operation {
  const act = async (stage: Stage) =>
    (await stage.restart()) &&
    ((await stage.writeDurably()) || (!config.includes('appendonly') && (await save(stage))));
  return { act, config, isStartup: true, prepare, ...more };
}

const nothing = async () => {};
const writeOnce = (stage: Stage) => stage.write();

/** A file of settings: the first and a later startup, and a change. */
function settingsFile(name: string, config: string, store: Store, more = {}) {
  const { first = nothing, ...rest } = more;
  const act = async (stage: Stage) => (await stage.restart()) && (await stage.write());
  const later = async (stage: Stage) => {
    await first(stage);
    await killed(stage, writeOnce);
  };
  const running = async (stage: Stage) => {
    await later(stage);
    await stage.restart();
  };
  return {
    [`the first startup with ${name}`]: startup(config, first, { act, store, ...rest }),
    [`a later startup with ${name}`]: startup(config, later, { act, store, ...rest }),
    [`a change of ${name}`]: { act: writeOnce, config, prepare: running, store, ...rest },
  };
}

/** The subject has data of its own, and becomes the replica of a server with more. */
function replica(config: string): Operation {
  const prepare = async (stage: Stage) => {
    await stage.restart();
    await stage.write();
    if (!(await stage.writeDurably())) await save(stage);
    stage.primary = await stage.scene.server({ save: '' });
    await ask(stage.primary, `rpush ledger ${stage.ledger.accepted.join(' ')}`);
    await stage.write();
  };
  const act = async (stage: Stage) => {
    await ask(stage.primary, 'debug change-repl-id', 'client kill type replica');
    await stage.within(50, () => false);
    await stage.ask(`replicaof ${stage.primary.host} ${PORT}`);
    const isLinked = async () => /link_status:up/.test(`${await stage.ask('info replication')}`);
    if (!(await stage.within(3000, isLinked))) return false;
    await stage.idle();
    return config.includes('appendonly') ? stage.writeDurably() : save(stage);
  };
  return { act, config, prepare };
}

async function feedReplica(stage: Stage): Promise<boolean> {
  const other = await stage.scene.server({ save: '', 'repl-diskless-load': 'swapdb' });
  await ask(other, `replicaof ${stage.subject.host} ${PORT}`);
  const isLinked = async () => /link_status:up/.test(`${await ask(other, 'info replication')}`);
  const hasSynced = await stage.within(3000, isLinked);
  const found = hasSynced ? await ask(other, 'lrange ledger 0 -1') : null;
  if (hasSynced && `${found}` !== `${stage.ledger.accepted}`)
    stage.findings.push(`the replica has [${found}]`);
  other.kill();
  return hasSynced;
}

function library(name: string, config: object, topology?: object) {
  const subject = (root: string) => new Library(root, config, topology);
  const act = async (stage: Stage) => (await stage.restart()) && shutDown(stage);
  return {
    [`the first run of ${name}`]: { act, isStartup: true, prepare: nothing, subject },
    [`a later run of ${name}`]: { act, isStartup: true, prepare: act, subject },
  };
}

/** Once the nodes have started, they keep their IDs. */
function shards(prepare: Operation['prepare'], port: string): Operation {
  const act = async (stage: Stage) => (await stage.restart([port])) && stage.promise();
  const store = { add: () => [], isFixed: true, read: (subject) => subject.ask('') };
  return { act, isStartup: true, prepare, store, subject: (root) => new Shards(root) };
}

const byPolicy = (policy: string): Record<string, Operation> => ({
  [`the first startup, ${policy}`]: startup(aof(policy), nothing),
  [`a later startup, ${policy}`]: startup(aof(policy), killed),
  [`appends, ${policy}`]: {
    config: aof(policy),
    act: async (stage) => {
      const results = [await stage.writeDurably(), await stage.writeDurably()];
      return !results.includes(false);
    },
  },
  [`a rewrite, ${policy}`]: { act: rewrite, config: aof(policy) },
  [`a slow rewrite after a kill, ${policy}`]: {
    act: slowRewrite,
    config: aof(policy),
    prepare: (stage) => killed(stage).then(() => stage.restart()),
  },
  [`turning the AOF off and on, ${policy}`]: {
    config: aof(policy),
    act: async (stage) => {
      await stage.ask('config set appendonly no');
      await stage.write();
      return rewrite(stage, 'config set appendonly yes');
    },
  },
  [`a full sync, ${policy}`]: replica(aof(policy)),
});

export const OPERATIONS: Record<string, Operation> = {
  ...byPolicy('always'),
  ...byPolicy('everysec'),
  'turning the AOF on for the first time': {
    config: 'save ""',
    readerArgs: ['--appendonly', 'yes'],
    act: async (stage) => {
      await stage.ask('config set appendonly no');
      return rewrite(stage, 'config set appendonly yes');
    },
  },
  'a rewrite as commands': {
    act: rewrite,
    config: `${aof('everysec')}\naof-use-rdb-preamble no`,
  },
  'a shutdown with an AOF': { act: shutDown, config: aof('no') },
  'a startup with a truncated AOF': startup(aof('always'), async (stage) => {
    await killed(stage);
    stage.put(INCREMENT, '*3\r\n$3', 'a');
  }),
  'a startup with an AOF without a manifest': startup(aof('always'), async (stage) => {
    stage.put('data/appendonly.aof', encodeRequest(['rpush', 'ledger', '0']));
    stage.files.syncAll();
    stage.ledger.accepted.push(0);
    stage.promise();
  }),
  'a startup with a copied AOF': startup(
    aof('always'),
    async (stage) => {
      const name = 'data/appendonlydir/appendonly.aof';
      stage.put(`${name}.1.base.aof`, encodeRequest(['rpush', 'ledger', '0']));
      stage.put(`${name}.manifest`, 'file appendonly.aof.1.base.aof seq 1 type b\n');
      stage.ledger.accepted.push(0);
    },
    { hasUnsyncedFiles: true },
  ),
  'a startup that makes an AOF of the RDB file': startup(aof('always'), async (stage) => {
    await stage.restart(['--appendonly', 'no']);
    await stage.write();
    await save(stage);
  }),
  'a startup with an RDB file': startup('', (stage) => killed(stage, save)),
  SAVE: { act: async (stage) => (await stage.write()) && save(stage) },
  BGSAVE: { act: backgroundSave },
  'the final save': { act: shutDown },
  'a full sync with an RDB file': replica(''),
  'a diskless load': replica(`${aof('everysec')}\nrepl-diskless-load swapdb`),
  'a full sync from a file': { act: feedReplica, config: 'save ""\nrepl-diskless-sync no' },
  ...settingsFile('valkey.conf', 'include ROOT/etc/*.inc', CONFIG),
  'a startup with an included file': startup('include ROOT/etc/*.inc\n# appendonly', (stage) => {
    stage.put('etc/aof.inc', aof('always'));
    stage.files.syncAll();
    return killed(stage);
  }),
  ...settingsFile('an ACL file', 'aclfile ROOT/etc/users.acl', USERS, {
    first: async (stage: Stage) => {
      stage.put('etc/users.acl', '# A comment that stays.\n');
      stage.files.syncAll();
    },
    keptText: ['etc/users.acl', '# A comment that stays.'],
  }),
  ...settingsFile('sentinel.conf', '', PRIMARIES, { args: ['--sentinel'] }),
  ...settingsFile('nodes.conf', CLUSTER, SLOTS),
  ...settingsFile('nodes.conf.search', `${CLUSTER}\nloadmodule search`, INDEXES, {
    first: async (stage: Stage) => {
      await stage.restart();
      await stage.ask('cluster addslotsrange 0 16383');
    },
  }),
  ...library('createServer with an RDB file', { save: '60 1' }),
  ...library('createServer with an AOF', { appendonly: true, appendfsync: 'always' }),
  ...library('createCluster', { save: '60 1' }, { shards: 2 }),
  'the first startup of --shards': shards(nothing, '7000'),
  'a startup of --shards at other ports': shards(
    async (stage) => (await stage.restart()) && stage.promise(),
    '8000',
  ),
};
