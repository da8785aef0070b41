/** Whatever a user's module does, each request gets one reply, and a test learns of the mistake. */
import t from 'tap';
import { command, encodedType, key, refusal } from 'valkey-ts/module';
import { refusalOf, startServer } from '../helpers/library.js';
import { until } from '../helpers/until.js';

const PROMISE = /returned a promise.*replyInSteps/;

/** Starts a server whose command `DO key` runs `state.run`. `printed` has what went to stderr. */
async function start(t, more = {}) {
  const state = { run: null };
  const spec = { name: 'DO', arity: 2, flags: ['write'], keys: [key(1, ['RW', 'update'])] };
  const commands = [command(spec, (...args) => state.run(...args))];
  const writes = t.capture(process.stderr, 'write', () => true);
  const modules = [{ name: 'mine', version: 1, commands, ...more }];
  const config = { 'enable-debug-command': 'yes' };
  const started = await startServer(t, { modules, config, clock: 'system' });
  const printed = () => writes.calls.map(({ args }) => args[0]).join('');
  const run = (work) => {
    state.run = work;
    return started.call('DO', 'k');
  };
  return { ...started, printed, run, state };
}

/** A command whose steps sleep once, and then go on with `rest`. */
const afterSleep = (rest) => (call, host) =>
  host.replyInSteps(
    call,
    (function* () {
      if (call.mayBlock) yield (wake) => setImmediate(wake);
      return yield* rest(call);
    })(),
  );
const endingWith = (result) =>
  afterSleep(function* () {
    yield;
    return result;
  });
const fail = () => {
  throw new Error('my mistake');
};

const COMMANDS = {
  'returns text': [() => 'grüß', 'grüß'],
  'returns a structure': [() => [1, null, [Buffer.from('b')]], [1, null, ['b']]],
  'returns nothing': [() => {}, 'OK'],
  'returns a refusal': [() => refusal('FULL', 'no room'), /^FULL no room/],
  'writes, and returns something else': [(call) => [call.reply.integer(7)], 7],
  'writes a long reply': [(call) => call.reply.text('x'.repeat(300_000)), 'x'.repeat(300_000)],
  'returns a function': [() => fail, /no reply/],
  'is a generator': [function* () {}, /replyInSteps/],
  'is async': [async (call) => (await call).reply.ok(), PROMISE],
  rejects: [async () => fail(), PROMISE],
  'writes twice': [({ reply }) => [reply.ok(), reply.ok()], /more than one reply/],
  'writes too little': [({ reply }) => [reply.array(2), reply.ok()], /fewer elements/],
  'writes a line end': [({ reply }) => reply.simple('a\nb'), /not valid/],
  'writes a fraction': [({ reply }) => reply.integer(0.5), /no whole number/],
  'writes RESP3 in RESP2': [({ reply }) => [reply.attribute(0), reply.ok()], /not valid in RESP2/],
  'writes, then refuses': [
    ({ reply }) => {
      reply.array(2);
      throw refusal('NO', 'way');
    },
    /^NO way/,
  ],
  'has steps that return a value': [endingWith(5), 5],
  'has steps that write twice': [endingWith((reply) => [reply.ok(), reply.ok()]), /more than one/],
  'has steps whose writer throws': [endingWith(fail), /^ERR internal error$/],
  'has steps whose writer is async': [endingWith(async () => fail()), PROMISE],
  'has steps and a reply': [
    (call, host) => [endingWith(1)(call, host), call.reply.ok()],
    /more than one/,
  ],
  'has steps, and throws': [
    (call, host) => [endingWith(1)(call, host), fail()],
    /^ERR internal error$/,
  ],
  'has async steps': [
    (call, host) => host.replyInSteps(call, (async function* () {})()),
    /not an async one/,
  ],
  'yields a promise': [
    afterSleep(function* () {
      yield Promise.reject(new Error('my mistake'));
    }),
    PROMISE,
  ],
};

t.test('a command gets one reply: in a pipeline, a transaction and a script', async (t) => {
  const { server, state } = await start(t);
  const client = server.client();
  const settle = (reply) => reply.catch((error) => error);
  for (const [name, [run, wanted]] of Object.entries(COMMANDS)) {
    state.run = run;
    const requests = ['DO k', 'MULTI', 'DO k', 'ECHO in', 'EXEC'].map((line) => line.split(' '));
    requests.push(['EVAL', "return server.pcall('DO', 'k')", '0'], ['ECHO', 'last']);
    const replies = await Promise.all(requests.map((words) => settle(client.call(...words))));
    const [alone, multi, , , [queued, echo], scripted, last] = replies;
    t.strictSame([multi, echo, last], ['OK', 'in', 'last'], name);
    for (const reply of [alone, queued, scripted]) {
      if (wanted instanceof RegExp) t.matchStrict(reply.message, wanted, name);
      else t.strictSame(reply, wanted, name);
    }
  }
});

