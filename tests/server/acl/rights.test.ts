/** What users may do, on every way that a request takes. */
import t from 'tap';
import { refusalOf, startServer } from '../../helpers/server.js';

const NO_KEY = 'NOPERM No permissions to access a key';

t.test('keys are checked by what a command does with them', async (t) => {
  const { call, server } = await startServer(t, {
    users: { ada: 'on +@all %R~read:* %W~write:* ~both:*' },
  });
  const ada = server.client({ user: 'ada' });
  await call('RPUSH', 'read:list', '2', '1');
  await call('SET', 'read:x', '1');
  const allowed = [
    ['GET', 'read:x'],
    ['SET', 'write:x', '1'],
    ['SET', 'both:x', '1', 'GET'],
    ['COPY', 'read:x', 'write:y'],
    ['SORT', 'read:list', 'BY', 'nosort'],
    ['SORT', 'read:list', 'STORE', 'write:list'],
    ['EXISTS', 'write:x'],
  ];
  const denied = [
    ['GET', 'write:x'],
    ['SET', 'read:x', '1'],
    ['SET', 'write:x', '1', 'GET'],
    ['COPY', 'write:x', 'both:y'],
    ['SORT', 'read:list', 'STORE', 'read:sorted'],
    ['DEL', 'write:x', 'read:x'],
    ['GETDEL', 'write:x'],
    ['EVAL', 'return 1', '1', 'other'],
  ];
  for (const words of allowed) await t.resolves(ada.call(...words), words.join(' '));
  for (const words of denied) t.equal(await refusalOf(ada.call(...words)), NO_KEY, words.join(' '));
  t.match(await refusalOf(ada.call('SORT', 'read:list', 'GET', '#')), /GET option of SORT denied/);
  t.match(await refusalOf(ada.call('SORT', 'read:list', 'BY', 'w*')), /BY option of SORT denied/);
});

t.test('a request needs one selector that allows all of it', async (t) => {
  const { server } = await startServer(t, {
    users: { ada: 'on ~a +get (~b +set) (&news +publish)' },
  });
  const ada = server.client({ user: 'ada' });
  t.equal(await ada.call('GET', 'a'), null);
  t.equal(await ada.call('SET', 'b', '1'), 'OK');
  t.equal(await ada.call('PUBLISH', 'news', '1'), 0);
  t.equal(await refusalOf(ada.call('SET', 'a', '1')), NO_KEY);
  t.match(await refusalOf(ada.call('PUBLISH', 'other', '1')), /access a channel$/);
  t.match(
    await refusalOf(ada.call('INCR', 'a')),
    /^NOPERM User ada has no permissions to run the 'incr' command$/,
  );
});

t.test('databases are checked where a request names them', async (t) => {
  const { server } = await startServer(t, { users: { ada: 'on ~* +@all db=0,2' } });
  const ada = server.client({ user: 'ada' });
  const denied = 'NOPERM No permissions to access database';
  t.equal(await ada.call('SET', 'k', '1'), 'OK');
  t.equal(await ada.call('COPY', 'k', 'k', 'DB', '2'), 1);
  for (const words of [['SELECT', '1'], ['MOVE', 'k', '1'], ['SWAPDB', '0', '1'], ['FLUSHALL']]) {
    t.equal(await refusalOf(ada.call(...words)), denied, words.join(' '));
  }
  t.equal(await refusalOf(ada.call('COPY', 'k', 'k', 'DB', '2', 'DB', '1')), denied);
  t.equal(await refusalOf(ada.call('COPY', 'k', 'k', 'DB', '1', 'DB')), 'ERR syntax error');
  t.match(await refusalOf(ada.call('SELECT', '99')), /^ERR DB index is out of range/);
  await ada.call('MULTI');
  await ada.call('SELECT', '2');
  t.equal(await ada.call('GET', 'k'), 'QUEUED');
  t.strictSame(await ada.call('EXEC'), ['OK', '1']);
});

t.test('scripts have the rights of their caller', async (t) => {
  const { call, server } = await startServer(t, {
    users: { ada: 'on ~a +eval +get +function +fcall' },
  });
  await call(
    'FUNCTION',
    'LOAD',
    "#!lua name=l\nserver.register_function('f', function(k) return server.call('GET', k[1]) end)",
  );
  const ada = server.client({ user: 'ada' });
  t.equal(await ada.call('EVAL', "return server.call('GET', 'a')", '0'), null);
  t.match(
    await refusalOf(ada.call('EVAL', "return server.call('GET', 'b')", '0')),
    /^ERR ACL failure in script: No permissions to access a key/,
  );
  t.match(
    await refusalOf(ada.call('EVAL', "return server.call('SET', 'a', 1)", '0')),
    /ACL failure in script: User ada has no permissions to run the 'set'/,
  );
  t.equal(await ada.call('FCALL', 'f', '1', 'a'), null);
  const checks = "return {server.acl_check_cmd('GET', 'a'), server.acl_check_cmd('GET', 'b')}";
  t.strictSame(await ada.call('EVAL', checks, '0'), [1, null]);
});

