/** One table of scenarios, with the same outcomes for the standalone server and for an application that embeds one. */
import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { takeLock } from '../../../persistence/system-lock.js';
import { dataFilesIn } from '../../helpers/disk.js';
import { ROOT } from '../../helpers/packed.js';
import { freePort } from '../../helpers/ports.js';
import { programCommand, startCommand, temporaryFolder } from '../../helpers/program.js';
import { untilReply } from '../../helpers/until.js';
import { ask } from '../../helpers/wire.js';

/** Prints what the application learns. */
const APPLICATION = `
  const { createServer } = require(${JSON.stringify(join(ROOT, 'dist/package/index.cjs'))});
  const { port, ...config } = JSON.parse(process.argv[1]);
  const fail = (error) => console.log(error.message) ?? process.exit(1);
  createServer({ port, config, onWarning: console.log }).then(async (server) => {
    process.on('SIGTERM', () => server.close().catch((error) => console.log(error.message)));
    console.log('Ready to accept');
    const { error } = await server.stopped;
    if (error) fail(error);
  }, fail);`;

const COMMANDS = {
  standalone: (settings) => [
    ...programCommand(),
    ...Object.entries(settings).flatMap(([name, value]) => [`--${name}`, `${value}`]),
  ],
  embedded: (settings) => [
    '/usr/bin/env',
    '-u',
    'NODE_OPTIONS',
    process.execPath,
    '-e',
    APPLICATION,
    JSON.stringify(settings),
  ],
};
const RDB = { save: '3600 1' };
const AOF = { save: '', appendonly: 'yes' };
const ALWAYS = { ...AOF, appendfsync: 'always' };
const LARGE = Array.from({ length: 3000 }, (_, i) => i * i).join();

function scene(t: Test, kind: string) {
  const dir = temporaryFolder(t);
  const aof = (suffix: string) => join(dir, 'appendonlydir', `appendonly.aof.${suffix}`);
  const launch = async (settings) => {
    const port = await freePort();
    const program = startCommand(t, COMMANDS[kind]({ port, dir, ...settings }));
    const stop = async (signal: NodeJS.Signals = 'SIGTERM') =>
      program.process.kill(signal) && (await program.ended()).code;
    const send = (...words: string[]) =>
      ask(port, ...words).then(
        (reply) => reply.trim(),
        () => 'no reply',
      );
    /** A limit on the size of files stands in for a full disk. */
    const limitFiles = (bytes: string) =>
      execFileSync('prlimit', [`--pid=${program.process.pid}`, `--fsize=${bytes}:`]);
    return { ...program, limitFiles, send, stop };
  };
  const start = async (settings) => {
    const server = await launch(settings);
    await server.says('Ready to accept');
    return server;
  };
  const fill = async (settings, signal?: NodeJS.Signals) => {
    const server = await start(settings);
    for (const key of ['a', 'b']) await server.send('SET', key, '1');
    return server.stop(signal);
  };
  const keys = async (settings) => {
    const server = await start(settings);
    return [await server.send('DBSIZE'), await server.stop()][0];
  };
  const failedStart = async (settings) => {
    const { code, stdout } = await (await launch(settings)).ended();
    return { code, stdout };
  };
  return { aof, dir, failedStart, fill, keys, start };
}

