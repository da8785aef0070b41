/** Generates docs/commands.md from the specs of the commands. */
import t from 'tap';
import type { ArgumentSpec, CommandGroup, CommandSpec } from '../../protocol/spec.js';
import { aclCategories } from '../../server/command-table/facts.js';
import { COMMANDS } from '../../server/commands/index.js';
import { sentinel } from '../../server/commands/sentinel/commands.js';
import { BUILT_IN_MODULES, type BuiltInModuleName } from '../../server/config/module-names.js';
import { builtInModule } from '../../server/modules/code.js';
import { type AnyCommand, commandOf } from '../../server/modules/declaration.js';
import { xnack } from '../../server/redis/commands/stream-claims.js';
import { STRING_COMMANDS } from '../../server/redis/commands/strings.js';
import { startServer } from '../helpers/server.js';
import { checkPage, code, row, updateCommand } from './generated.js';

const GENERATOR = 'tests/docs/commands.test.ts';

const TITLES: Partial<Record<CommandGroup, string>> = {
  generic: 'Keys',
  string: 'Strings',
  bitmap: 'Bitmaps',
  list: 'Lists',
  hash: 'Hashes',
  pathhash: 'Path hashes',
  set: 'Sets',
  sorted_set: 'Sorted sets',
  stream: 'Streams',
  hyperloglog: 'HyperLogLog',
  geo: 'Geospatial',
  pubsub: 'Pub/Sub',
  transactions: 'Transactions',
  scripting: 'Scripting',
  connection: 'Connection',
  server: 'Server',
  cluster: 'Cluster',
  sentinel: 'Sentinel',
};

const MODULE_SECTIONS: Record<BuiltInModuleName, { title: string; guide: string }> = {
  json: { title: 'JSON', guide: 'json.md' },
  bloom: { title: 'Bloom filters', guide: 'bloom.md' },
  search: { title: 'Search', guide: 'search.md' },
  timeseries: { title: 'Time series', guide: 'timeseries.md' },
  sketches: { title: 'Sketches', guide: 'sketches.md' },
};

const INTRODUCTION = `# Commands

These are the commands of the core and the built-in modules, as \`COMMAND DOCS\` describes them. [valkey-faults.md](valkey-faults.md) lists the differences from Valkey, and
[redis.md](redis.md#what-it-adds) lists the options that \`emulate redis\` adds to core commands.

Uppercase words are literal. \`[x]\` is optional, \`<x | y>\` is a choice, and \`...\` marks repetition. \`(x y) ...\`
repeats a whole group. "Since" is the version of Redis or Valkey that introduced the command. A core command that is not in
\`@fast\` is in \`@slow\`, one in \`@admin\` is also in \`@dangerous\`, and one with subcommands also has \`HELP\`.

This page is generated from the commands' specs by
\`${updateCommand(GENERATOR)}\`.`;

const REDIS_ONLY_NOTE = 'Requires `emulate redis`.';
const REDIS_ONLY = [...STRING_COMMANDS, xnack].filter(
  ({ spec }) => !COMMANDS.some((core) => core.spec.name === spec.name),
);

/** A longer group that repeats is written only once. */
const MAX_REPEATED = 60;

function syntaxOf(argument: ArgumentSpec): string {
  const {
    arguments: inner = [],
    displayText,
    multiple,
    multipleToken,
    name,
    optional,
    token,
    type,
  } = argument;
  let value = type === 'pure-token' ? '' : (displayText ?? name);
  if (type === 'block') value = inner.map(syntaxOf).join(' ');
  if (type === 'oneof') value = inner.map(syntaxOf).join(' | ');
  // The brackets of an optional choice are enough to group it.
  if (type === 'oneof' && (!optional || token !== undefined || multiple)) value = `<${value}>`;
  const once = [token === '' ? '""' : token, value].filter(Boolean).join(' ');
  const again = multipleToken || !value ? once : value;
  const repeated =
    again === once && once.length > MAX_REPEATED ? `(${once}) ...` : `${once} [${again} ...]`;
  const all = multiple ? repeated : once;
  return optional ? `[${all}]` : all;
}

const nameOf = ({ name }: { name: string }) => name.toUpperCase().replace('|', ' ');
const usageOf = (spec: CommandSpec) =>
  code([nameOf(spec), ...(spec.args ?? []).map(syntaxOf)].join(' '));
const byName = (one: { name: string }, other: { name: string }) =>
  nameOf(one) < nameOf(other) ? -1 : 1;
const categoriesOf = (spec: CommandSpec, omitted: readonly string[]) =>
  aclCategories(spec)
    .filter((name) => !omitted.includes(name))
    .map((name) => `@${name}`)
    .join(' ');

/** The ACL categories that all commands of a section have, and the sentence that names them. */
function sharedBy(specs: readonly CommandSpec[]): { names: string[]; sentence: string } {
  const names = aclCategories(specs[0]).filter(
    (name) => name !== 'slow' && specs.every((spec) => aclCategories(spec).includes(name)),
  );
  const list = names.map((name) => code(`@${name}`)).join(' and ');
  return { names, sentence: list && `All are in ${list}.` };
}

