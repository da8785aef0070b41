/**
 * Generated projects run with and without `exec` or `up`. A program must see the same variables and options, except for the
 * host, port and TLS of Redis addresses, and the usual variables. `exec`, `up`, the preset and `--explain` must
 * agree on the servers. `SEED=123` selects one project.
 */
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { Random } from '../../runtime/random.js';
import { quarterOf } from '../helpers/long-run.js';
import { ROOT } from '../helpers/packed.js';
import { needsOwnNetwork, OWN_NETWORK, project, VALKEY_TS } from '../helpers/project.js';
import { oneOf, simulationSeeds } from '../helpers/seeded.js';

const DIRECTORIES = ['.', 'packages/api', 'packages/worker'];
const MODES = { exec: 'test', up: 'development' };
const FILES = ['.env', '.env.local', '.env.test', '.env.development', '.env.production'];
const LOCAL = ['localhost:6379', '127.0.0.1:6379', 'localhost:6380', '[::1]:6380', 'localhost:7'];
const REMOTE = ['cache.invalid:6379', 'queue.invalid:6380'];
const USUAL = /^(REDIS|VALKEY)_(URL|HOST|PORT)$/;
const URLS = ['REDIS_URL', 'CACHE_URL', 'QUEUE_URL'];
const OTHERS = {
  REDIS_WEBUI_PORT: ['8001', '5540'],
  REDIS_PASSWORD: ['pear'],
  TAG: ['one', 'two'],
  DATABASE_URL: ['postgres://app@db:5432/redis'],
  JOBS_REDIS_HOST: ['localhost'],
  NODE_OPTIONS: ['--max-http-header-size=999'],
};
const NAMES = [...URLS, ...Object.keys(OTHERS), 'JOBS_REDIS_PORT', 'SHOP_REDIS_REST_TOKEN'];

/** Prints its variables, an option, and the identity of the server at each URL. */
const PROGRAM = `
  const [loader, ...paths] = process.argv.slice(2);
  if (loader === 'dotenv') require('dotenv').config({ path: paths, quiet: true });
  if (loader === 'expand') require('dotenv-expand').expand(require('dotenv').config({ path: paths, quiet: true }));
  if (loader === 'dotenvx') require('@dotenvx/dotenvx').config({ path: paths, quiet: true, ignore: ['MISSING_ENV_FILE'] });
  if (loader === 'next') require('@next/env').loadEnvConfig('.', process.env.NODE_ENV === 'development');
  const seen = { headerSize: require('node:http').maxHeaderSize, env: {}, servers: {} };
  for (const name of ${JSON.stringify(NAMES)}) if (name !== 'NODE_OPTIONS') seen.env[name] = process.env[name];
  const identify = async (name) => {
    const redis = new (require('ioredis'))(process.env[name], { retryStrategy: null, maxRetriesPerRequest: 0 }).on('error', () => {});
    seen.servers[name] = await redis.info('server').then((text) => /run_id:(\\w+)/.exec(text)[1], (error) => error.message);
    redis.disconnect();
  };
  const urls = process.env.CONNECTS ? ${JSON.stringify(URLS)}.filter((name) => process.env[name]) : [];
  Promise.all(urls.map(identify)).then(() => console.log(JSON.stringify(seen)));`;

/** Runs each program in its package, as the runner of a workspace does. */
const DRIVER = `
  const { execFileSync } = require('node:child_process');
  const seen = require('./programs.json').map(({ cwd, words: [file, ...args] }) => execFileSync(file, args, { cwd, encoding: 'utf8' }));
  console.log(JSON.stringify(seen));`;

/** Prints the identity of the server at each address, or null. */
const PROBE = `
  const identify = async (address) => {
    const redis = new (require('ioredis'))(address, { retryStrategy: null, maxRetriesPerRequest: 0 }).on('error', () => {});
    return redis.info('server').then((text) => /run_id:(\\w+)/.exec(text)[1], () => null).finally(() => redis.disconnect());
  };
  Promise.all(process.argv.slice(2).map(identify)).then((all) => console.log(JSON.stringify(all)));`;