t.test(
  'replies are those of RESP3 where the client speaks it, and errors are counted',
  async (t) => {
    const { call, run } = await start(t);
    await call('HELLO', 3);
    const value = { one: new Set([1.5]), other: true };
    t.strictSame(await run(() => value), await run(endingWith(value)));
    t.equal(await run(() => true), true);
    await t.rejects(
      run(({ reply }) => reply.error(refusal('MINE', 'no'))),
      /^MINE no$/,
    );
    t.match(await call('INFO', 'errorstats'), 'errorstat_MINE:count=1');
    t.match(await refusalOf(run(({ reply }) => reply.push(0))), /not valid in RESP3/);
  },
);

t.test('a call that has ended throws, and the bytes of its arguments stay', async (t) => {
  const { call, run } = await start(t);
  let kept = null;
  await run((call, host) => {
    const { effects, reply } = call;
    kept = { bytes: call.bytes(1), call, effects, host, ok: reply.ok, reply };
  });
  await call('DO', 'other', 'arity').catch(() => {});
  t.equal(String(kept.bytes), 'k');
  const uses = [
    () => kept.call.text(1),
    () => kept.reply.ok(),
    () => kept.ok(),
    () => kept.effects.propagateAs(['FLUSHALL']),
    () => kept.host.callerOf(kept.call),
    () => kept.host.replyInSteps(kept.call, [].values()),
  ];
  for (const use of uses) {
    t.throws(use, /DO used its argument after it had returned/);
    t.match(await refusalOf(run(use)), /after it had returned/, 'also within a later call');
  }
});

t.test('steps can wait for a promise, and get its rejection', async (t) => {
  const { run } = await start(t);
  const waitingFor = (promise) =>
    afterSleep(function* () {
      let result = null;
      try {
        yield async (wake) => {
          result = await promise();
          wake();
        };
      } catch (error) {
        return `caught ${error.message}`;
      }
      return result;
    });
  t.equal(await run(waitingFor(async () => 'found')), 'found');
  t.equal(await run(waitingFor(async () => fail())), 'caught my mistake');
});

t.test('an exception is the cause of the error, and is printed once with its stack', async (t) => {
  const { printed, run } = await start(t);
  const error = await run(fail).catch((thrown) => thrown);
  t.match(error.cause.stack, /my mistake\n.*mistakes.test/);
  t.equal(printed().match(/module 'mine' failed: Error: my mistake\n +at /g).length, 1);
});

t.test('events that throw or are async fail nothing else', async (t) => {
  for (const event of [fail, async () => fail()]) {
    await t.test(async (t) => {
      const state = {
        keyChanged: event,
        flushed: event,
        swapped: event,
        info: event,
        slice: event,
      };
      const { call, printed } = await start(t, { attach: () => ({ ...state, close: event }) });
      for (const line of ['SET a 1', 'SET a 2', 'SWAPDB 0 1', 'FLUSHALL']) {
        t.equal(await call(...line.split(' ')), 'OK');
      }
      t.match(await call('INFO', 'everything'), '# Server');
      await until(() => printed().match(/my mistake/g)?.length >= 6);
      t.equal(
        printed().match(/keyChanged returned a promise/g)?.length,
        event === fail ? undefined : 1,
      );
    });
  }
  await t.rejects(start(t, { attach: async () => fail() }), PROMISE);
});

t.test('the functions of a type are synchronous too', async (t) => {
  const codec = { name: 'some-type', encode: String, decode: String };
  const type = { ...encodedType(codec) };
  const { call, printed, run, server } = await start(t, { types: [type] });
  const set = () => run((call) => type.set(call, 1, 'value'));
  const { save } = type;
  const cases = [
    [codec, 'encode', async () => fail(), set, PROMISE],
    [codec, 'encode', () => 5, set, /must return text or bytes/],
    [codec, 'decode', async () => fail(), () => run((call) => type.get(call, 1)), PROMISE],
    [type, 'save', async () => fail(), () => call('DUMP', 'k'), PROMISE],
    [type, 'save', async function* () {}, () => call('DUMP', 'k'), /must be a generator/],
    [type, 'save', fail, () => call('SAVE'), /^ERR/],
  ];
  await set();
  for (const [owner, name, broken, use, wanted] of cases) {
    const before = owner[name];
    owner[name] = broken;
    t.matchStrict(await refusalOf(use()), wanted, name);
    owner[name] = before;
  }
  let kept = null;
  type.save = (value, out) => {
    kept = out;
    return save(value, out);
  };
  const { payload } = server.dump().k;
  t.throws(() => kept.unsigned(1), /save of some-type used its argument/);
  type.load = async () => fail();
  await t.rejects(call('RESTORE', 'copy', 0, payload), /Bad data format/);
  t.match(printed(), /load of some-type returned a promise/);
});
