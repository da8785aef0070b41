import t from 'tap';
import { freePort, freePorts } from '../helpers/ports.js';
import { exec, project, VALKEY_TS } from '../helpers/project.js';

/** Sends each argument as a request, with `|` between its words, and prints the last line of each reply. */
const SEND = `
  (async () => {
    for (const line of process.argv.slice(2))
      console.log(await require('./ask.cjs').ask(Number(process.env.REDIS_PORT ?? process.env.PORT), ...line.split('|')));
  })();`;
const send = (...requests: string[]) => ['--', 'node', 'send.cjs', ...requests];

t.test('many keys are copied on a small heap', async (t) => {
  const script = `
    import { createCluster, createServer } from 'valkey-ts';
    const config = { 'enable-debug-command': 'yes' };
    const server = await createServer({ config });
    await server.call('DEBUG', 'POPULATE', 500_000);
    const replica = await createServer({ replicaOf: server });
    await replica.close();
    const snapshot = server.snapshot();
    await server.restart();
    server.restore(snapshot);
    await server.close();
    const cluster = await createCluster({ shards: 1 });
    cluster.nodes[0].restore(snapshot);
    console.log(snapshot.size, replica.snapshot().size, await cluster.call('DBSIZE'));
    await cluster.close();`;
  const { run } = project(t, { 'copy.mjs': script, 'send.cjs': SEND });
  const small = { NODE_OPTIONS: '--max-old-space-size=64' };
  t.strictSame(await run(['node', 'copy.mjs'], small), {
    code: 0,
    stdout: '500000 500000 500000\n',
    stderr: '',
  });
  const options = ['--dir=data', '--shards=1', '--replicas=1', '--enable-debug-command=yes'];
  await run(exec(...options, ...send('DEBUG|POPULATE|150000')), small);
  t.hasStrict(await run(exec(...options, ...send('DBSIZE')), small), { stdout: ':150000\n' });
});

t.test("stored keys survive a Sentinel's failover while other keys expire", async (t) => {
  const first = await freePorts(3);
  const [second, port] = [first + 1, first + 2];
  const sentinel = { name: 'main', addresses: `localhost:${port}` };
  const addresses = [`localhost:${first}`, `localhost:${second}`];
  const failOver = `
    const { ask } = require('./ask.cjs');
    (async () => {
      await ask(${first}, 'EVAL', "for i = 1, 500 do server.call('SET', 'order:' .. i, i) end", '0');
      while ((await ask(${second}, 'DBSIZE')) !== ':500');
      while ((await ask(${port}, 'SENTINEL', 'FAILOVER', 'main')) !== '+OK');
      while ((await ask(${port}, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'main')) !== '${second}');
      await ask(${second}, 'EVAL', "for i = 1, 3000 do server.call('SET', 'rate:' .. i, 1, 'PX', i) end", '0');
    })();`;
  const { run } = project(t, {
    'valkey-ts.config.json': { listen: true, servers: [{ addresses, replicas: 1, sentinel }] },
    'fail-over.cjs': failOver,
    'send.cjs': SEND,
  });
  t.equal((await run(exec('--dir=data', '--', 'node', 'fail-over.cjs'))).code, 0);
  const count = send("EVAL|return #server.call('KEYS', 'order:*')|0");
  t.hasStrict(await run(exec('--dir=data', ...count), { PORT: first }), { stdout: ':500\n' });
});

for (const [topology, appendonly] of [
  ['Sentinel', 'yes'],
  ['Sentinel', 'no'],
  ['cluster', 'no'],
]) {
  t.test(`stored keys survive a ${topology} failover and a crash: AOF ${appendonly}`, async (t) => {
    const first = await freePorts(3);
    const [second, port] = [first + 1, first + 2];
    const addresses = [`localhost:${first}`, `localhost:${second}`];
    const [options, failover] =
      topology === 'cluster'
        ? [{ shards: 1 }, `${second}, 'CLUSTER', 'FAILOVER'`]
        : [
            { sentinel: { name: 'main', addresses: `localhost:${port}` } },
            `${port}, 'SENTINEL', 'FAILOVER', 'main'`,
          ];
    const crash = `
      const { ask } = require('./ask.cjs');
      (async () => {
        await ask(${first}, 'SET', 'order', 'paid');
        await ask(${first}, 'SAVE');
        while ((await ask(${second}, 'DBSIZE')) !== ':1');
        while ((await ask(${failover})) !== '+OK');
        while ((await ask(${second}, 'SET', 'order', 'paid')) !== '+OK');
        require('node:net').connect(${second}, '127.0.0.1').resume().write('DEBUG CRASH-AND-RECOVER\\r\\n');
      })();`;
    const { run } = project(t, {
      'valkey-ts.config.json': { listen: true, servers: [{ addresses, replicas: 1, ...options }] },
      'crash.cjs': crash,
      'send.cjs': SEND,
    });
    const stored = ['--dir=data', `--appendonly=${appendonly}`];
    t.matchStrict(await run(exec(...stored, '--', 'node', 'crash.cjs')), {
      code: 0,
      stderr: /CRASH-AND-RECOVER discards/,
    });
    t.hasStrict(await run(exec(...stored, ...send('DBSIZE')), { PORT: first }), { stdout: ':1\n' });
  });
}

