/** The expiry policy, tested without a server. */
import t from 'tap';
import type { Database } from '../../../datatypes/keyspace/database.js';
import { ExpiryPolicy } from '../../../server/keyspace/expiry-policy.js';
import { makeClients, startContext } from '../../helpers/context.js';
import { hasKey, setString } from '../../helpers/keyspace.js';

t.test('ExpiryPolicy hides expired keys during a pause, and deletes them after it', async (t) => {
  const { context, clock } = startContext(t);
  const memory = { suspended: false };
  const policy = new ExpiryPolicy(context, memory);
  const database = context.keyspace.databases[0] as Database;
  const key = Buffer.from('k');
  const isFound = () => database.findForRead(key, 0, key.length, true) !== 0;
  setString(database, 'k', 'v', 10);
  await clock.advance(11);
  context.refreshClock();
  policy.hold('pause', true);
  t.strictSame([isFound(), hasKey(database, 'k'), memory.suspended], [false, true, true]);
  policy.hold('loading', true);
  t.equal(
    isFound(),
    true,
    'commands from the append-only file must find the keys that they found originally',
  );
  policy.hold('loading', false);
  policy.hold('pause', false);
  t.strictSame([isFound(), hasKey(database, 'k'), memory.suspended], [false, false, false]);
});

t.test('ExpiryPolicy shows expired keys to clients that import data', async (t) => {
  const { context, clock } = startContext(t, { 'import-mode': 'yes' });
  const policy = new ExpiryPolicy(context, { suspended: false });
  const clients = makeClients(context);
  const [importer, reader] = [clients.make(null), clients.make(null)];
  importer.options.isImportSource = true;
  const database = context.keyspace.databases[0] as Database;
  const key = Buffer.from('k');
  setString(database, 'k', 'v', 10);
  await clock.advance(11);
  context.refreshClock();
  t.equal(policy.varies, true);
  const found = [importer, reader].map((client) => {
    policy.choose(client);
    return database.findForRead(key, 0, key.length, true) !== 0;
  });
  t.strictSame(found, [true, false]);
});
