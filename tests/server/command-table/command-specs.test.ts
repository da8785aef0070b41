import t from 'tap';
import { Request } from '../../../protocol/request.js';
import { type ArgumentSpec, type CommandSpec, type KeySpec, key } from '../../../protocol/spec.js';
import { findKeys } from '../../../server/command-table/keys.js';
import { BUILT_IN_MODULES } from '../../../server/config/module-names.js';
import { commandFacts, factsAt, storedFacts } from '../../helpers/command-facts.js';
import { isNewer } from '../../helpers/newer.js';
import { needVersion } from '../../helpers/reference.js';
import { refusalOf, startServer } from '../../helpers/server.js';

const SPEC: CommandSpec = {
  name: 'x',
  group: 'generic',
  since: '1.0.0',
  arity: -1,
  flags: [],
  complexity: 'O(1)',
  summary: 'A command of a test.',
};

/** Commands whose arity, flags or keys have changed since Valkey 9.1.2, so that only their docs are compared. */
const CHANGED = ['cluster|replicate', 'exec', 'move', 'sismember'];

/** The arguments of these commands are described as in Valkey 9.2.2, which has corrected them. */
const CORRECTED =
  /^(h?p?expire(at)?|h(p?expiretime|p?ttl|persist|[gs]etex|getdel)|restore.*|lcs|z(add|incrby|(inter|union)(store)?))$/;

function withoutNewerArguments({ arguments: all = [], ...rest }) {
  const kept = all.filter(({ since }) => !isNewer(since, 1)).map(withoutNewerArguments);
  return kept.length === 0 ? rest : { ...rest, arguments: kept };
}

t.test('COMMAND and COMMAND DOCS describe every command like Valkey 9.1', async (t) => {
  const { call } = await startServer(t, { config: { emulate: 'valkey@9.1' } });
  // A pinned version also tells since when each option exists.
  const current = await startServer(t);
  const ours = commandFacts(await call('COMMAND'), await current.call('COMMAND', 'DOCS'));
  const expected = storedFacts();
  t.equal([...expected.keys()].filter((name) => !ours.has(name)).join(), '');
  for (const [name, { docs, info }] of ours) {
    if (isNewer(docs.since, 1)) continue;
    if (!CORRECTED.test(name))
      t.strictSame(withoutNewerArguments(docs), expected.get(name)?.docs, name);
    if (!CHANGED.includes(name)) t.strictSame(info, expected.get(name)?.info, name);
  }
});

t.test('the corrected descriptions of arguments', async (t) => {
  const { call } = await startServer(t);
  const facts = commandFacts(await call('COMMAND'), await call('COMMAND', 'DOCS'));
  const shown = ({ name, type, arguments: parts }) =>
    parts === undefined
      ? `${name}:${type}`
      : `(${parts.map(shown).join(type === 'oneof' ? ' | ' : ' ')})`;
  const syntaxOf = (name: string) =>
    facts.get(name).docs.arguments.map(shown).join(' ').replaceAll(':pure-token', '');
  t.equal(syntaxOf('expire'), 'key:key seconds:integer (nx | (xx (gt | lt)))');
  t.match(syntaxOf('hexpireat'), 'unix-time-seconds:unix-time (nx | (xx (gt | lt)))');
  t.match(syntaxOf('zadd'), 'key:key (nx | (xx (gt | lt))) change');
  t.match(syntaxOf('zincrby'), 'increment:double');
  t.match(syntaxOf('zunion'), 'weight:double');
  t.match(syntaxOf('lcs'), '(len | idx)');
  t.match(syntaxOf('restore'), '(seconds:integer | frequency:integer)');
});

t.test('COMMAND and COMMAND DOCS describe every command like Valkey 9.2', async (t) => {
  const real = await needVersion(t, 'valkey@9.2');
  if (real === null) return;
  const { port } = await startServer(t, { listen: true });
  const ours = await factsAt(port);
  for (const [name, { docs, info }] of await factsAt(real.port)) {
    t.strictSame(ours.get(name)?.info, info, name);
    // Their arguments have other names or another order.
    if (!/^(delex|z(rev)?rangebyscore)$/.test(name)) t.strictSame(ours.get(name)?.docs, docs, name);
  }
});

t.test('tests/fixtures/command-facts.jsonl has the descriptions of Valkey', async (t) => {
  const reference = await needVersion(t, 'valkey@9.1');
  if (!reference) return;
  const real = await factsAt(reference.port);
  const fixture = storedFacts();
  t.equal(fixture.size, real.size);
  for (const [name, facts] of fixture) t.strictSame(facts, real.get(name), name);
});

/** The fewest and the most words that an argument can have. */
function lengthOf(argument: ArgumentSpec): [fewest: number, most: number] {
  const { arguments: parts = [], multiple, optional, token, type } = argument;
  const lengths = parts.map(lengthOf);
  const keyword = token === undefined ? 0 : 1;
  const [fewest, most] = [Math.min, Math.max].map((choose, i) => {
    const all = lengths.map((length) => length[i]);
    if (type === 'oneof') return keyword + choose(...all);
    if (type === 'block') return all.reduce((sum, length) => sum + length, keyword);
    return type === 'pure-token' ? keyword : keyword + 1;
  });
  return [optional ? 0 : fewest, multiple ? Infinity : most];
}

const withNested = (args: readonly ArgumentSpec[] = []): ArgumentSpec[] =>
  args.flatMap((argument) => [argument, ...withNested(argument.arguments)]);

