/**
 * A working day with two checkouts of one project. After each step, each running server has the data that it last confirmed,
 * or `up` has said why it does not start. `SEED=123` selects one day.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { Random } from '../../runtime/random.js';
import { freePorts } from '../helpers/ports.js';
import { exec, project, VALKEY_TS } from '../helpers/project.js';
import { oneOf, simulationSeeds } from '../helpers/seeded.js';
import { until } from '../helpers/until.js';
import { ask } from '../helpers/wire.js';

const STEPS = 24;
const MAX_SERVERS = 3;

/** One checkout, with the model of its servers. `stored` is the label of a server's data in the last run. */
class Checkout {
  servers = [];
  /** The entries as they were when the running `up` started; null if none runs. */
  running = null;
  gone = [];
  count = 0;

  constructor(t, random, log) {
    Object.assign(this, project(t, { '.git/HEAD': '' }), { t, random, log });
    t.teardown(() => this.valkey('down'));
  }

  valkey(...args) {
    return this.run([...VALKEY_TS, ...args]);
  }

  async add() {
    if (this.servers.length === MAX_SERVERS) return;
    const id = `s${this.count++}`;
    const [name, hasVariable, hasSentinel] = [
      this.random.int(2) ? id : undefined,
      !this.random.int(3),
      !this.random.int(4),
    ];
    const server = { id, name, hasVariable, hasSentinel, port: await freePorts(3), value: null };
    this.servers.splice(this.random.int(this.servers.length + 1), 0, server);
  }

  remove() {
    if (this.servers.length > 1)
      this.gone.push(...this.servers.splice(this.random.int(this.servers.length), 1));
  }

  reorder() {
    this.servers.reverse();
  }

  rename() {
    oneOf(this.random, this.servers).name = this.random.int(4) ? `n${this.count++}` : undefined;
  }

  async changePort() {
    oneOf(this.random, this.servers).port = await freePorts(3);
  }

  save() {
    const entryOf = ({ hasSentinel, hasVariable, id, name, port }) => {
      const own = hasVariable ? `localhost:\${PORT_${id}:-1}` : `localhost:${port}`;
      const sentinel = { name: 'main', addresses: `localhost:${port + 2}` };
      return hasSentinel
        ? { name, addresses: [own, `localhost:${port + 1}`], replicas: 1, sentinel }
        : { name, addresses: own };
    };
    this.write('valkey-ts.config.json', { listen: false, servers: this.servers.map(entryOf) });
    this.write('.env', this.servers.map(({ id, port }) => `PORT_${id}=${port}\n`).join(''));
  }

  async up() {
    const labelOf = ({ name, port }) => name ?? `localhost:${port}`;
    let result = await this.valkey('up', '-d');
    // Each rejection names choices, among which the true ones must be.
    for (let choices = []; result.code !== 0; result = await this.valkey('up', '-d', ...choices)) {
      this.log.push(result.stderr);
      await this.check();
      const truths = [
        ...this.servers.map((one) => `--moved ${one.stored}=${labelOf(one)}`),
        ...this.gone.map(({ stored }) => `--removed ${stored}`),
      ];
      const offered = truths.filter((one) => result.stderr.includes(`    ${one}\n`));
      if (offered.length === 0) throw new Error(`No true choice: ${result.stderr}`);
      choices = [...choices, ...offered.flatMap((one) => one.split(' '))];
    }
    for (const server of this.servers) server.stored = labelOf(server);
    this.running = this.servers.map((server) => ({ ...server, server }));
    this.gone = [];
  }

  async stop(...args) {
    this.t.equal((await this.valkey('down', ...args)).code, 0);
    this.running = null;
  }

  async discard() {
    await this.stop('--volumes');
    for (const server of this.servers) server.value = null;
  }

  async kill() {
    if (this.running === null) return;
    process.kill(
      JSON.parse(readFileSync(join(this.cwd, '.valkey/up.json'), 'utf8')).pid,
      'SIGKILL',
    );
    this.running = null;
    await until(async () => /^no servers/.test((await this.valkey('status')).stdout));
  }

  async primaryOf({ hasSentinel, port }) {
    if (!hasSentinel) return port;
    return Number(
      /(\d+)\s*$/.exec(await ask(port + 2, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'main'))[1],
    );
  }

  async writeKeys() {
    for (const one of this.running ?? []) {
      one.server.value = `${one.id} ${this.count++}`;
      const primary = await this.primaryOf(one);
      this.t.match(await ask(primary, 'SET', 'owner', one.server.value), /OK/);
    }
  }

  async failOver() {
    const one = this.running?.find(({ hasSentinel }) => hasSentinel);
    if (one === undefined) return;
    const before = await this.primaryOf(one);
    const other = 2 * one.port + 1 - before;
    await until(
      async () => (await ask(other, 'GET', 'owner')) === (await ask(before, 'GET', 'owner')),
    );
    await until(async () => /OK/.test(await ask(one.port + 2, 'SENTINEL', 'FAILOVER', 'main')));
    await until(async () => (await this.primaryOf(one)) === other);
    await ask(before, 'REPLICAOF', '127.0.0.1', `${other}`);
    await this.writeKeys();
    if (this.random.int(2)) await this.kill();
    else await this.stop();
    await this.up();
    if (this.servers.includes(one.server)) {
      const now = this.running.find(({ id }) => id === one.id);
      this.t.equal((await this.primaryOf(now)) - now.port, other - one.port, 'it keeps its role');
    }
  }

  async runTests() {
    const flush = `Promise.all(${JSON.stringify(this.servers.map(({ port }) => port))}.map((port) => require('./ask.cjs').ask(port, 'FLUSHALL'))).then(console.log)`;
    const command = oneOf(this.random, [exec('node'), ['node', '-r', 'valkey-ts/register']]);
    this.t.matchStrict(await this.run([...command, '-e', flush]), {
      code: 0,
      stdout: /^\[ ('\+OK',? )+\]/,
    });
  }

  async check() {
    for (const one of this.running ?? []) {
      const reply = await ask(await this.primaryOf(one), 'GET', 'owner');
      this.t.equal(/s\d+ \d+/.exec(reply)?.[0] ?? null, one.server.value, one.id, {
        log: this.log,
      });
    }
  }
}

const EDITS = ['add', 'remove', 'reorder', 'rename', 'changePort'];
const ACTIONS = [...EDITS, 'up', 'up', 'up', 'stop', 'kill', 'failOver', 'runTests'];

for (const seed of simulationSeeds(3, 8, 60)) {
  t.test(`SEED=${seed}`, async (t) => {
    const [random, log] = [new Random(seed), []];
    const checkouts = [0, 1].map(() => new Checkout(t, random, log));
    for (const one of checkouts) {
      for (let i = random.int(2); i >= 0; i--) await one.add();
      one.save();
    }
    for (let step = 0; step < STEPS && t.passing(); step++) {
      const index = random.int(4) === 0 ? 1 : 0;
      const action =
        step === STEPS - 1 ? 'up' : random.int(30) ? oneOf(random, ACTIONS) : 'discard';
      log.push(`${index} ${action}`);
      await checkouts[index][action]();
      checkouts[index].save();
      for (const one of checkouts) await one.check();
      if (random.int(4) > 0) await checkouts[index].writeKeys();
      if (!EDITS.includes(action))
        t.equal((await checkouts[index].valkey('status')).code, checkouts[index].running ? 0 : 1);
    }
  });
}
