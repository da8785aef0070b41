/** The rules of users: what ACL LIST shows of them, and which are refused. The texts are those of Valkey. */
import t from 'tap';
import { refusalOf, startServer } from '../../helpers/server.js';

const HASH = 'a'.repeat(64);
/** The hash of `p`. */
const P = '148de9c5a7a44d19e56cd9ae1a554bf67847afb0c58f6e12fa29ac7ddfca9940';

t.test('ACL LIST shows the rules in one form, however they were given', async (t) => {
  const { call } = await startServer(t);
  const cases: readonly (readonly [rules: string, shown: string])[] = [
    ['', 'off resetchannels -@all'],
    ['on >p >p allkeys allchannels allcommands', `on #${P} ~* &* +@all`],
    ['on >p nopass ~a ~a %R~b %W~b %R~c', 'on nopass ~a ~b %R~c resetchannels -@all'],
    [
      '&x &y &x +GET +config|get +CONFIG -config|set',
      'off resetchannels &x &y -@all +get +config -config|set',
    ],
    ['+@all -@dangerous +keys -@dangerous', 'off resetchannels +@all +keys -@dangerous'],
    ['+select|0 +select|1', 'off resetchannels -@all +select|0 +select|1'],
    ['~f(x)', 'off ~f(x) resetchannels -@all'],
    ['db=3,1,1', 'off resetchannels db=1,3 -@all'],
    ['resetdbs', 'off resetchannels resetdbs -@all'],
    [
      '~x (~y +get) ( %R~z +@read )',
      'off ~x resetchannels -@all (~y resetchannels -@all +get) (%R~z resetchannels -@all +@read)',
    ],
    ['on >p ~x (~y) reset', 'off resetchannels -@all'],
  ];
  for (const [rules, shown] of cases) {
    await call('ACL', 'SETUSER', 'ada', 'reset', ...rules.split(' '));
    t.strictSame(
      await call('ACL', 'LIST'),
      [`user ada ${shown}`, 'user default on nopass ~* &* +@all'],
      rules,
    );
  }
});

t.test('ACL SETUSER refuses a rule with its reason, and then changes nothing', async (t) => {
  const { call } = await startServer(t);
  await call('ACL', 'SETUSER', 'ada', 'on', '~*', '&*');
  const before = await call('ACL', 'LIST');
  const cases: readonly (readonly [rule: string, reason: RegExp])[] = [
    ['foo', /^ERR Error in ACL SETUSER modifier 'foo': Syntax error$/],
    ['+nosuch', /Unknown command or category name in ACL$/],
    ['-select|0', /Unknown command or category name in ACL$/],
    ['+@nosuch', /Unknown command or category name in ACL$/],
    ['+config|nosuch', /Unknown command or category name in ACL$/],
    ['+config|get|x', /Allowing first-arg of a subcommand is not supported$/],
    ['+get|', /Syntax error$/],
    ['~a', /Adding a pattern after the \* pattern \(or the 'allkeys' flag\)/],
    ['&a', /Adding a pattern after the \* pattern \(or the 'allchannels' flag\)/],
    ['<p', /The password you are trying to remove from the user does not exist$/],
    ['#abc', /must be exactly 64 characters/],
    [`#${HASH.toUpperCase()}`, /must be exactly 64 characters/],
    ['x+get)', /Syntax error$/],
    ['(%X~a)', /Syntax error$/],
    ['("~a b")', /Syntax error$/],
    ['("&a b")', /Syntax error$/],
    ['db=1,', /Syntax error$/],
    ['db=-1', /The provided database ID is out of range$/],
    ['(+get', /^ERR Unmatched parenthesis in acl selector starting at '\(\+get'\.$/],
  ];
  for (const [rule, reason] of cases) {
    t.matchStrict(await refusalOf(call('ACL', 'SETUSER', 'ada', 'off', rule)), reason);
  }
  t.strictSame(await call('ACL', 'LIST'), before);
  t.match(await refusalOf(call('ACL', 'SETUSER', 'a b')), /Usernames can't contain spaces/);
  t.match(await refusalOf(call('ACL', 'DELUSER', 'ada', 'default')), /cannot be removed$/);
  t.strictSame(await call('ACL', 'USERS'), ['ada', 'default']);
});

t.test('ACL GETUSER shows each selector', async (t) => {
  const { call } = await startServer(t);
  await call('ACL', 'SETUSER', 'ada', 'on', 'nopass', `#${HASH}`, '%R~a', '+get', '(~b db=2 +set)');
  t.strictSame(await call('ACL', 'GETUSER', 'ada'), [
    ...['flags', ['on'], 'passwords', [HASH]],
    ...['commands', '-@all +get', 'keys', '%R~a', 'channels', '', 'databases', 'alldbs'],
    'selectors',
    [['commands', '-@all +set', 'keys', '~b', 'channels', '', 'databases', 'db=2']],
    ...['roles', []],
  ]);
  t.equal(await call('ACL', 'GETUSER', 'nobody'), null);
});

t.test(
  'a category stands for the commands of the moment: also for one that is defined later',
  async (t) => {
    const { call, server } = await startServer(t, {
      users: { all: 'on nopass +@all ~* &*', few: 'on nopass +@read ~*' },
    });
    server.defineCommand({ name: 'greet', arity: 1, flags: ['readonly'] }, () => 'hello');
    t.equal(await server.client({ user: 'all' }).call('GREET'), 'hello');
    t.equal(await server.client({ user: 'few' }).call('GREET'), 'hello');
    await call('ACL', 'SETUSER', 'few', '-greet');
    t.match(await refusalOf(server.client({ user: 'few' }).call('GREET')), /^NOPERM User few/);
  },
);

t.test('ACL CAT, GENPASS and WHOAMI', async (t) => {
  const { call, server } = await startServer(t, { users: { ada: 'on +acl' } });
  t.equal(((await call('ACL', 'CAT')) as unknown[]).length, 22);
  t.ok(((await call('ACL', 'CAT', 'GEO')) as unknown[]).includes('geoadd'));
  t.equal(await refusalOf(call('ACL', 'CAT', 'x')), "ERR Unknown category 'x'");
  t.match(await call('ACL', 'GENPASS'), /^[0-9a-f]{64}$/);
  t.match(await call('ACL', 'GENPASS', '5'), /^[0-9a-f]{2}$/);
  t.match(await refusalOf(call('ACL', 'GENPASS', '4097')), /up to 4096$/);
  t.equal(await server.client({ user: 'ada' }).call('ACL', 'WHOAMI'), 'ada');
});
