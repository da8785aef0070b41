/** ACL roles and ACL DIGEST. */

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { closing } from '../../helpers/closing.js';
import { startForLines } from '../../helpers/lines.js';
import { freePort } from '../../helpers/ports.js';
import { startProgram, temporaryFolder } from '../../helpers/program.js';
import { connect } from '../../helpers/wire.js';

const READER = 'role reader ~a:* resetchannels -@all +get';
const DEFAULT = 'user default on nopass ~* &* +@all';

t.test(
  'a user may do what its own selectors or one of its roles allows, from now on',
  async (t) => {
    const { expect, say, server } = await startForLines(t);
    await expect([
      ['ACL SETROLE reader ~a:* +get', 'OK'],
      ['ACL SETROLE writer ~b:* +set (~c +del)', 'OK'],
      ['ACL SETUSER ada on nopass +ping role=writer,reader,writer', 'OK'],
    ]);
    const ada = server.client({ user: 'ada' });
    const may = (line: string) =>
      ada.call(...line.split(' ')).then(
        () => true,
        () => false,
      );
    const rights = () => Promise.all(['PING', 'GET a:1', 'GET b:1', 'SET b:1 v', 'DEL c'].map(may));
    t.strictSame(await rights(), [true, true, false, true, true]);
    await say('ACL SETROLE reader ~b:*');
    await say('ACL SETROLE writer clearselectors');
    t.strictSame(await rights(), [true, true, true, true, false]);
    await say('ACL SETUSER ada role=reader');
    t.strictSame(await rights(), [true, true, true, false, false]);
    await say('ACL SETUSER ada resetroles');
    t.strictSame(await rights(), [true, false, false, false, false]);
  },
);

t.test('roles are shown, refused and removed', async (t) => {
  const { expect, inBothProtocols, say, server } = await startForLines(t);
  const modifier = (kind: string, rule: string, fault = 'Syntax error') =>
    `ERR Error in ACL ${kind} modifier '${rule}': ${fault}`;
  await expect([
    ['ACL SETROLE reader ~a:* +get', 'OK'],
    ['ACL SETROLE idle', 'OK'],
    ['ACL SETUSER ada role=reader', 'OK'],
    ...['on', '>p', 'nopass', 'reset', 'role=idle', 'resetroles', 'sanitize-payload'].map(
      (rule) => [`ACL SETROLE reader +set ${rule}`, modifier('SETROLE', rule)] as const,
    ),
    ['ACL SETUSER ada role=idle,', modifier('SETUSER', 'role=idle,')],
    [
      'ACL SETUSER ada role=Idle',
      modifier('SETUSER', 'role=Idle', 'The specified ACL role does not exist'),
    ],
    ['ACL SETROLE ""', "ERR Role names can't be empty"],
    ['ACL SETROLE a,b', "ERR Role names can't contain commas"],
    ["ACL SETROLE a'b", "ERR Role names can't contain quotes or backslashes"],
    ['ACL SETROLE é', 'ERR Role names can only contain printable ASCII characters'],
    [
      'ACL DELROLE idle reader',
      "ERR Role 'reader' is assigned to one or more users. Remove it from them first.",
    ],
    ['ACL ROLES', ['idle', 'reader']],
    ['ACL DELROLE idle idle none', 1],
    ['ACL GETROLE idle', null],
    [
      'ACL GETROLE reader',
      [
        'commands',
        '-@all +get',
        'keys',
        '~a:*',
        'channels',
        '',
        'databases',
        'alldbs',
        'selectors',
        [],
        'users',
        ['ada'],
      ],
    ],
    ['ACL LIST', [READER, 'user ada off resetchannels -@all role=reader', DEFAULT]],
  ]);
  t.matchStrict(await inBothProtocols('ACL GETUSER ada'), [
    /^\*16 .* roles \*1 \$6 reader$/,
    /^%8 /,
  ]);
  await say('ACL SETUSER ada reset');
  t.strictSame((await say('ACL GETUSER ada')).slice(-2), ['roles', []]);
  await server.reset();
  t.strictSame(await say('ACL ROLES'), []);
});