const PROBED = ['localhost:6379', 'localhost:6380', 'localhost:7', ...REMOTE, 'tree.invalid:6379'];

/** Another project, whose variables must not count. */
const WORKTREE = {
  'packages/tree/.git': 'gitdir: /repository/.git/worktrees/tree',
  'packages/tree/.env': URLS.map((name) => `${name}=redis://tree.invalid`).join('\n'),
};

/** Equal servers get equal numbers, and none gets -1. */
const numbered = (servers) => servers.map((one) => (one ? servers.indexOf(one) : -1));

function explainedServers(text: string) {
  const rows = text
    .split('\n\n')[1]
    .split('\n')
    .map((line) => line.split(/ {2,}/));
  const leadsTo = new Map(
    rows.slice(1, -1).map(([address, name]) => [addressIn(`redis://${address}`), name]),
  );
  return numbered(PROBED.map((address) => leadsTo.get(address)));
}

function filesFor(random: Random) {
  const addresses = random.int(3) === 0 ? [...LOCAL, ...REMOTE] : LOCAL;
  const url = () =>
    `${oneOf(random, ['redis', 'rediss'])}://${oneOf(random, ['', '', ':pw@', 'app:a;b@'])}${oneOf(random, addresses)}${oneOf(random, ['', '/1', '/2?family=0', `/3?tag=\${TAG}`])}`;
  const files = {};
  for (const directory of DIRECTORIES) {
    for (const name of FILES.filter(() => random.int(5) < 2)) {
      const all = [
        ...URLS.map((one) => `${one}=${url()}`),
        ...Object.entries(OTHERS).map(([one, values]) => `${one}=${oneOf(random, values)}`),
        'SHOP_REDIS_REST_URL=https://shop.invalid',
      ];
      files[join(directory, name)] = all.filter(() => random.int(3) === 0).join('\n');
    }
  }
  return files;
}

function programsFor(random: Random, files: object, mode: string, main: string) {
  return DIRECTORIES.flatMap((cwd) => {
    const own = ['.env', '.env.local', `.env.${mode}`].filter((one) => join(cwd, one) in files);
    const loaded = own.filter(() => random.int(4) > 0);
    const ways = [
      [
        'node',
        main,
        oneOf(random, ['dotenv', 'expand', 'dotenvx']),
        ...(loaded.length > 0 ? loaded.toReversed() : ['.env']),
      ],
      ['node', main, 'next'],
      ['node', ...loaded.map((one) => `--env-file=${one}`), main],
    ];
    return ways.map((words) => ({
      cwd,
      words: random.int(2) === 0 ? words : ['sh', '-c', words.join(' ')],
    }));
  });
}

const withoutAddress = (url?: string) => url?.replace(/^rediss?:(\/\/(.*@)?)[^/?]*/, '$1');
const addressIn = (url: string) =>
  new URL(url).host.replace(/^(127\.0\.0\.1|\[::1\])/, 'localhost');