const noPrlimit = spawnSync('prlimit', ['--version']).status !== 0 && 'there is no prlimit';
const SCENARIOS: Record<string, (t: Test, it: ReturnType<typeof scene>) => Promise<void>> = {
  async 'a clean stop keeps the data, with save points'(t, { fill, keys }) {
    t.strictSame([await fill(RDB), await keys(RDB)], [0, ':2']);
  },
  async 'a clean stop keeps the data, with an AOF'(t, { fill, keys }) {
    t.strictSame([await fill(AOF), await keys(AOF)], [0, ':2']);
  },
  async 'a kill loses what only a later snapshot would have'(t, { fill, keys }) {
    await fill(RDB, 'SIGKILL');
    t.equal(await keys(RDB), ':0');
    await fill(AOF, 'SIGKILL');
    t.equal(await keys(AOF), ':2');
  },
  async 'the temporary files of a killed server are removed, and no others'(
    t,
    { dir, keys, start },
  ) {
    const server = await start(RDB);
    const pid = server.process.pid;
    const others = ['temp-1.rdb', 'temp-1.0123abcd.rdb'];
    t.teardown(takeLock(dir, others[1]).release);
    for (const name of [
      ...others,
      `temp-${pid}.0123abcd.rdb`,
      `temp-rewriteaof-bg-${pid}.0123abcd.aof`,
    ])
      writeFileSync(join(dir, name), 'x');
    await server.stop('SIGKILL');
    await keys({ save: '' });
    t.strictSame(dataFilesIn(dir), others.sort());
  },
  async 'on a full disk, a stop fails until the data is saved'(t, { keys, start }) {
    const server = await start(RDB);
    await server.send('SET', 'large', LARGE);
    server.limitFiles('1000');
    server.process.kill('SIGTERM');
    await server.says("can't exit");
    t.match(server.stdout(), 'File too large');
    t.equal(await server.send('SET', 'later', '1'), '+OK');
    server.limitFiles('unlimited');
    t.strictSame([await server.stop(), await keys(RDB)], [0, ':2']);
  },
  async 'on a full disk, appendfsync always ends the server without a reply'(t, { keys, start }) {
    const server = await start(ALWAYS);
    await server.send('SET', 'a', '1');
    server.limitFiles('1000');
    t.equal(await server.send('SET', 'large', LARGE), 'no reply');
    t.matchStrict(await server.ended(), { code: 1, stdout: /Can't recover from AOF write error/ });
    t.equal(await keys(ALWAYS), ':1');
  },
  async 'on a full disk, appendfsync everysec rejects later writes'(t, { keys, start }) {
    const server = await start(AOF);
    server.limitFiles('1000');
    await server.send('SET', 'large', LARGE);
    t.match(await server.send('SET', 'a', '1'), /^-MISCONF/);
    await server.says('writing to the AOF file');
    server.limitFiles('unlimited');
    t.strictSame([await server.stop(), await keys(AOF)], [0, ':1']);
  },
  async 'a damaged RDB file prevents the start, and stays as it is'(t, { dir, failedStart, fill }) {
    await fill(RDB);
    truncateSync(join(dir, 'dump.rdb'), 50);
    t.matchStrict(await failedStart(RDB), { code: 1, stdout: /Unexpected EOF reading RDB file/ });
    t.equal(statSync(join(dir, 'dump.rdb')).size, 50);
  },
  async 'a damaged AOF prevents the start, and is named'(t, { aof, failedStart, fill }) {
    await fill(AOF);
    const damaged = readFileSync(aof('1.incr.aof'), 'latin1').replace('*3\r\n', 'xxxx');
    writeFileSync(aof('1.incr.aof'), damaged, 'latin1');
    t.matchStrict(await failedStart(AOF), {
      code: 1,
      stdout: /appendonly.aof.1.incr.aof at offset 23.*--check-aof --fix/,
    });
    t.equal(readFileSync(aof('1.incr.aof'), 'latin1'), damaged);
  },
  async 'an incomplete AOF loads with a warning, and its end is kept'(t, { aof, fill, start }) {
    await fill(AOF, 'SIGKILL');
    // A corrupt length makes the second write look incomplete.
    const damaged = readFileSync(aof('1.incr.aof'), 'latin1').replace('$1\r\nb', '$999\r\nb');
    writeFileSync(aof('1.incr.aof'), damaged, 'latin1');
    const server = await start(AOF);
    await server.says('loaded anyway');
    t.equal(await server.send('DBSIZE'), ':1');
    t.equal(readFileSync(aof('1.incr.aof.dropped-at-50'), 'latin1'), damaged.slice(50));
  },
  async 'a lost manifest prevents the start until it is rebuilt'(
    t,
    { aof, failedStart, fill, keys },
  ) {
    await fill(AOF);
    const manifest = readFileSync(aof('manifest'), 'latin1');
    for (const lose of [
      rmSync,
      truncateSync,
      (path) => writeFileSync(path, Buffer.alloc(manifest.length)),
    ]) {
      lose(aof('manifest'));
      t.matchStrict(await failedStart(AOF), {
        code: 1,
        stdout: new RegExp(`--check-aof --fix ${aof('manifest')}`),
      });
      t.equal(
        (
          await startCommand(t, [
            ...programCommand(),
            '--check-aof',
            '--fix',
            aof('manifest'),
          ]).ended()
        ).code,
        0,
      );
      t.equal(readFileSync(aof('manifest'), 'latin1'), manifest);
      t.equal(await keys(AOF), ':2');
    }
  },
  async 'a file that the manifest does not list is kept, and named'(t, { aof, fill, start }) {
    await fill(AOF);
    const writes = readFileSync(aof('1.incr.aof'));
    writeFileSync(aof('manifest'), `${readFileSync(aof('manifest'), 'latin1').split('\n')[0]}\n`);
    await (await start(AOF)).says(`It is kept as ${aof('1.incr.aof.unlisted')}`);
    t.strictSame(readFileSync(aof('1.incr.aof.unlisted')), writes);
  },
  async 'an AOF with newer data than the RDB file prevents a start without it'(
    t,
    { failedStart, fill, keys, start },
  ) {
    await (await start(RDB)).stop();
    await fill(AOF);
    t.matchStrict(await failedStart(RDB), {
      code: 1,
      stdout: /has newer data.*appendonly yes.*move it away/,
    });
    t.equal(await keys({ ...AOF, ...RDB }), ':2');
    t.equal(await keys(RDB), ':2', 'that start has saved both');
  },
  async 'an RDB file with newer data prevents a start from the AOF'(
    t,
    { aof, dir, failedStart, fill, keys, start },
  ) {
    await fill({ ...AOF, ...RDB });
    const server = await start(RDB);
    await server.send('SET', 'c', '1');
    await server.stop();
    t.matchStrict(await failedStart(AOF), {
      code: 1,
      stdout: new RegExp(`has newer data.*${aof('outdated')}`),
    });
    const enabled = await start(RDB);
    await enabled.send('CONFIG', 'SET', 'appendonly', 'yes');
    await untilReply(
      () => enabled.send('INFO', 'persistence'),
      /aof_rewrite_in_progress:0.*aof_rewrites:1/s,
    );
    await enabled.stop();
    t.equal(await keys(AOF), ':3');
    rmSync(join(dir, 'dump.rdb'));
    t.matchStrict(await failedStart(RDB), { code: 1, stdout: /has the only data/ });
  },
  async 'converted line ends in an AOF are named, and no repair is advised'(
    t,
    { aof, failedStart, fill },
  ) {
    await fill(AOF);
    const text = readFileSync(aof('1.incr.aof'), 'latin1');
    for (const end of ['\n', '\r\r\n']) {
      const converted = text.replaceAll('\r\n', end);
      writeFileSync(aof('1.incr.aof'), converted, 'latin1');
      const check = startCommand(
        t,
        [...programCommand(), '--check-aof', '--fix', aof('manifest')],
        'y\n',
      );
      for (const { code, stderr = '', stdout } of [await check.ended(), await failedStart(AOF)]) {
        t.equal(code, 1);
        t.match(stdout + stderr, /line ends of .*incr.aof were converted/);
        t.notMatch(stdout + stderr, '--fix');
      }
      t.equal(readFileSync(aof('1.incr.aof'), 'latin1'), converted);
    }
  },
  async 'a name outside ASCII is readable'(t, { dir, failedStart, fill }) {
    const settings = { ...AOF, appendfilename: 'café-日本.aof' };
    await fill(settings);
    writeFileSync(join(dir, 'appendonlydir/café-日本.aof.1.incr.aof'), 'damaged\r\n');
    for (const one of [settings, { aclfile: 'café-日本/users.acl', save: '' }]) {
      const { stdout } = await failedStart(one);
      t.match(stdout, 'café-日本');
      t.notMatch(stdout, 'Ã');
    }
  },
  async 'a second copy cannot use the AOF'(t, { failedStart, start }) {
    await start(AOF);
    t.matchStrict(await failedStart(AOF), {
      code: 1,
      stdout: /another server uses it/,
    });
  },
  async 'a second copy cannot use the RDB file'(t, { failedStart, start }) {
    await start(RDB);
    t.matchStrict(await failedStart(RDB), {
      code: 1,
      stdout: /dump.rdb: another server uses it/,
    });
  },
};

t.jobs = 2;
for (const [name, play] of Object.entries(SCENARIOS)) {
  const skip = name.includes('full disk') && noPrlimit;
  for (const kind of Object.keys(COMMANDS))
    t.test(`${kind}: ${name}`, { skip }, (t) => play(t, scene(t, kind)));
}

t.test('an application that exits without close() saves too', async (t) => {
  for (const ending of ['', 'process.exit()', "throw new Error('crash')"]) {
    const { dir, keys } = scene(t, 'embedded');
    const script = `require('valkey-ts').createServer({ listen: false, config: { dir: process.argv[1], save: '3600 1' } })
      .then(async (server) => { await server.call('SET', 'a', 1); await server.call('BGSAVE'); await server.call('SET', 'b', 1); ${ending} });`;
    spawnSync(process.execPath, ['-e', script, dir], { cwd: ROOT });
    t.strictSame(readdirSync(dir), ['dump.rdb']);
    t.equal(await keys(RDB), ':2', ending);
  }
});

t.test('an exit leaves no temporary file that a busy thread has yet to create', async (t) => {
  for (const [command, ending, files] of [
    ['BGSAVE', 'process.exit()', ['dump.rdb']],
    ['BGSAVE', "throw new Error('crash')", ['dump.rdb']],
    ['BGSAVE', 'await server.close(); process.exit()', ['dump.rdb']],
    ['BGREWRITEAOF', 'process.exit()', ['appendonlydir', 'dump.rdb']],
  ]) {
    const { dir } = scene(t, 'embedded');
    const script = `require('valkey-ts').createServer({ listen: false, config: { dir: process.argv[1], save: '3600 1' } })
      .then(async (server) => {
        await server.call('SET', 'a', 1);
        require('node:crypto').pbkdf2('', '', 300_000, 32, 'sha512', () => {});
        await server.call('${command}'); ${ending} });`;
    const env = { ...process.env, UV_THREADPOOL_SIZE: '1' };
    spawnSync(process.execPath, ['-e', script, dir], { cwd: ROOT, env });
    t.strictSame(readdirSync(dir, { recursive: true }).sort(), files, `${command}; ${ending}`);
  }
});