/** The ways in which a spec is incomplete or contradicts itself. */
function problemsOf({ args = [], arity, keys = [], name, summary }: CommandSpec): string[] {
  const [fewest, most] = lengthOf({ name, type: 'block', arguments: args }).map(
    (length) => length + name.split('|').length,
  );
  const keySpecs = new Set(withNested(args).flatMap(({ keySpec }) => keySpec ?? []));
  const checks = {
    summary: /^[A-Z].*\.$/.test(summary),
    arity: arity < 0 ? fewest >= -arity : fewest === arity && most === arity,
    keys: keySpecs.size === keys.length && keys.every((_, i) => keySpecs.has(i)),
  };
  return Object.entries(checks).flatMap(([what, holds]) => (holds ? [] : `${name}: ${what}`));
}

// The specs of core commands are compared with Valkey's instead.
for (const emulate of ['valkey', 'redis']) {
  t.test(`module commands have complete and consistent specs: emulate ${emulate}`, async (t) => {
    const { server } = await startServer(t, { modules: BUILT_IN_MODULES, emulate });
    const specs = [...server.engine.commands.allWithSubcommands]
      .filter(
        ({ command, subcommands }) => command.spec.module !== undefined && subcommands === null,
      )
      .map(({ command }) => command.spec);
    t.ok(specs.some(({ name }) => name === 'JSON.DEBUG|MEMORY'));
    t.strictSame(specs.flatMap(problemsOf), []);
  });
}

t.test('COMMAND GETKEYS finds keys by the key specs', async (t) => {
  const { call } = await startServer(t);
  t.strictSame(await call('COMMAND', 'GETKEYS', 'get', 'a'), ['a']);
  t.strictSame(await call('COMMAND', 'GETKEYS', 'MSET', 'a', '1', 'b', '2'), ['a', 'b']);
  t.strictSame(await call('COMMAND', 'GETKEYSANDFLAGS', 'get', 'a'), [['a', ['RO', 'access']]]);
  const set = ['set', 'a', 'b'];
  t.strictSame(await call('COMMAND', 'GETKEYSANDFLAGS', ...set), [['a', ['OW', 'update']]]);
  t.strictSame(await call('COMMAND', 'GETKEYSANDFLAGS', ...set, 'NX', 'get'), [
    ['a', ['RW', 'access', 'update']],
  ]);
});

t.test('COMMAND GETKEYS refuses unknown commands and requests without keys', async (t) => {
  const { call } = await startServer(t);
  const refused = (...request: string[]) => refusalOf(call('COMMAND', 'GETKEYS', ...request));
  t.equal(await refused('nosuch'), 'ERR Invalid command specified');
  t.equal(await refused('config', 'nosuch'), 'ERR Invalid command specified');
  t.equal(await refused('ping'), 'ERR The command has no key arguments');
  t.equal(await refused('spublish', 'c', 'm'), 'ERR The command has no key arguments');
  t.equal(await refused('get'), 'ERR Invalid number of arguments specified for command');
});

t.test('findKeys follows every kind of key spec', async (t) => {
  const { server } = await startServer(t);
  const client = server.engine.clients.make(null);
  const found = (keys: readonly KeySpec[], ...request: string[]) => {
    const call = server.engine.makeCall(client);
    call.request = Request.of(request);
    const spec = { ...SPEC, keys };
    const all = findKeys({ spec, run() {} }, call);
    return all && Array.from(all, ({ index }) => index);
  };
  const streams: KeySpec = {
    flags: ['RO'],
    begin: { keyword: 'STREAMS', from: 1 },
    find: { last: -1, step: 1, limit: 2 },
  };
  t.strictSame(found([streams], 'x', 'count', '2', 'streams', 'a', 'b', '1', '2'), [4, 5]);
  t.strictSame(found([streams], 'x', 'count', '2', 'a', 'b'), []);
  const counted: KeySpec = {
    flags: ['RO'],
    begin: { index: 1 },
    find: { countAt: 0, first: 1, step: 1 },
  };
  t.strictSame(found([counted], 'x', '2', 'a', 'b', 'c'), [2, 3]);
  t.equal(found([counted], 'x', '4', 'a', 'b', 'c'), null);
  t.equal(found([counted], 'x', '0', 'a'), null);
  t.equal(found([counted], 'x', 'many', 'a'), null);
  const last: KeySpec = {
    flags: ['RO'],
    begin: { keyword: 'keys', from: -2 },
    find: { last: -1, step: 1, limit: 0 },
  };
  t.strictSame(found([key(1, ['RW']), last], 'x', 'a', '0', 'KEYS', 'b', 'c'), [1, 4, 5]);
});

t.test('COMMAND INFO returns nil for malformed names of subcommands', async (t) => {
  const { call } = await startServer(t);
  const names = ['config|get|key', 'config|', '|get', 'get|x'];
  t.strictSame(
    await call('COMMAND', 'INFO', ...names),
    names.map(() => null),
  );
});

t.test('COMMAND LIST filters by category, pattern and module', async (t) => {
  const { call } = await startServer(t);
  const listed = (...filter: string[]) => call('COMMAND', 'LIST', 'FILTERBY', ...filter);
  t.strictSame(await listed('PATTERN', 'COMMAND|GETK*'), [
    'command|getkeys',
    'command|getkeysandflags',
  ]);
  t.strictSame(await listed('MODULE', 'lua'), []);
  t.strictSame(await listed('ACLCAT', 'nosuch'), []);
  t.ok(((await listed('ACLCAT', 'CONNECTION')) as string[]).includes('ping'));
  t.equal(await refusalOf(listed('PATTERN')), 'ERR syntax error');
  t.equal(await refusalOf(call('COMMAND', 'LIST', 'x')), 'ERR syntax error');
});
