import t from 'tap';
import { closing } from '../../helpers/closing.js';
import { startServer } from '../../helpers/server.js';
import { connect, type WireConnection } from '../../helpers/wire.js';

type Tap = Parameters<typeof startServer>[0];

/** Starts a server. `client` connects over TCP; `waiting` counts the requests that CLIENT PAUSE holds. */
async function startPausable(t: Tap) {
  const started = await startServer(t, { listen: true });
  const client = async (): Promise<WireConnection> => {
    return closing(t, await connect(started.port));
  };
  const waiting = () => started.server.engine.pause.held.size;
  /** Resolves when `count` clients wait for the end of the pause. */
  const untilWaiting = async (count: number) => {
    while (waiting() < count) await new Promise((resolve) => setImmediate(resolve));
  };
  const field = async (name: string) =>
    new RegExp(`^${name}:(.*)\r$`, 'm').exec(String(await started.call('INFO')))?.[1];
  return { ...started, client, waiting, untilWaiting, field };
}

t.test('CLIENT PAUSE WRITE delays writes, which then run in order, but not reads', async (t) => {
  const { client, untilWaiting, call, field } = await startPausable(t);
  const [one, other] = [await client(), await client()];
  await call('CLIENT', 'PAUSE', '100000', 'WRITE');
  t.equal(`${await one.send(['GET', 'k'])}`, '$-1\r\n');
  const replies = [one.send(['SET', 'k', 'one', 'GET'])];
  await untilWaiting(1);
  replies.push(other.send(['SET', 'k', 'other', 'GET']));
  await untilWaiting(2);
  t.equal(await field('blocked_clients'), '2');
  t.equal(await field('paused_actions'), 'write');
  t.equal(await field('paused_reason'), 'client_pause');
  await call('CLIENT', 'UNPAUSE');
  t.strictSame((await Promise.all(replies)).map(String), ['$-1\r\n', '$3\r\none\r\n']);
  t.equal(await field('paused_actions'), 'none');
});

t.test('two overlapping CLIENT PAUSE last until the later end, with the wider scope', async (t) => {
  const { client, untilWaiting, waiting, call, clock, field } = await startPausable(t);
  const wire = await client();
  await call('CLIENT', 'PAUSE', '20', 'WRITE');
  await wire.send(['CLIENT', 'PAUSE', '200', 'ALL']);
  const reply = wire.send(['GET', 'k']);
  await untilWaiting(1);
  await clock.advance(199);
  t.equal(waiting(), 1);
  await clock.advance(1);
  t.equal(`${await reply}`, '$-1\r\n');
  t.equal(await field('paused_timeout_milliseconds'), '0');
});

t.test('a pause for each purpose: the end of one does not end another', async (t) => {
  const { client, untilWaiting, waiting, call, clock, field, server } = await startPausable(t);
  const { pause } = server.engine;
  const [one, other] = [await client(), await client()];
  pause.begin('failover', 'write');
  await call('CLIENT', 'PAUSE', '200', 'ALL');
  t.equal(await field('paused_reason'), 'client_pause');
  t.equal(await field('paused_timeout_milliseconds'), '200');
  const replies = [one.send(['GET', 'k']), other.send(['SET', 'k', 'v'])];
  await untilWaiting(2);
  await clock.advance(200);
  t.equal(`${await replies[0]}`, '$-1\r\n');
  await untilWaiting(1);
  t.equal(await field('paused_reason'), 'failover_in_progress');
  t.equal(await field('paused_actions'), 'write');
  t.equal(await field('paused_timeout_milliseconds'), `${2n ** 63n - 1n - BigInt(clock.now())}`);
  await call('CLIENT', 'UNPAUSE');
  t.equal(waiting(), 1);
  pause.end('failover');
  t.equal(`${await replies[1]}`, '+OK\r\n');
  t.equal(await field('paused_reason'), 'none');
});

t.test('replicas still acknowledge writes during CLIENT PAUSE', async (t) => {
  const { call, clock, server } = await startPausable(t);
  await startServer(t, { clock, replicaOf: server });
  await call('CLIENT', 'PAUSE', '50000', 'ALL');
  await call('SET', 'k', 'v');
  const acknowledged = call('WAIT', 1, 10_000);
  await clock.advance(1000);
  t.equal(await acknowledged, 1);
});

t.test('CLIENT PAUSE does not delay the error for an invalid request', async (t) => {
  const { client, call } = await startPausable(t);
  const wire = await client();
  await call('CLIENT', 'PAUSE', '100000', 'WRITE');
  t.equal(
    `${await wire.send(['SET', 'k'])}`,
    "-ERR wrong number of arguments for 'set' command\r\n",
  );
});

t.test('no key is evicted during CLIENT PAUSE', async (t) => {
  const { call, clock, client, server } = await startPausable(t);
  const wire = await client();
  await call('SET', 'k', 'v');
  await call('CLIENT', 'PAUSE', '50000', 'WRITE');
  await call('CONFIG', 'SET', 'maxmemory-policy', 'allkeys-random', 'maxmemory', '1');
  await clock.advance(1000);
  t.equal(`${await wire.send(['GET', 'k'])}`, '$1\r\nv\r\n');
  t.equal(server.engine.context.stats.evictedKeys, 0);
  await wire.send(['CLIENT', 'UNPAUSE']);
  t.equal(await call('GET', 'k'), null);
  t.equal(server.engine.context.stats.evictedKeys, 1);
});

t.test('expired keys are hidden during CLIENT PAUSE, and deleted after it', async (t) => {
  const { call, clock, server } = await startPausable(t);
  await call('SET', 'k', 'v', 'PX', '10');
  await call('SET', 'other', 'v', 'PX', '10');
  await call('CLIENT', 'PAUSE', '50000', 'WRITE');
  await clock.advance(1000);
  t.equal(await call('GET', 'k'), null);
  t.equal(server.engine.context.keyspace.stats.expired, 0);
  await call('CLIENT', 'UNPAUSE');
  t.equal(await call('GET', 'k'), null);
  t.equal(await call('GET', 'other'), null);
  t.equal(server.engine.context.keyspace.stats.expired, 2);
});

t.test('RANDOMKEY returns an expired key during CLIENT PAUSE if there is no other', async (t) => {
  const { call, clock } = await startPausable(t);
  await call('SET', 'key', 'v', 'PX', '3');
  await call('CLIENT', 'PAUSE', '10000', 'WRITE');
  await clock.advance(5);
  t.equal(await call('RANDOMKEY'), 'key');
  await call('CLIENT', 'UNPAUSE');
  t.equal(await call('RANDOMKEY'), null);
});

t.test('a client that disconnects during CLIENT PAUSE is forgotten', async (t) => {
  const { client, untilWaiting, waiting, call } = await startPausable(t);
  const wire = await client();
  await call('CLIENT', 'PAUSE', '100000', 'ALL');
  wire.socket.write('SET k v\r\n');
  await untilWaiting(1);
  wire.close();
  while (waiting() > 0) await new Promise((resolve) => setImmediate(resolve));
  t.equal(waiting(), 0);
});
