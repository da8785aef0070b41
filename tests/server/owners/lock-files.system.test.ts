/** Locks on network shares, and the files that the locks of other users leave. */
import { chmodSync, chownSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { freePort } from '../../helpers/ports.js';
import { temporaryFolder } from '../../helpers/program.js';
import { project, VALKEY_TS } from '../../helpers/project.js';
import { NEEDS_SHARES, shareLibrary } from '../../helpers/shares.js';
import { NEEDS_USERS, start, tryStart } from './tenant.js';

const LOCK = '.valkey-ts-dump.rdb.lock';

t.jobs = 3;

t.test('on SMB, a lone server starts, and a second one is rejected', NEEDS_SHARES, async (t) => {
  const [dir, preload] = [temporaryFolder(t), shareLibrary(t, 'SMB')];
  for (const [first, second] of [[preload, preload], [preload], [undefined, preload]]) {
    const server = await start(t, dir, { port: await freePort(), preload: first });
    t.equal(await server.ask('SAVE'), '+OK');
    t.match(
      await tryStart(t, dir, { port: await freePort(), preload: second }),
      'another server uses it',
    );
    await server.end('SIGTERM');
    t.notMatch(server.log(), /lock/);
  }
  t.strictSame(readdirSync(dir), ['dump.rdb']);
});

for (const share of ['NFS without locks', 'FUSE without locks'] as const) {
  t.test(`on ${share}, a server says so once, and up is rejected`, NEEDS_SHARES, async (t) => {
    const [dir, preload] = [temporaryFolder(t), shareLibrary(t, share)];
    const unfinished = 'temp-1.0123abcd.rdb';
    writeFileSync(join(dir, unfinished), '');
    const config = {
      appendonly: 'yes',
      'cluster-enabled': 'yes',
      'cluster-port': `${await freePort()}`,
    };
    const server = await start(t, dir, { config, port: await freePort(), preload });
    t.equal(await server.ask('SAVE'), '+OK');
    await server.end('SIGTERM');
    t.equal(server.log().match(/has no locks/g).length, 1);
    t.strictSame(readdirSync(dir), ['appendonlydir', 'dump.rdb', 'nodes.conf', unfinished]);
    for (const words of [['up'], ['up', '-d']]) {
      const result = await project(t).run(
        [...VALKEY_TS, ...words, '--port', `${await freePort()}`],
        { LD_PRELOAD: preload },
      );
      t.matchStrict(result, { code: 1, stderr: /\.valkey has no locks, which up needs/ });
    }
  });
}

for (const [name, [uid, gid, mode], killed, next, expected] of [
  ['its owner', [4321, 4321, 0o755], 0, 4321, 0o600],
  ['its group', [0, 4321, 0o775], 0, 4321, 0o660],
  ['everybody', [0, 0, 0o777], 4322, 4321, 0o666],
  ['an owner outside its group', [4321, 4322, 0o775], 4322, 4321, 0o666],
]) {
  t.test(
    `an abandoned lock is free for ${name}, who may write the directory`,
    NEEDS_USERS,
    async (t) => {
      const dir = temporaryFolder(t);
      chownSync(dir, uid, gid);
      chmodSync(dir, mode);
      await (await start(t, dir, { port: await freePort(), user: killed })).end('SIGKILL');
      t.equal(statSync(join(dir, LOCK)).mode & 0o777, expected);
      const server = await start(t, dir, { port: await freePort(), user: next });
      t.match(
        await tryStart(t, dir, { port: await freePort(), user: killed }),
        'another server uses it',
      );
      await server.end('SIGTERM');
      t.strictSame(readdirSync(dir), ['dump.rdb']);
    },
  );
}

for (const [name, text, mode] of [
  ['closed', '', 0o600],
  ['filled', 'x'.repeat(200), 0o666],
]) {
  t.test(
    `a lock file that is ${name} stays, and the message says to remove it`,
    NEEDS_USERS,
    async (t) => {
      const dir = temporaryFolder(t);
      chownSync(dir, 4321, 4321);
      writeFileSync(join(dir, LOCK), text);
      chmodSync(join(dir, LOCK), mode);
      for (const config of [{}, { appendonly: 'yes' }]) {
        const message = await tryStart(t, dir, { config, port: await freePort(), user: 4321 });
        t.matchStrict(
          message,
          RegExp(`${LOCK}: .*If no server uses that directory, remove the file`),
        );
      }
      rmSync(join(dir, LOCK));
      t.equal(
        await (await start(t, dir, { port: await freePort(), user: 4321 })).ask('SAVE'),
        '+OK',
      );
    },
  );
}
