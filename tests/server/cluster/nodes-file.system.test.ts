/** How nodes.conf is loaded and saved. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { readNodesConf } from '../../../cluster/format/nodes-conf.js';
import type { SavedState } from '../../../cluster/saved-state.js';
import { NodesFile } from '../../../server/cluster/nodes-file.js';
import type { ParameterName } from '../../../server/config/parameters/table.js';
import type { ServerContext } from '../../../server/context/context.js';
import { readFixture } from '../../helpers/cluster-fixtures.js';
import { startContext } from '../../helpers/context.js';
import { TestDisk } from '../../helpers/disk.js';
import { temporaryFolder } from '../../helpers/program.js';
import { until } from '../../helpers/until.js';

interface Started {
  readonly file: NodesFile;
  readonly context: ServerContext;
  readonly disk: TestDisk;
  /** The methods of the disk that were called. */
  readonly calls: string[];
  readonly path: string;
  readonly logged: readonly string[];
  readonly state: { current: SavedState };
}

function start(t: Test, settings: Partial<Record<ParameterName, string>> = {}): Started {
  const dir = temporaryFolder(t);
  const disk = new TestDisk();
  const calls: string[] = [];
  disk.before = (method) => void calls.push(method);
  const { context, logged } = startContext(t, { dir, ...settings }, { disk });
  const state = { current: readNodesConf(readFixture('failed-a.nodes.conf'), false) };
  const file = new NodesFile(context, () => state.current);
  return { file, context, disk, calls, path: join(dir, 'nodes.conf'), logged, state };
}

const whenSafe = (file: NodesFile) => new Promise<void>((resolve) => file.whenSafe(resolve));

t.test('What was saved is loaded', async (t) => {
  const { file, path, state, disk } = start(t);
  t.equal(file.load(), null, 'there is no file');
  writeFileSync(path, '');
  t.equal(file.load(), null, 'it is empty');
  file.save('synced');
  await whenSafe(file);
  t.equal(readFileSync(path, 'latin1'), readFixture('failed-a.nodes.conf'));
  t.matchStrict(file.load(), state.current);
  t.strictSame([readdirSync(join(path, '..')), disk.openFiles], [['nodes.conf'], 0]);
});

t.test('Work waits for urgent saves only, and saves that overlap become one', async (t) => {
  const { file, calls, state } = start(t);
  const done: string[] = [];
  file.save('none');
  file.whenSafe(() => done.push('at once'));
  t.strictSame(done, ['at once']);
  file.save('synced');
  file.whenSafe(() => done.push('first'));
  // The state is saved as it is when the event has been handled.
  state.current = { ...state.current, lastVoteEpoch: 77 };
  await Promise.resolve();
  for (let i = 0; i < 5; i++) file.save('synced');
  file.whenSafe(() => done.push(`second, with epoch ${file.load()?.lastVoteEpoch}`));
  t.strictSame(done, ['at once']);
  await whenSafe(file);
  t.strictSame(done, ['at once', 'first', 'second, with epoch 77']);
  t.equal(calls.filter((call) => call === 'rename').length, 2);
  t.ok(calls.indexOf('syncAsync') < calls.indexOf('rename'));
});

t.test('A save that fails ends the server, or is logged if the settings say so', async (t) => {
  const fail = ({ disk }: Started) => {
    disk.before = (method) => {
      if (method === 'write') throw Object.assign(new Error(), { code: 'ENOSPC' });
    };
  };
  const strict = start(t);
  fail(strict);
  const ended = new Promise((resolve) => {
    strict.context.shutdown.end = resolve;
  });
  strict.file.save('synced');
  strict.file.whenSafe(() => t.fail('nobody may hear of it'));
  t.equal(await ended, 1);
  t.strictSame(strict.logged, [
    'Could not write tmp cluster config file: No space left on device',
    "Fatal: can't update cluster config file.",
  ]);
  const lenient = start(t, { 'cluster-config-save-behavior': 'best-effort' });
  fail(lenient);
  for (let i = 0; i < 3; i++) {
    lenient.file.save('synced');
    await whenSafe(lenient.file);
  }
  const failure = 'Could not write tmp cluster config file: No space left on device';
  t.strictSame(lenient.logged, [
    failure,
    'Cluster config updated even though writing the cluster config file to disk failed.',
    failure,
    failure,
  ]);
  t.strictSame(readdirSync(join(lenient.path, '..')), []);
});

/** Makes each open fail. Returns a function that lets a second pass, and waits for the save that this starts. */
function failOpening({ context, disk }: Started, code: string) {
  disk.before = (method) => {
    if (method === 'open') throw Object.assign(new Error(), { code });
  };
  return async () => {
    await context.clock.advance(1000);
    context.cron.tick();
    await turn();
  };
}

t.test('A save that has failed is repeated', async (t) => {
  const started = start(t, { 'cluster-config-save-behavior': 'best-effort' });
  const { disk, file, logged, state } = started;
  const passSecond = failOpening(started, 'EIO');
  file.save('synced');
  await whenSafe(file);
  await passSecond();
  t.equal(logged.length, 2, 'without a line for each attempt');
  disk.before = () => {};
  await passSecond();
  await until(() => file.load() !== null);
  t.matchStrict(file.load(), state.current);
});

t.test('Without a free descriptor, messages wait for up to the node timeout', async (t) => {
  for (const isFreed of [true, false]) {
    const started = start(t, { 'cluster-node-timeout': '3000' });
    const { context, disk, file } = started;
    const passSecond = failOpening(started, 'EMFILE');
    const events: string[] = [];
    context.shutdown.end = () => void events.push('exit');
    file.save('synced');
    file.whenSafe(() => events.push(`sent, ${file.load() === null ? 'unsaved' : 'saved'}`));
    await turn();
    await passSecond();
    await passSecond();
    t.strictSame(events, []);
    if (isFreed) disk.before = () => {};
    await passSecond();
    await until(() => events.length > 0);
    t.strictSame(events, [isFreed ? 'sent, saved' : 'exit']);
  }
});

t.test('With a damaged file the server does not start', async (t) => {
  const { file, path } = start(t);
  writeFileSync(path, 'vars currentEpoch x\n');
  t.throws(() => file.load(), {
    message: /^Unrecoverable error: corrupted cluster config file "nodes.conf": Line 1 is damaged/,
  });
});
