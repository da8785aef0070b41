/**
 * Two or three servers start, write, change roles and end in one directory, in a random order, as one user or two, and on
 * a local disk or a share. Each has the data that it last made
 * durable, or is rejected without changing a file. `SEED=123` selects one run.
 */
import { chownSync, cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { Random } from '../../../runtime/random.js';
import { quarterOf } from '../../helpers/long-run.js';
import { ROOT } from '../../helpers/packed.js';
import { freePort } from '../../helpers/ports.js';
import { temporaryFolder } from '../../helpers/program.js';
import { needsOwnNetwork } from '../../helpers/project.js';
import { oneOf, simulationSeeds } from '../../helpers/seeded.js';
import { NEEDS_SHARES, shareLibrary } from '../../helpers/shares.js';
import { until, untilReply } from '../../helpers/until.js';
import { NEEDS_USERS, tryStart } from './tenant.js';

const STEPS = 14;
const SERVICE_USER = 4321;
const RELEASES = join(ROOT, 'tests/fixtures/releases');

/** Fills the directory. Each has the key `stored` in its usual files. */
const STARTING_STATES = {
  '1.0.0': (dir) => cpSync(join(RELEASES, '1.0.0/dump.rdb'), join(dir, 'dump.rdb')),
  '1.0.0 with an AOF': (dir) => {
    for (const name of ['appendonlydir', 'dump.rdb'])
      cpSync(join(RELEASES, '1.0.0', name), join(dir, name), { recursive: true });
  },
  '2.0.0': (dir, last) => {
    cpSync(join(RELEASES, '2.0.0/shared/dump.rdb'), join(dir, 'dump.rdb'));
    if (last.isEmbedded || last.isReplica || last.family !== '' || last.hasAof) return;
    cpSync(join(RELEASES, '2.0.0/shared/dump-7001.rdb'), join(dir, `dump-${last.port}.rdb`));
    last.family = 'port';
    last.durable = ['of-port'];
  },
};

async function planServers(random: Random) {
  const hasReplica = random.int(2) === 0;
  const servers = [];
  for (let index = 0, count = 2 + random.int(2); index < count; index++) {
    const [isReplica, isOfPair] = [hasReplica && index === 1, hasReplica && index < 2];
    // A replica replaces its files with the data of its primary, so no third server may keep data in them.
    const hasOwnNames = hasReplica ? index === 2 : index > 0 && random.int(4) === 0;
    const [saves, hasAof, port] = [random.int(4) > 0, random.int(4) === 0, await freePort()];
    const config = {
      ...(!saves && { save: '' }),
      ...(hasAof && { appendonly: 'yes' }),
      ...(isReplica && { replicaof: `127.0.0.1 ${servers[0].port}` }),
      ...(hasOwnNames && { dbfilename: `own${index}.rdb`, appenddirname: `own${index}` }),
    };
    servers.push({
      ...{ config, hasAof, index, isReplica, port, saves },
      isEmbedded: random.int(3) === 0,
      isolation: oneOf(random, ['none', 'pid', isOfPair ? 'none' : 'pid and network']),
      /** Servers of one family use the same file names. */
      family: hasOwnNames ? `own${index}` : '',
      durable: [],
      running: null,
      /** Whether it may have written the RDB file since its startup. */
      hasWritten: false,
    });
  }
  return servers;
}

/** The next startup removes the lock files that a killed server has left. */
function filesIn(dir: string) {
  const entries = readdirSync(dir, { recursive: true, withFileTypes: true });
  return entries
    .filter(({ name }) => !name.startsWith('.valkey-ts-'))
    .map((one) => join(one.parentPath, one.name) + (one.isFile() ? contentsOf(one) : ''))
    .sort();
}

const contentsOf = ({ name, parentPath }) => readFileSync(join(parentPath, name), 'hex');

async function run(t, seed: number) {
  const random = new Random(seed);
  const dir = temporaryFolder(t);
  const servers = await planServers(random);
  const state = oneOf(random, ['empty', ...Object.keys(STARTING_STATES)]);
  for (const one of servers) if (state !== 'empty' && one.family === '') one.durable = ['stored'];
  STARTING_STATES[state]?.(dir, servers.at(-1));
  const share = NEEDS_SHARES.skip
    ? undefined
    : oneOf(random, [undefined, undefined, 'SMB', 'NFS without locks']);
  const preload = share && shareLibrary(t, share);
  // root starts a server in the directory of a service. An AOF of root could not be continued by that user, as in Valkey.
  const hasUsers =
    random.int(3) === 0 && !NEEDS_USERS.skip && !servers.some(({ hasAof }) => hasAof);
  if (hasUsers)
    for (const name of ['', ...readdirSync(dir, { recursive: true })])
      chownSync(join(dir, name), SERVICE_USER, SERVICE_USER);
  if (hasUsers) for (const one of servers) one.isolation = 'none';
  const history = [
    state,
    `${share}`,
    `users: ${hasUsers}`,
    ...servers.map((one) => JSON.stringify(one)),
  ];
  let [primary, replica] = servers[1].isReplica ? servers : [];
  const relativesOf = (server) =>
    servers.filter((one) => one !== server && one.family === server.family);
  const inSync = async () => {
    if (!primary?.running || !replica.running) return;
    await untilReply(() => replica.running.ask('INFO', 'replication'), /master_link_status:up/);
  };

  async function start(server) {
    // Without locks, nothing protects a second server.
    if (share === 'NFS without locks') for (const one of servers) if (one.running) await end(one);
    const user = hasUsers ? oneOf(random, [0, SERVICE_USER]) : 0;
    const others = relativesOf(server).filter(({ running }) => running);
    // A sync that is under way changes files.
    if (server !== primary && server !== replica) await inSync();
    const before = filesIn(dir);
    const result = await tryStart(t, dir, { ...server, preload, user });
    const mustOwn = (one) => !one.isReplica && (one.saves || one.hasAof);
    const clashes = (one) => (mustOwn(server) && mustOwn(one)) || (server.hasAof && one.hasAof);
    if (typeof result === 'string') {
      history.push(result);
      t.strictSame(filesIn(dir), before, 'a rejected server changes no file');
      const isTaken = others.some((one) => clashes(one) || (mustOwn(server) && one.hasWritten));
      // The server with the file of its port has the usual names for an AOF.
      const sharers = server.family === 'port' ? servers : relativesOf(server);
      const mixesFormats =
        (server.hasAof || !server.isReplica) &&
        (state.endsWith('AOF') || sharers.some((one) => one.hasAof !== server.hasAof));
      if (isTaken && /another server/.test(result)) return;
      t.ok(mixesFormats && /appendonly is (on|off)/.test(result), 'a rejection has a reason');
      return;
    }
    t.notOk(others.some(clashes), 'a second owner is rejected');
    Object.assign(server, { running: result, hasWritten: false });
    if (primary?.running && replica.running) replica.hasWritten = true;
  }

  async function write(server, step: number) {
    const { running } = server;
    if (!server.isReplica)
      t.equal(await running.ask('SET', `${server.family}:${step}`.replace(/^:/, 'k:'), '1'), '+OK');
    if (server.hasAof) server.durable = await running.keys();
    if (random.int(3) === 0) return;
    if (random.int(3) === 0) await inSync();
    let reply = '';
    await until(async () => {
      reply = await running.ask('SAVE');
      return !reply.includes('in progress');
    });
    history.push(`SAVE: ${reply}`);
    if (server.saves && !server.isReplica) t.equal(reply, '+OK');
    if (reply === '+OK') Object.assign(server, { durable: await running.keys(), hasWritten: true });
  }

  async function end(server, how = oneOf(random, ['SHUTDOWN', 'SIGKILL', 'SIGTERM'])) {
    history.push(how);
    if (how !== 'SIGKILL' && server.saves && !server.isReplica)
      server.durable = await server.running.keys();
    // Process 1 of a container ignores a signal for which it has no listener.
    const isDeaf =
      server.isEmbedded && server.isolation !== 'none' && !server.saves && !server.hasAof;
    await server.running.end(isDeaf ? 'SIGKILL' : how);
    server.running = null;
  }

  const mayChangeRoles = () =>
    primary?.running && replica.running && !primary.hasAof && !replica.hasAof;

  async function changeRoles() {
    await inSync();
    await untilReply(() => primary.running.ask('FAILOVER'), /^\+OK/);
    await untilReply(() => replica.running.ask('ROLE'), /master/);
    [primary, replica] = [replica, primary];
    const { replicaof: _, ...config } = primary.config;
    Object.assign(primary, { config, durable: replica.durable, isReplica: false });
    Object.assign(replica, { hasWritten: true, isReplica: true });
    replica.config = { ...replica.config, replicaof: `127.0.0.1 ${primary.port}` };
    await inSync();
  }

  async function check() {
    for (const { durable, family, index, isReplica, running } of servers) {
      if (running === null) continue;
      t.equal(await running.ask('PING'), '+PONG');
      if (isReplica) continue;
      const keys = await running.keys();
      const own =
        { '': /^(k:|stored$)/, port: /^(port:|of-port$)/ }[family] ?? RegExp(`^${family}:`);
      const lost = durable.filter((key) => !keys.includes(key));
      const foreign = keys.filter((key) => !own.test(key));
      t.strictSame({ lost, foreign }, { lost: [], foreign: [] }, `the keys of server ${index}`);
    }
  }

  for (let step = 0; step < STEPS && t.passing(); step++) {
    const server = oneOf(random, servers);
    const action = server.running === null ? 'start' : oneOf(random, ['write', 'write', 'end']);
    history.push(`${action} ${server.index}`);
    if (action === 'write') await write(server, step);
    else await { start, end }[action](server);
    if (mayChangeRoles() && random.int(2) === 0) {
      history.push('change of roles');
      await changeRoles();
      await write(primary, step);
    }
    await check();
  }
  history.push('all end, and each starts alone');
  for (const server of servers) if (server.running !== null) await end(server);
  for (const server of servers.filter(({ isReplica }) => !isReplica)) {
    await start(server);
    await check();
    if (server.running !== null) await end(server, 'SIGKILL');
  }
  if (!t.passing()) for (const line of history) t.comment(line);
}

const options = needsOwnNetwork();
// 167 has two failovers, with a restart between them.
for (const seed of new Set([167, ...quarterOf(simulationSeeds(8, 60, 200))]))
  t.test(`SEED=${seed}`, options, (t) => run(t, seed));