t.test('rights that are lost count at EXEC, and when a blocked client wakes up', async (t) => {
  const { call, server } = await startServer(t, { users: { ada: 'on ~* +@all' } });
  const [blocked, ada] = [server.client({ user: 'ada' }), server.client({ user: 'ada' })];
  const popped = refusalOf(blocked.call('BLPOP', 'list', '0'));
  await ada.call('MULTI');
  await ada.call('SET', 'k', '1');
  await ada.call('INCR', 'k');
  await call('ACL', 'SETUSER', 'ada', '-set', '-blpop');
  await call('RPUSH', 'list', 'x');
  t.match(await popped, /^NOPERM User ada has no permissions to run the 'blpop' command$/);
  t.equal(await call('LLEN', 'list'), 1);
  const replies = (await ada.call('EXEC')) as unknown[];
  t.match(String(replies[0]), /ACLs rules changed between the moment/);
  t.equal(replies[1], 1);
});

t.test('clients of a deleted user are closed, and subscribers that lose a channel', async (t) => {
  const { call, server } = await startServer(t, { users: { ada: 'on &* +@all', bob: 'on +@all' } });
  const [subscriber, ada, bob] = ['ada', 'ada', 'bob'].map((user) => server.client({ user }));
  await subscriber?.call('SUBSCRIBE', 'news');
  await call('ACL', 'SETUSER', 'ada', 'resetchannels', '&n*');
  t.equal(subscriber?.isClosed, false);
  await call('ACL', 'SETUSER', 'ada', 'resetchannels', '&other');
  t.strictSame([subscriber?.isClosed, ada?.isClosed], [true, false]);
  t.equal(await bob?.call('ACL', 'DELUSER', 'bob', 'ada', 'nobody'), 2);
  t.strictSame([ada?.isClosed, bob?.isClosed], [true, true]);
});

t.test(
  'without a password for the default user, everybody may work; else they must log in',
  async (t) => {
    const { call, server } = await startServer(t, { users: { ada: 'on >p +@all ~*' } });
    const stranger = server.client();
    await stranger.call('RESET');
    await call('CONFIG', 'SET', 'requirepass', 'secret');
    await stranger.call('RESET');
    t.match(await refusalOf(stranger.call('GET', 'k')), /^NOAUTH/);
    t.match(await refusalOf(stranger.call('AUTH', 'ada', 'x')), /^WRONGPASS/);
    t.equal(await stranger.call('AUTH', 'ada', 'p'), 'OK');
    t.equal(await stranger.call('GET', 'k'), null);
    await stranger.call('RESET');
    t.equal(await stranger.call('AUTH', 'secret'), 'OK');
    await call('ACL', 'SETUSER', 'ada', 'off');
    t.match(await refusalOf(stranger.call('AUTH', 'ada', 'p')), /^WRONGPASS/);
  },
);

t.test('ACL LOG counts equal denials of a minute in one entry', async (t) => {
  const { call, clock, server } = await startServer(t, {
    config: { 'acllog-max-len': 2 },
    users: { ada: 'on ~a +get +multi' },
  });
  const ada = server.client({ user: 'ada' });
  for (let i = 0; i < 2; i++) {
    await refusalOf(ada.call('GET', 'b'));
    await clock.advance(30_000);
  }
  const [first] = (await call('ACL', 'LOG')) as unknown[][];
  t.strictSame(first?.slice(0, 12), [
    ...['count', 2, 'reason', 'key', 'context', 'toplevel', 'object', 'b'],
    ...['username', 'ada', 'age-seconds', '30'],
  ]);
  t.match(first?.[13], /^id=\d+ .* cmd=get user=ada /);
  await clock.advance(31_000);
  await refusalOf(ada.call('GET', 'b'));
  await ada.call('MULTI');
  await refusalOf(ada.call('SET', 'a', '1'));
  const entries = (await call('ACL', 'LOG')) as unknown[][];
  t.strictSame(
    entries.map((entry) => [entry[1], entry[5], entry[7], entry[15]]),
    [
      [1, 'multi', 'set', 2],
      [1, 'toplevel', 'b', 1],
    ],
  );
  t.match(await call('INFO', 'stats'), /acl_access_denied_cmd:1\r\nacl_access_denied_key:3\r\n/);
  await call('ACL', 'LOG', 'RESET');
  t.strictSame(await call('ACL', 'LOG'), []);
});

t.test('the option users gives default only what its rules name', async (t) => {
  const cases = [
    ['on >p ~a* +get', '', 'p'],
    ['on >p ~a* +get', 'other', 'p'],
    ['on ~a* +get', 'p q', 'p q'],
  ];
  for (const [rules, requirepass, password] of cases) {
    const options = { config: { requirepass }, users: { default: rules } };
    const { call, server } = await startServer(t, options);
    const client = server.client({ user: 'default' });
    t.equal(await client.call('GET', 'a'), null);
    t.equal(await refusalOf(client.call('GET', 'b')), NO_KEY);
    t.match(await refusalOf(client.call('FLUSHALL')), /^NOPERM/);
    t.match(await refusalOf(client.call('AUTH', 'other')), /^WRONGPASS/);
    t.equal(await client.call('AUTH', password), 'OK');
    t.equal(await call('SET', 'b', '1'), 'OK', 'the test itself is not restricted');
  }
});