t.test('CONFIG SET cannot move a server of exec', async (t) => {
  const { run } = project(t, { 'send.cjs': SEND });
  const [port, other] = [await freePort(), await freePort()];
  const requests = [`port|${other}`, 'bind|0.0.0.0', `port|${port}`].map(
    (one) => `CONFIG|SET|${one}`,
  );
  const file = { servers: [{ addresses: `localhost:${port}` }] };
  const listed = project(t, { 'send.cjs': SEND, 'valkey-ts.config.json': file });
  for (const result of [
    await listed.run(exec('--listen', ...send(...requests)), { PORT: port }),
    await run(exec(`--port=${port}`, ...send(...requests))),
  ])
    t.match(result.stdout, /^-ERR .*'port'.*cannot change\n-ERR .*'bind'.*cannot change\n\+OK\n$/);
});

t.test("no server starts empty beside another kind of cluster's data", async (t) => {
  const files = { 'one/shard-0/dump.rdb': '', 'other/node-0/log': '', 'other/node-1/dump.rdb': '' };
  const { run } = project(t, { ...files, 'unused/shard-0/nodes.conf': '' });
  for (const options of [[], ['--shards=1']]) {
    t.matchStrict(await run(exec('--dir=one', ...options, 'true')), {
      code: 1,
      stderr: /shard-0 is from the standalone server's --shards, and is not loaded/,
    });
    const ports = ['--port', `${await freePort()}`, '--cluster-port', `${await freePort()}`];
    const settings = [...ports, '--dir', 'other', ...options.flatMap((one) => one.split('='))];
    const { code, stderr, stdout } = await run([...VALKEY_TS, ...settings]);
    t.equal(code, 1);
    t.match(stdout + stderr, /node-1 is from .*--shards.*, and is not loaded/);
  }
  t.equal(
    (await run(exec('--dir=unused', 'true'))).code,
    0,
    'a directory without data is no obstacle',
  );
});

t.test('--strict fails a run with shards that has crossed slots', async (t) => {
  const { run } = project(t, { 'send.cjs': SEND });
  const options = ['--strict', '--require-same-slot=yes', '--shards=3'];
  t.matchStrict(await run(exec(...options, ...send('DEL|a|b'))), {
    code: 1,
    stderr: /1 x DEL uses keys of several hash slots/,
  });
});

for (const ending of ['exit', 'kill']) {
  t.test(`writes to a promoted replica survive without the first node: ${ending}`, async (t) => {
    const first = await freePorts(3);
    const [second, port] = [first + 1, first + 2];
    const sentinel = { name: 'main', addresses: `localhost:${port}` };
    const addresses = [`localhost:${first}`, `localhost:${second}`];
    const failOver = `
      const { ask } = require('./ask.cjs');
      (async () => {
        while ((await ask(${port}, 'SENTINEL', 'FAILOVER', 'main')) !== '+OK');
        while ((await ask(${port}, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'main')) !== '${second}');
        await ask(${first}, 'SHUTDOWN', 'NOW').catch(() => {});
        console.log(await ask(${second}, 'SET', 'order', 'late'));
        if (${ending === 'kill'}) process.kill(process.ppid, 'SIGKILL');
      })();`;
    const { run } = project(t, {
      'valkey-ts.config.json': { listen: true, servers: [{ addresses, replicas: 1, sentinel }] },
      'fail-over.cjs': failOver,
      'send.cjs': SEND,
    });
    const options = ['--dir=data', '--appendonly=yes'];
    t.hasStrict(await run(exec(...options, '--', 'node', 'fail-over.cjs')), { stdout: '+OK\n' });
    for (const value of ['late', 'later']) {
      const result = await run(exec(...options, ...send('SET|order|later|GET')), { PORT: second });
      t.hasStrict(result, { code: 0, stdout: `${value}\n` });
    }
  });
}
