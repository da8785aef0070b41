/** What a user's module can do, through the package's `valkey-ts/module`. */
import t from 'tap';
import {
  command,
  container,
  defineModule,
  EventClass,
  encodedType,
  key,
  keyArg,
  many,
  oneOf,
  optional,
  refusal,
  word,
} from 'valkey-ts/module';
import { startServer } from '../helpers/library.js';
import { folder } from '../helpers/replicas.js';
import { until } from '../helpers/until.js';

const DEBUG = { 'enable-debug-command': 'yes', 'enable-module-command': 'yes' };
const NOTE = encodedType({
  name: 'note-type',
  encode: (value) => JSON.stringify(value),
  decode: (bytes) => JSON.parse(bytes.toString()),
});

const notes = defineModule({
  name: 'notes',
  version: 1,
  aclCategory: 'notes',
  parameters: { longest: { type: 'integer', default: 2, min: 1, max: 9 } },
  types: [NOTE],
  commands: [
    command(
      { name: 'NOTES.ADD', arity: 3, flags: ['write'], keys: [key(1, ['RW', 'update'])] },
      (call, host, state) => {
        const lines = [...(NOTE.get(call, 1) ?? []), call.text(2)];
        if (lines.length > host.settings.longest) throw refusal('FULL', 'no more lines');
        NOTE.set(call, 1, lines);
        state.added++;
        call.changed(1, EventClass.module, 'notes.add');
        call.reply.integer(lines.length);
      },
    ),
  ],
  attach() {
    const state = {
      added: 0,
      info: () => ({ stats: { added: state.added } }),
      aux: {
        name: 'notes-aux',
        version: 0,
        save: (out) => out.unsigned(state.added),
        load(reader) {
          state.added = Number(reader.unsigned());
        },
      },
    };
    return state;
  },
});

const moduleWith = (more: object) => ({ name: 'mine', version: 1, commands: [], ...more });

t.test('COMMAND DOCS has the summary and arguments of a command, if it gives them', async (t) => {
  const spec = {
    name: 'MINE.SORT',
    arity: -2,
    flags: ['readonly'],
    keys: [key(1, ['RO', 'access'], -1)],
    args: [many(keyArg()), optional(oneOf('order', [word('ASC')]))],
    summary: 'Sorts notes.',
  };
  const mine = moduleWith({ commands: [command(spec, () => null)] });
  const { call } = await startServer(t, { modules: [notes, mine] });
  const keys = ['name', 'key', 'type', 'key', 'display_text', 'key', 'key_spec_index', 0];
  const asc = ['name', 'asc', 'type', 'pure-token', 'display_text', 'asc', 'token', 'ASC'];
  const args = [
    [...keys, 'flags', ['multiple']],
    ['name', 'order', 'type', 'oneof', 'flags', ['optional'], 'arguments', [asc]],
  ];
  t.strictSame(await call('COMMAND', 'DOCS', 'mine.sort', 'notes.add'), [
    'MINE.SORT',
    ['summary', 'Sorts notes.', 'group', 'module', 'module', 'mine', 'arguments', args],
    'NOTES.ADD',
    ['group', 'module', 'module', 'notes'],
  ]);
});

t.test('commands, a type, settings and INFO', async (t) => {
  const config = { ...DEBUG, 'notes.longest': 1 };
  const users = { ada: 'on nopass ~* +@notes' };
  const { call, server } = await startServer(t, { modules: [notes], config, users });
  t.equal(await server.client({ user: 'ada' }).call('NOTES.ADD', 'k', 'a'), 1);
  await t.rejects(call('NOTES.ADD', 'k', 'b'), /^FULL no more lines/);
  await call('CONFIG', 'SET', 'notes.longest', 3);
  await call('EXPIRE', 'k', 100);
  await call('COPY', 'k', 'copy');
  t.equal(await call('EVAL', 'return server.call("NOTES.ADD", "k", "b")', 0), 2);
  t.equal(await call('TTL', 'k'), 100);
  t.equal(await call('NOTES.ADD', 'copy', 'c'), 2);
  t.equal(await call('TYPE', 'k'), 'note-type');
  await t.rejects(call('GET', 'k'), /^WRONGTYPE/);
  t.match(await call('INFO', 'notes'), '# notes_stats\r\nnotes_added:3\r\n');
  t.strictSame(await call('COMMAND', 'LIST', 'FILTERBY', 'MODULE', 'notes'), ['NOTES.ADD']);
  await t.rejects(call('MODULE', 'UNLOAD', 'notes'), /data types/);
  t.equal(server.dump().copy.value.type, 'note-type');
});

