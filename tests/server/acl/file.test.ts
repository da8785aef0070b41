/** The ACL file, and users in the configuration file. */
import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { createServer } from '../../../in-process/index.js';
import { refusalOf, startServer } from '../../helpers/server.js';
import { slowTest } from '../../helpers/slow.js';

t.test('ACL SAVE writes what ACL LOAD reads', async (t) => {
  const dir = t.testdir({ 'users.acl': 'user ada on nopass ~a +get\n\n' });
  const { call, server } = await startServer(t, { config: { dir, aclfile: 'users.acl' } });
  t.strictSame(await call('ACL', 'USERS'), ['ada', 'default']);
  await call('ACL', 'SETUSER', 'bob', 'on', '>p', '(~x +get)');
  t.equal(await call('ACL', 'SAVE'), 'OK');
  const saved = await call('ACL', 'LIST');
  t.equal(readFileSync(join(dir, 'users.acl'), 'utf8'), `${(saved as string[]).join('\n')}\n`);
  t.strictSame(
    readdirSync(dir).filter((name) => name.includes('tmp')),
    [],
  );
  const [ada, bob] = [server.client({ user: 'ada' }), server.client({ user: 'bob' })];
  await call('ACL', 'SETUSER', 'ada', '+@all');
  writeFileSync(join(dir, 'users.acl'), 'user ada on nopass ~b +get\nuser eve on\n');
  t.equal(await call('ACL', 'LOAD'), 'OK');
  t.strictSame(await call('ACL', 'USERS'), ['ada', 'default', 'eve']);
  t.equal(await ada.call('GET', 'b'), null, 'connected clients have the new rights');
  t.equal(bob.isClosed, true, 'clients of users that are gone are closed');
});

t.test('a file with errors changes nothing, and all errors are reported', async (t) => {
  const dir = t.testdir({ 'users.acl': 'user ada on' });
  const { call } = await startServer(t, { config: { dir, aclfile: 'users.acl' } });
  const lines = ['user ada on foo bar +nosuch', 'users', 'user ada on', 'user bob (+get'];
  writeFileSync(join(dir, 'users.acl'), lines.join('\n'));
  t.equal(
    await refusalOf(call('ACL', 'LOAD')),
    [
      'ERR users.acl:1: Syntax error.',
      "users.acl:1: Error in applying operation '+nosuch': Unknown command or category name in ACL.",
      'users.acl:2 should start with user keyword followed by the username.',
      "WARNING: Duplicate user 'ada' found on line 3.",
      'users.acl:4: Unmatched parenthesis in selector definition.WARNING: ACL errors detected, no change to the previously active ACL rules was performed',
    ].join(' '),
  );
  t.strictSame(await call('ACL', 'USERS'), ['ada', 'default']);
  await t.rejects(
    createServer({ config: { save: '', dir, aclfile: 'users.acl' } }),
    /users\.acl:1: Syntax error/,
  );
});

t.test('without an ACL file, users can be neither loaded nor saved', async (t) => {
  const { call } = await startServer(t);
  for (const word of ['LOAD', 'SAVE']) {
    t.match(
      await refusalOf(call('ACL', word)),
      /^ERR This instance is not configured to use an ACL file/,
    );
  }
});

t.test('the option `users` refuses invalid rules, and `reset` restores its users', async (t) => {
  await t.rejects(
    createServer({ users: { ada: 'on foo' } }),
    /the rule 'foo' of user ada is invalid/,
  );
  const { call, server } = await startServer(t, { users: { ada: 'on +get' } });
  await call('ACL', 'SETUSER', 'ada', '-get');
  await call('ACL', 'SETUSER', 'bob');
  server.reset();
  t.strictSame(await call('ACL', 'LIST'), [
    'user ada on resetchannels -@all +get',
    'user default on nopass ~* &* +@all',
  ]);
  t.throws(() => server.client({ user: 'bob' }), /there is no user 'bob'/);
});

t.test(
  'ACL SAVE keeps the mode and the comments, and writes only what can be loaded',
  async (t) => {
    const dir = t.testdir({ 'users.acl': '# for reports\nuser eve on\n# the end\n' });
    const path = join(dir, 'users.acl');
    chmodSync(path, 0o600);
    const { mode } = statSync(path);
    const { call } = await startServer(t, { config: { dir, aclfile: 'users.acl' } });
    await call('ACL', 'SETUSER', '', 'on');
    t.match(await refusalOf(call('ACL', 'SETUSER', 'eve', '+select|0\nuser x on')), /Syntax error/);
    await call('ACL', 'SAVE');
    t.equal(statSync(path).mode, mode);
    t.match(readFileSync(path, 'utf8'), /\n# for reports\nuser eve on [^\n]*\n# the end\n$/);
    await call('ACL', 'LOAD');
    t.strictSame(await call('ACL', 'USERS'), ['', 'default', 'eve']);
  },
);

// In quadratic time the file takes many minutes, and the test times out.
slowTest('long lists of rules are applied or refused in linear time', async (t) => {
  const many = (rule: (i: number) => string) => Array.from({ length: 50_000 }, (_, i) => rule(i));
  const kinds = [(i) => `~k${i}`, (i) => `&c${i}`, (i) => `>p${i}`, (i) => `+select|${i}`];
  const rules = kinds.flatMap(many);
  const dir = t.testdir({ 'users.acl': `user ada ${rules.join(' ')} ${'(+get) '.repeat(20_000)}` });
  const { call } = await startServer(t, { config: { dir, aclfile: 'users.acl' } });
  t.equal(await call('ACL', 'DRYRUN', 'ada', 'SELECT', '15'), 'OK');
  const open = call('ACL', 'SETUSER', 'bob', '(', ...Array(20_000).fill('+get'));
  t.match(await refusalOf(open), /Unmatched parenthesis/);
});

t.test('an unusable ACL file changes no user and leaves no temporary file', async (t) => {
  const dir = t.testdir({ 'users.acl': 'user ada on' });
  const path = join(dir, 'users.acl');
  const { call } = await startServer(t, { config: { dir, aclfile: 'users.acl' } });
  for (const [text, reason] of [
    ['role', /:1: role line requires a role name/],
    ['user a\0b on', /contains invalid characters/],
    ['user bob "on"', /quotes are read as part of the word/],
    ['user bob \u2013get', /\(U\+2013\) is read as part of a word/],
  ] as const) {
    writeFileSync(path, text);
    t.matchStrict(await refusalOf(call('ACL', 'LOAD')), reason);
  }
  rmSync(path);
  t.match(await refusalOf(call('ACL', 'LOAD')), /opening file 'users.acl': No such file/);
  mkdirSync(path);
  t.match(await refusalOf(call('ACL', 'SAVE')), /^ERR There was an error trying to save the ACLs/);
  t.strictSame(readdirSync(dir), ['users.acl']);
  rmSync(path, { recursive: true });
  t.equal(await call('ACL', 'SAVE'), 'OK');
  t.equal(await call('ACL', 'LOAD'), 'OK');
  t.strictSame(await call('ACL', 'USERS'), ['ada', 'default']);
});
