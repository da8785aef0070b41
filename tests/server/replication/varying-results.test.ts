/** How often a replica asks for a full sync after writes whose result may differ on its primary. */
import t from 'tap';
import { fieldOf, startPrimary, startReplica } from '../../helpers/replicas.js';

async function start(t) {
  const primary = await startPrimary(t);
  const replica = await startReplica(t, primary);
  const { primaryLink, primaryStream } = replica.server.engine;
  /** Reports such a write each second, as if from Valkey. */
  const run = async (seconds: number) => {
    const before = primaryLink.fullSyncs;
    for (let i = 0; i < seconds; i++) {
      primaryLink.handshake.isPrimaryOwn = false;
      if (primaryStream.client !== null)
        primaryLink.varyingResults.report('sort', primaryStream.client);
      await primary.clock.advance(1000);
    }
    return primaryLink.fullSyncs - before;
  };
  return { primary, replica, run };
}

t.test('after a burst, full syncs take a twentieth of the time', async (t) => {
  const { primary, replica, run } = await start(t);
  await primary.call('CONFIG', 'SET', 'repl-diskless-sync-delay', 10);
  const burst = await run(60);
  t.ok(burst >= 3 && burst <= 5, `${burst} in the first minute`);
  const later = await run(440);
  t.ok(later >= 1 && later <= 3, `${later} in seven more`);
  t.equal(await fieldOf(replica, 'slave_priority'), '100');
});

t.test('a writable replica keeps its own writes', async (t) => {
  const { replica, run } = await start(t);
  await replica.call('CONFIG', 'SET', 'replica-read-only', 'no');
  t.equal(await run(3), 0);
});