for (const preamble of ['yes', 'no']) {
  t.test(`values survive in an AOF, with aof-use-rdb-preamble ${preamble}`, async (t) => {
    const config = { dir: folder(t), appendonly: 'yes', 'aof-use-rdb-preamble': preamble };
    const { call, server } = await startServer(t, { modules: [notes], config, clock: 'system' });
    await call('NOTES.ADD', 'k', 'a');
    await call('BGREWRITEAOF');
    await until(async () => /aof_rewrite_in_progress:0/.test(await call('INFO')));
    await call('NOTES.ADD', 'k', 'b');
    const data = server.dump();
    await server.close();
    t.strictSame((await startServer(t, { modules: [notes], config })).server.dump(), data);
  });
}

t.test('an RDB file has auxiliary data, and is refused without its module', async (t) => {
  const config = { dir: folder(t) };
  const { call } = await startServer(t, { modules: [notes], config });
  await call('NOTES.ADD', 'k', 'a');
  await call('SAVE');
  const next = await startServer(t, { modules: ['json', notes], config });
  t.match(await next.call('INFO', 'notes'), 'notes_added:1\r');
  t.equal(await next.call('NOTES.ADD', 'k', 'b'), 2);
  await t.rejects(startServer(t, { config }), /Cannot load the data/);
});

t.test('key events come once for each key, when the transaction has ended', async (t) => {
  const events = [];
  const attach = () => ({
    keyChanged: (db, name) => events.push(`${db.id} ${Buffer.from(name)}`),
    flushed: (databases) => events.push(`flushed ${databases.length}`),
    swapped: (one, other) => events.push(`swapped ${one.id} ${other.id}`),
    close: () => events.push('closed'),
  });
  const { call, clock } = await startServer(t, {
    modules: [moduleWith({ attach })],
    config: DEBUG,
  });
  for (const words of ['MULTI', 'SET a 1', 'INCR a', 'RENAME a b']) await call(...words.split(' '));
  t.strictSame(events, []);
  await call('EXEC');
  t.strictSame(events.splice(0), ['0 a', '0 b']);
  await call('PEXPIRE', 'b', 10);
  await clock.advance(1000);
  t.strictSame(events.splice(0), ['0 b', '0 b']);
  await call('SWAPDB', 0, 1);
  await call('FLUSHDB');
  await call('MODULE', 'UNLOAD', 'mine');
  await call('SET', 'a', 1);
  t.strictSame(events, ['swapped 0 1', 'flushed 1', 'closed']);
});

t.test(
  'others are served between the steps of a long command, and background slices run',
  async (t) => {
    let [isDone, slices] = [false, 0];
    const slow = command({ name: 'MINE|SLOW', arity: 2, flags: [] }, (call, host) => {
      function* steps() {
        while (!isDone) yield;
        return (reply) => reply.ok();
      }
      host.replyInSteps(call, steps());
    });
    const commands = [container({ name: 'MINE', arity: -2, flags: [] }, [slow])];
    const modules = [moduleWith({ commands, attach: () => ({ slice: () => ++slices > 3 }) })];
    const { call, server } = await startServer(t, { modules, config: DEBUG, clock: 'system' });
    const reply = server.client().call('MINE', 'SLOW');
    await until(async () => /blocked_clients:1/.test(await call('INFO', 'clients')));
    await t.rejects(call('MODULE', 'UNLOAD', 'mine'), /blocked/);
    isDone = true;
    t.equal(await reply, 'OK');
    await until(() => slices > 3);
    t.equal(await call('MODULE', 'UNLOAD', 'mine'), 'OK');
    await t.rejects(call('MINE', 'SLOW'), /unknown command/);
  },
);

t.test(
  'a module that takes a name of the server, or whose attach throws, is refused',
  async (t) => {
    const commands = [command({ name: 'GET', arity: 2, flags: [] }, () => {})];
    await t.rejects(startServer(t, { modules: [moduleWith({ commands })] }), /a command get/);
    const modules = [notes, moduleWith({ types: [NOTE] })];
    await t.rejects(startServer(t, { modules }), /a type note-type/);
    const attach = () => JSON.parse('{');
    await t.rejects(startServer(t, { modules: [moduleWith({ attach })] }), SyntaxError);
  },
);

t.test('beside the built-in types, there is room for 18 more', async (t) => {
  const types = Array.from({ length: 19 }, (_, i) =>
    encodedType({ name: `my-type${10 + i}`, encode: String, decode: String }),
  );
  const set = command(
    { name: 'MINE', arity: 2, flags: ['write'], keys: [key(1, ['OW', 'update'])] },
    (call) => {
      types[17].set(call, 1, 'value');
      call.changed(1, EventClass.module, 'mine');
    },
  );
  const start = (count) => {
    const mine = { name: 'mine', version: 1, types: types.slice(0, count), commands: [set] };
    return startServer(t, { modules: ['json', 'bloom', 'timeseries', 'sketches', mine] });
  };
  const { call } = await start(18);
  await call('MINE', 'k');
  await call('EXPIRE', 'k', 100);
  t.strictSame(
    [await call('TYPE', 'k'), await call('OBJECT', 'ENCODING', 'k')],
    ['my-type27', 'raw'],
  );
  await t.rejects(start(19), /room for only 25 types/);
});