t.test('a subscriber is closed when its role loses the channel', async (t) => {
  const { port, say } = await startForLines(t);
  await say('ACL SETROLE listener +subscribe &a &b');
  await say('ACL SETUSER ada on nopass role=listener');
  const wire = closing(t, await connect(port));
  await wire.pipeline([
    ['AUTH', 'ada', ''],
    ['SUBSCRIBE', 'a'],
  ]);
  await say('ACL SETROLE listener resetchannels &a');
  t.equal(await say('PUBLISH a m'), 1);
  await Promise.all([once(wire.socket, 'close'), say('ACL SETROLE listener resetchannels')]);
  t.equal(await say('PUBLISH a m'), 0);
});

t.test('ACL DIGEST is the XOR of the SHA-256 of each line of ACL LIST', async (t) => {
  const { say } = await startForLines(t);
  const hashOf = (line: string) => createHash('sha256').update(line).digest();
  t.equal(await say('ACL DIGEST'), hashOf(DEFAULT).toString('hex'));
  await say('ACL SETROLE reader ~a:* +get');
  const both = hashOf(DEFAULT).map((byte, i) => byte ^ hashOf(READER)[i]);
  t.equal(await say('ACL DIGEST'), Buffer.from(both).toString('hex'));
});

t.test('an ACL file has roles in any order, and is loaded whole or not at all', async (t) => {
  const dir = temporaryFolder(t);
  const aclfile = join(dir, 'users.acl');
  const user = 'user reader on nopass resetchannels -@all +@pathhash +delex role=reader';
  writeFileSync(aclfile, `# the user\n${user}\n# the role\nROLE reader ~a:* +get\n`);
  const { say } = await startForLines(t, { aclfile, dir });
  t.equal(await say('ACL DRYRUN reader GET a:1'), 'OK');
  await say('ACL SAVE');
  t.equal(
    readFileSync(aclfile, 'utf8'),
    `# the role\n${READER}\n${DEFAULT}\n# the user\n${user}\n`,
  );
  for (const [text, error] of [
    [user, 'role does not exist'],
    [`${READER}\n${READER}`, "Duplicate role 'reader' found on line 2"],
    ['role r on', 'Syntax error'],
    ['role a,b', 'commas'],
  ]) {
    writeFileSync(aclfile, text);
    t.matchStrict(await say('ACL LOAD'), error);
  }
  t.strictSame(await say('ACL ROLES'), ['reader']);
  writeFileSync(aclfile, 'role other +ping\nuser reader on role=other');
  await say('ACL LOAD');
  t.match(await say('ACL DRYRUN reader GET a:1'), /no permissions/);
  t.strictSame(await say('ACL ROLES'), ['other']);
});

t.test('the configuration file has roles, and CONFIG REWRITE keeps them', async (t) => {
  const path = join(temporaryFolder(t), 'valkey.conf');
  const port = await freePort();
  writeFileSync(
    path,
    `port ${port}\nuser ada on nopass role=reader\nrole reader ~a:* +get\nrole gone\n`,
  );
  await startProgram(t, [path]).says('Ready to accept connections');
  const wire = closing(t, await connect(port));
  t.equal(`${await wire.send(['ACL', 'DRYRUN', 'ada', 'GET', 'a:1'])}`, '+OK\r\n');
  await wire.pipeline([
    ['ACL', 'DELROLE', 'gone'],
    ['CONFIG', 'REWRITE'],
  ]);
  t.strictSame(readFileSync(path, 'utf8').match(/^role .*|role=.*/gm), ['role=reader', READER]);
  writeFileSync(path, 'role r\nrole r\n');
  t.match(
    (await startProgram(t, [path]).ended()).stderr,
    'Duplicate role found. A role can only be defined once in config files',
  );
});