for (const seed of quarterOf(simulationSeeds(8, 30, 150))) {
  t.test(`SEED=${seed}`, needsOwnNetwork(), async (t) => {
    const random = new Random(seed);
    const [subcommand, mode] = oneOf(random, Object.entries(MODES));
    const files = filesFor(random);
    const own = { 'main.cjs': PROGRAM, 'all.cjs': DRIVER, 'probe.cjs': PROBE, ...WORKTREE };
    const { cwd, run, write } = project(t, { ...files, ...own });
    for (const directory of [...DIRECTORIES, '.git'])
      mkdirSync(join(cwd, directory), { recursive: true });
    for (const name of ['dotenv', 'dotenv-expand', '@dotenvx', '@next'])
      symlinkSync(join(ROOT, 'node_modules', name), join(cwd, 'node_modules', name));
    const programs = programsFor(random, files, mode, join(cwd, 'main.cjs'));
    write('programs.json', programs);
    const under = (...command) =>
      run([...OWN_NETWORK, ...VALKEY_TS, subcommand, '--', ...command], {
        CONNECTS: '1',
        NODE_ENV: mode,
      });
    const ofMode = Object.entries(files).flatMap(([path, text]) =>
      new RegExp(`env(\\.local|\\.${mode})?$`).test(path) ? text.split('\n') : [],
    );

    // What a program outside Node gets.
    let plain = await under('env');
    if (plain.code !== 0) {
      t.matchStrict(plain, { code: 1, stdout: '', stderr: /packages disagree on/ });
      t.ok(ofMode.some((line) => line.includes('.invalid')));
      write('valkey-ts.config.json', /\{.*\}/.exec(plain.stderr)[0]);
      plain = await under('env');
    }
    t.equal(plain.code, 0, plain.stderr);
    const given = Object.fromEntries(plain.stdout.split('\n').map((line) => line.split(/=(.*)/)));
    t.notMatch(plain.stdout.replace(/^VALKEY_TS_.*/gm, ''), /\.invalid/);
    for (const name of NAMES.filter((one) => one in given && !USUAL.test(one))) {
      if (/^(NODE_OPTIONS|JOBS_REDIS)/.test(name)) continue;
      const values = ofMode.filter((line) => line.startsWith(`${name}=redis`));
      const formOf = (url) => withoutAddress(url).replace(/tag=.*/, '');
      const forms = values.map((line) => formOf(line.slice(name.length + 1)));
      t.ok(forms.includes(formOf(given[name])), `${name} is of a file of the mode`);
    }

    const parsed = ({ stderr, stdout }) => JSON.parse(stdout || stderr).map(JSON.parse);
    const alone = parsed(await run(['node', 'all.cjs'], { NODE_ENV: mode }));
    const seen = parsed(await under('node', 'all.cjs'));
    const serverAt = new Map();
    for (const [i, { env, headerSize, servers }] of seen.entries()) {
      const title = `${programs[i].cwd}: ${programs[i].words.join(' ')}`;
      const expected = alone[i].env;
      const essence = (all) =>
        NAMES.filter((name) => expected[name] !== undefined).map((name) =>
          withoutAddress(all[name]),
        );
      t.strictSame([headerSize, essence(env)], [alone[i].headerSize, essence(expected)], title);
      const added = Object.keys(env).filter((name) => !(name in expected || USUAL.test(name)));
      t.strictSame(added, [], `${title} gets no other variable`);
      for (const name of URLS.filter((one) => one in env)) {
        t.match(servers[name], /^[\da-f]{40}$/, `${title} reaches ${name}`);
        if (USUAL.test(name)) continue;
        const address = addressIn(expected[name]);
        t.equal(serverAt.getOrInsert(address, servers[name]), servers[name], `${address} is one`);
      }
    }
    t.equal(new Set(serverAt.values()).size, serverAt.size, 'two addresses are two servers');

    const explained = async (name) =>
      explainedServers((await run([...VALKEY_TS, name, '--explain'])).stdout);
    const probed = async (running) => numbered(JSON.parse((await running).stdout));
    const [plan, probe] = [await explained(subcommand), ['probe.cjs', ...PROBED]];
    t.equal(plan.at(-1), -1, 'a worktree adds no server');
    t.strictSame(await probed(under('node', ...probe)), plan, 'the run does as explained');
    const preset = run([...OWN_NETWORK, 'node', '--import=valkey-ts/register', ...probe]);
    t.strictSame(await probed(preset), await explained('exec'), 'so does the preset');
    for (const path of Object.keys(files)) if (/\.(test|development)$/.test(path)) write(path, '');
    const [ofTests, ofUp] = [await explained('exec'), await explained('up')];
    t.strictSame(
      ofUp[0] < 0 ? ofTests.with(0, -1) : ofTests,
      ofUp,
      'with the same files, so does up',
    );
  });
}
