/** The standalone server under a simulated memory limit. */
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { closing } from '../../helpers/closing.js';
import { needsContainer, withGroupsIn, writeLimit } from '../../helpers/container.js';
import { FULL_RUN_ONLY } from '../../helpers/long-run.js';
import { freePort, freePorts } from '../../helpers/ports.js';
import { programCommand, startCommand, temporaryFolder } from '../../helpers/program.js';
import { connect } from '../../helpers/wire.js';

const MIB = 2 ** 20;
const IN_CONTAINER = needsContainer();
const WARNINGS = / # WARNING: maxmemory .*/g;

/** The limit is that of the topmost group, so that Node itself may not know it. */
async function start(t: Test, limitMib: number, args: readonly string[], givenPort?: number) {
  const groups = temporaryFolder(t);
  const resize = (mib: number) => writeLimit(groups, mib * MIB, 'top');
  resize(limitMib);
  const port = givenPort ?? (await freePort());
  const command = [...programCommand(), ...args, '--port', `${port}`, '--save', ''];
  const program = startCommand(t, [...withGroupsIn(groups), ...command]);
  await program.says(args.includes('--shards') ? 'Ready: a cluster' : 'Ready to accept');
  const wire = closing(t, await connect(port));
  const send = async (line: string) => `${await wire.send(line.split(' '))}`;
  const info = async (field: string) =>
    Number(new RegExp(`\n${field}:(\\d+)`).exec(await send('INFO'))[1]);
  const warnings = () => program.stdout().match(WARNINGS) ?? [];
  return { info, program, resize, send, warnings, wire };
}

t.test(
  'INFO and the metrics show the limit, and percentages refer to it',
  IN_CONTAINER,
  async (t) => {
    const file = join(temporaryFolder(t), 'valkey.conf');
    writeFileSync(file, 'maxmemory 50%\n');
    const httpPort = await freePort();
    const { info, resize, send, warnings } = await start(t, 400, [
      file,
      '--http-port',
      `${httpPort}`,
    ]);
    t.equal(await info('container_memory_limit'), 400 * MIB);
    t.equal(await info('total_system_memory'), totalmem());
    t.equal(await info('maxmemory'), 200 * MIB);
    const metrics = await (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text();
    t.match(metrics, `\nvalkey_ts_container_memory_limit_bytes ${400 * MIB}\n`);
    resize(800);
    await send('CONFIG SET maxmemory 75%');
    await send('CONFIG REWRITE');
    t.strictSame(
      [await info('container_memory_limit'), await info('maxmemory')],
      [800 * MIB, 600 * MIB],
    );
    t.match(readFileSync(file, 'latin1'), /^maxmemory 75%$/m);
    resize((2 * totalmem()) / MIB);
    await send('CONFIG SET maxmemory 50%');
    t.equal(await info('maxmemory'), totalmem() / 2, 'the machine has less than the limit');
    t.strictSame(warnings(), []);
  },
);

t.test(
  'a maxmemory that leaves too little room gets a warning and advice',
  IN_CONTAINER,
  async (t) => {
    const { program, send, warnings } = await start(t, 128, ['--maxmemory', '80%']);
    t.matchStrict(warnings(), [
      /\(102.40M\) leaves too little room .* 128.00M: .* Set maxmemory to \d+mb or less/,
    ]);
    await send(`CONFIG SET maxmemory ${/(\d+mb) or less/.exec(warnings()[0])[1]}`);
    await send('CONFIG SET maxmemory 1gb');
    await program.says('maxmemory (1.00G) leaves');
    t.equal(warnings().length, 2, 'the advised value gets none');
    await send('CONFIG SET maxmemory 0');
    await program.says("* No maxmemory keeps the data within the container's memory limit");
    t.matchStrict((await start(t, 24, ['--maxmemory', '5mb'])).warnings(), [
      /No value fits: raise the limit/,
    ]);
  },
);

t.test('with --shards, the limit must hold all processes', IN_CONTAINER, async (t) => {
  const args = ['--shards', '2', '--maxmemory', '75%', '--bind', '127.0.0.1'];
  const { info, send, warnings } = await start(t, 256, args, await freePorts(2));
  t.equal(await info('maxmemory'), 96 * MIB);
  t.match(warnings()[0], /96.00M for each of 2 nodes/);
  const [, all, each] = /(\d+)mb or less at startup, or to (\d+)mb/.exec(warnings()[0]);
  t.equal(Number(all), 2 * Number(each));
  await send('CONFIG SET maxmemory 50%');
  t.equal(await info('maxmemory'), 64 * MIB);
});

const MEASURES = { skip: IN_CONTAINER.skip || FULL_RUN_ONLY.skip };

t.test('a cache of the advised size fits while its values change in size', MEASURES, async (t) => {
  const { program, send, warnings, wire } = await start(t, 160, ['--maxmemory', '100%']);
  const advised = /(\d+mb) or less/.exec(warnings()[0])[1];
  await send(`CONFIG SET maxmemory-policy allkeys-lru maxmemory ${advised}`);
  let [keys, peakMib] = [0, 0];
  for (const bytes of [1000, 300_000, 5000, 40_000]) {
    const value = randomBytes(bytes);
    for (let mib = 0; mib < 200; mib++) {
      await wire.pipeline(Array.from({ length: MIB / bytes }, () => ['SET', `${keys++}`, value]));
      const status = readFileSync(`/proc/${program.process.pid}/status`, 'latin1');
      peakMib = Math.max(peakMib, Number(/RssAnon:\s*(\d+)/.exec(status)[1]) / 1024);
    }
  }
  t.ok(peakMib < 160, `${peakMib} MiB with maxmemory ${advised}`);
});