function rowOf(spec: CommandSpec, shared: readonly string[]): string {
  const notes = [spec.summary];
  if (spec.internal) notes.push('Internal.');
  if (spec.deprecatedSince)
    notes.push(spec.replacedBy ? `Deprecated: use ${spec.replacedBy}.` : 'Deprecated.');
  if (REDIS_ONLY.some((one) => one.spec === spec)) notes.push(REDIS_ONLY_NOTE);
  const implied = aclCategories(spec).includes('admin') ? ['slow', 'dangerous'] : ['slow'];
  const categories = categoriesOf(spec, [...shared, ...implied]);
  return row([usageOf(spec), notes.join(' '), spec.complexity, categories, spec.since]);
}

/** A container is listed only if it runs by itself, as COMMAND does. */
const SPECS = [...COMMANDS, ...REDIS_ONLY, sentinel]
  .flatMap(({ spec, subcommands = [] }) => [
    ...(subcommands.length === 0 || spec.arity === -1 ? [spec] : []),
    ...subcommands.map((one) => one.spec),
  ])
  .filter(({ name }) => !name.endsWith('|help'))
  .sort(byName);

const descriptionOf = ({ only, spec }: AnyCommand) =>
  only === 'redis' ? `${spec.summary} ${REDIS_ONLY_NOTE}` : `${spec.summary}`;

function moduleSection(name: BuiltInModuleName): string {
  const { guide, title } = MODULE_SECTIONS[name];
  const module = builtInModule(name);
  const commands = module.commands
    .flatMap((declared) => declared.subcommands ?? [declared])
    .sort((one, other) => byName(one.spec, other.spec));
  const specOf = (declared: AnyCommand, mode: 'valkey' | 'redis' = 'valkey') =>
    commandOf(module, declared, mode, () => {}).spec;
  const isUnsupported = (declared: AnyCommand) =>
    specOf(declared).summary.startsWith('Unsupported:');
  const supported = commands.filter((declared) => !isUnsupported(declared));
  const shared = sharedBy(supported.map((declared) => specOf(declared)));
  const lines = [
    `## ${title}\n`,
    `${`These commands require [the ${code(name)} module](${guide}). ${shared.sentence}`.trim()}\n`,
    '| syntax | description | ACL |',
    '|---|---|---|',
  ];
  for (const declared of supported) {
    const categories = categoriesOf(specOf(declared), shared.names);
    lines.push(row([usageOf(specOf(declared)), descriptionOf(declared), categories]));
    if (declared.spec.redisArgs === undefined) continue;
    lines.push(
      row([usageOf(specOf(declared, 'redis')), 'The syntax under `emulate redis`.', categories]),
    );
  }
  const unsupported = commands.filter(isUnsupported).map((one) => code(nameOf(specOf(one))));
  if (unsupported.length > 0) lines.push(`\nUnsupported: ${unsupported.join(', ')}.`);
  return lines.join('\n');
}

function page(): string {
  const moduleTitles = Object.values(MODULE_SECTIONS).map(({ title }) => title);
  const links = [...Object.values(TITLES), ...moduleTitles].map(
    (title) => `[${title}](#${title.toLowerCase().replace('/', '').replace(' ', '-')})`,
  );
  const sections = Object.entries(TITLES).map(([group, title]) => {
    const specs = SPECS.filter((spec) => spec.group === group);
    const { names, sentence } = sharedBy(specs);
    return [
      `## ${title}\n`,
      ...(sentence ? [`${sentence}\n`] : []),
      '| syntax | description | complexity | ACL | since |',
      '|---|---|---|---|---|',
      ...specs.map((spec) => rowOf(spec, names)),
    ].join('\n');
  });
  return `${[INTRODUCTION, links.join(',\n'), ...sections, ...BUILT_IN_MODULES.map(moduleSection)].join('\n\n')}\n`;
}

t.test('docs/commands.md is current', async (t) => {
  t.strictSame(
    SPECS.filter(({ group }) => !(group in TITLES)),
    [],
    'each group has a section',
  );
  const speedsOf = (spec: CommandSpec) =>
    aclCategories(spec).filter((name) => name === 'fast' || name === 'slow');
  t.strictSame(
    SPECS.filter((spec) => speedsOf(spec).length !== 1),
    [],
    'each is fast or slow',
  );
  const admins = SPECS.map(aclCategories).filter((names) => names.includes('admin'));
  t.ok(admins.every((names) => names.includes('dangerous')));
  checkPage(t, GENERATOR, 'commands.md', page());
});

t.test('the syntax shows options, choices and repetition', async (t) => {
  t.match(page(), '`MSET key value [key value ...]`');
  t.match(page(), '`EXPIRE key seconds [NX \\| [XX] [GT \\| LT]]`');
  t.match(page(), '`LINSERT key <BEFORE \\| AFTER> pivot element`');
  t.match(page(), '[GET pattern [GET pattern ...]]');
});

t.test('the page names every command of a server with all modules', async (t) => {
  const { call } = await startServer(t, { emulate: 'redis' });
  const names = (await call('COMMAND', 'LIST')) as string[];
  const text = page();
  t.ok(names.includes('TS.ADD'));
  t.strictSame(
    names
      .map((name) => name.replace(/\|help$/, ''))
      .filter((name) => !new RegExp(`\`${nameOf({ name })}[ \`]`).test(text)),
    [],
  );
});
