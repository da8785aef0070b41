/** All text parameters get an awkward value at once. The server and then Valkey must start from the files that result. */
import { type ChildProcess, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { byteString, fromByteString } from '../../../protocol/bytes/bytes.js';
import { quoted } from '../../../protocol/split-words.js';
import { Config } from '../../../server/config/config.js';
import { InvalidSetting } from '../../../server/config/parameters/parameter.js';
import { PARAMETERS } from '../../../server/config/parameters/table.js';
import { AWKWARD_TEXTS, MIXED_TEXT } from '../../helpers/awkward-texts.js';
import { closing } from '../../helpers/closing.js';
import { formCluster, startClusterNode } from '../../helpers/cluster-nodes.js';
import { endWithParent } from '../../helpers/end-with-parent.js';
import { IS_FULL_RUN } from '../../helpers/long-run.js';
import { freePort } from '../../helpers/ports.js';
import { killAtTeardown, programCommand, temporaryFolder } from '../../helpers/program.js';
import { findReference } from '../../helpers/reference.js';
import { until, untilReply } from '../../helpers/until.js';
import { connect } from '../../helpers/wire.js';

/** In the ordinary run, the second is accepted by nodes.conf, and the third needs quotes only because of its apostrophe. */
const TEXTS = IS_FULL_RUN ? AWKWARD_TEXTS : [MIXED_TEXT, byteString('Zürich'), "a'b"];
const VALKEY = findReference()?.server;
/** These must name something that the system has. */
const OF_THE_SYSTEM =
  /^(bind-source-addr|unixsocket(group)?|cluster-announce-ip|tls-protocols)$|cpulist$/;

/** The text parameters that accept this text, and that Valkey has too. Each value differs, because some name files. */
function settingsWith(text: string): Map<string, string> {
  const settings = new Map<string, string>();
  for (const [name, { facts, since }] of PARAMETERS) {
    if (facts?.type !== 'string' || since || OF_THE_SYSTEM.test(name)) continue;
    const value = `${text}${settings.size}${text}`;
    try {
      new Config().load(name, [value]);
      settings.set(name, value);
    } catch (error) {
      if (!(error instanceof InvalidSetting)) throw error;
    }
  }
  return settings;
}

/** A configuration file in a directory of its own, and a way to run servers with it. */
async function prepare(t, text: string, more: Record<string, string | number>) {
  const [home, port] = [temporaryFolder(t), await freePort()];
  const [dir, file] = [join(home, `d${fromByteString(text)}`), join(home, 'valkey.conf')];
  const settings = settingsWith(text);
  mkdirSync(dir);
  // Valkey would otherwise drop the password.
  const hash = createHash('sha256').update(settings.get('requirepass'), 'latin1').digest('hex');
  writeFileSync(
    join(dir, fromByteString(settings.get('aclfile'))),
    `user default on #${hash} ~* &* +@all\n`,
  );
  const all = { ...Object.fromEntries(settings), dir: byteString(dir), port, ...more };
  const lines = Object.entries(all).map(([name, value]) => `${name} ${quoted(`${value}`)}\n`);
  writeFileSync(file, lines.join(''));
  const start = async ([program, ...words]: string[], ...args: string[]) => {
    const child = spawn(program, [...words, file, ...args], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    let errors = '';
    child.stderr.on('data', (text) => (errors += text));
    endWithParent(child);
    killAtTeardown(t, child);
    let wire = null;
    await until(async () => {
      if (child.exitCode !== null) throw new Error(`${program} has not started: ${errors}`);
      // A supervisor first listens on the port itself, to see whether it is free.
      wire = await connect(port).catch(() => null);
      return wire?.send(['PING']).then(Boolean, () => false);
    });
    closing(t, wire);
    const ask = async (...words: string[]) =>
      (await wire.send(words.map((word) => Buffer.from(word, 'latin1')))).toString('latin1');
    await ask('AUTH', settings.get('requirepass'));
    return { ask, stop: () => stop(child) };
  };
  return { dir, file, settings, start };
}

async function stop(child: ChildProcess): Promise<void> {
  child.kill('SIGTERM');
  await once(child, 'exit');
}

async function answers(ask, requests: readonly string[][]): Promise<string[]> {
  const all = [];
  for (const request of requests) all.push(`${request}: ${await ask(...request)}`);
  // ACL GETUSER of Valkey 9.1 has no field for roles.
  return all.map((one) => one.replace(/: \*16(.*)\$5\r\nroles\r\n\*0\r\n$/s, ': *14$1'));
}

for (const text of TEXTS) {
  for (const args of [[], ['--shards', '1']]) {
    if (!IS_FULL_RUN && args.length > 0 && text !== MIXED_TEXT) continue;
    t.test(`the files of a cluster node with ${JSON.stringify(text)} ${args}`, async (t) => {
      const isSupervised = args.length > 0;
      const { dir, settings, start } = await prepare(t, text, {
        appendonly: 'yes',
        'cluster-enabled': 'yes',
        'cluster-port': await freePort(),
      });
      const first = await start(programCommand(), ...args);
      if (!isSupervised) await first.ask('CLUSTER', 'ADDSLOTSRANGE', '0', '16383');
      await untilReply(() => first.ask('SET', 'k', 'v'), /OK/);
      const word = text.replace(/[\t-\r ]/g, '');
      const rules = ['on', `>${text}`, `~${word}`, `&${word}`, `(${quoted(`~${word}`)} +get)`];
      for (const request of [
        ['ACL', 'SETUSER', word, ...rules],
        ['ACL', 'SAVE'],
        ['CONFIG', 'REWRITE'],
      ])
        t.equal(await first.ask(...request), '+OK\r\n', `${request}`);
      // The supervisor gives each node its own paths.
      const names = [...settings.keys()].filter(
        (name) => !isSupervised || !/file$|-dir$/.test(name),
      );
      const requests = [
        ['GET', 'k'],
        ['CLUSTER', 'MYID'],
        ['ACL', 'GETUSER', word],
        ...names.map((name) => ['CONFIG', 'GET', name]),
      ];
      const before = await answers(first.ask, requests);
      await first.stop();
      const ofNode = [
        '--dir',
        join(dir, 'shard-0'),
        '--aclfile',
        join(dir, fromByteString(settings.get('aclfile'))),
      ];
      for (const [command, more] of [
        [programCommand(), args],
        ...(VALKEY ? [[[VALKEY], isSupervised ? ofNode : []]] : []),
      ]) {
        const { ask, stop } = await start(command, ...more);
        await untilReply(() => ask('GET', 'k'), /^\$/);
        t.strictSame(await answers(ask, requests), before, `${command}`);
        await stop();
      }
    });
  }

  t.test(`the file of a Sentinel with ${JSON.stringify(text)}`, async (t) => {
    const { file, settings, start } = await prepare(t, text, {});
    const first = await start(programCommand(), '--sentinel');
    const name = /[^ -\xff]/.test(text) ? 'plain' : text;
    for (const request of [
      ['MONITOR', name, '127.0.0.1', `${await freePort()}`, '1'],
      ['SET', name, 'auth-user', name, 'auth-pass', name, 'rename-command', name, `${name}2`],
      ...['announce-ip', 'sentinel-user', 'sentinel-pass'].map((one) => [
        'CONFIG',
        'SET',
        one,
        name,
      ]),
    ])
      t.equal(await first.ask('SENTINEL', ...request), '+OK\r\n', `${request}`);
    const requests = [
      ['ROLE'],
      ['SENTINEL', 'MYID'],
      ...['announce-ip', 'sentinel-user', 'sentinel-pass'].map((one) => [
        'SENTINEL',
        'CONFIG',
        'GET',
        one,
      ]),
      ['AUTH', settings.get('requirepass')],
    ];
    const before = await answers(first.ask, requests);
    await first.stop();
    // No command shows these.
    const secrets = () => readFileSync(file, 'latin1').match(/^sentinel (auth-|rename-).*/gm);
    const written = secrets();
    for (const command of [programCommand(), ...(VALKEY ? [[VALKEY]] : [])]) {
      const { ask, stop } = await start(command, '--sentinel');
      t.strictSame(await answers(ask, requests), before, `${command}`);
      t.equal(await ask('SENTINEL', 'FLUSHCONFIG'), '+OK\r\n');
      await stop();
      if (command[0] !== VALKEY) t.strictSame(secrets(), written);
    }
  });
}

t.test(
  'a text that nodes.conf cannot hold reaches neither that file nor other nodes',
  async (t) => {
    const [zone, address] = ['availability-zone', 'cluster-announce-client-ipv6'];
    const dirs = [temporaryFolder(t), temporaryFolder(t)];
    const ours = await startClusterNode(t, 'ours', {
      [zone]: 'a,b',
      [address]: 'fe80::1%lo',
      dir: dirs[0],
    });
    const other = await startClusterNode(t, VALKEY ? 'real' : 'ours', { dir: dirs[1] });
    t.matchStrict(ours.log(), /not told this node's availability-zone[\s\S]*client-ipv6/);
    t.matchStrict(await ours.ask(`CONFIG SET ${zone} c,d`), /^-ERR .*nodes.conf cannot hold/);
    t.matchStrict(
      await ours.ask(`CONFIG SET ${address} fe80::2%lo`),
      /^-ERR .*nodes.conf cannot hold/,
    );
    // It travels in the same packets as the others would.
    await ours.ask('CONFIG SET cluster-announce-human-nodename first');
    await formCluster([ours, other]);
    for (const [i, node] of [ours, other].entries()) {
      const saved = () => readFileSync(join(dirs[i], 'nodes.conf'), 'latin1');
      await until(
        async () => (await node.ask('CLUSTER SAVECONFIG')) !== '' && saved().includes('=first'),
      );
      t.notMatch(saved(), /a,b|%/);
    }
  },
);
