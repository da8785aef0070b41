/** Generates docs/commands.md from the specs of the commands. With `UPDATE_DOCS=1` the file is written. */
import { readFileSync, writeFileSync } from 'node:fs';
import t from 'tap';
import type { ArgumentSpec, CommandGroup, CommandSpec } from '../../protocol/spec.js';
import { aclCategories } from '../../server/command-table/facts.js';
import { COMMANDS } from '../../server/commands/index.js';
import { sentinel } from '../../server/commands/sentinel/commands.js';

const PAGE = new URL('../../../docs/commands.md', import.meta.url);
const UPDATE = 'UPDATE_DOCS=1 npm run test:file -- tests/docs/commands.test.ts';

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

const INTRODUCTION = `# Commands

Every built-in command, with its syntax, cost and ACL categories. Modules add their own. \`COMMAND DOCS <name>\` has the
same facts and each command's history; [compatibility.md](compatibility.md) lists where a command differs from Valkey's.

Words in capitals are literal. \`[x]\` is optional, \`<x | y>\` a choice, and \`...\` repeats. "Since" is the version of Redis
or Valkey that introduced the command.

This page is generated: change the command's spec, and run \`${UPDATE}\`.`;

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
  const all = multiple ? `${once} [${multipleToken || !value ? once : value} ...]` : once;
  return optional ? `[${all}]` : all;
}

const cell = (text: string) => text.replaceAll('|', '\\|');

function rowOf(spec: CommandSpec): string {
  const syntax = [spec.name.toUpperCase().replace('|', ' '), ...(spec.args ?? []).map(syntaxOf)];
  const notes = [spec.summary];
  if (spec.internal) notes.push('Internal.');
  if (spec.deprecatedSince)
    notes.push(spec.replacedBy ? `Deprecated: use ${spec.replacedBy}.` : 'Deprecated.');
  const categories = aclCategories(spec).map((name) => `@${name}`);
  const cells = [
    `\`${syntax.join(' ')}\``,
    notes.join(' '),
    spec.complexity,
    categories.join(' '),
    spec.since,
  ];
  return `| ${cells.map(cell).join(' | ')} |`;
}

/** A container is listed only if it runs by itself, as COMMAND does. */
const SPECS = [...COMMANDS, sentinel]
  .flatMap(({ spec, subcommands = [] }) => [
    ...(subcommands.length === 0 || spec.arity === -1 ? [spec] : []),
    ...subcommands.map((one) => one.spec),
  ])
  .sort((one, other) => (one.name.replace('|', ' ') < other.name.replace('|', ' ') ? -1 : 1));

function page(): string {
  const links = Object.values(TITLES).map(
    (title) => `[${title}](#${title.toLowerCase().replace('/', '').replace(' ', '-')})`,
  );
  const sections = Object.entries(TITLES).map(([group, title]) =>
    [
      `## ${title}\n`,
      '| syntax | description | complexity | ACL | since |',
      '|---|---|---|---|---|',
      ...SPECS.filter((spec) => spec.group === group).map(rowOf),
    ].join('\n'),
  );
  return `${[INTRODUCTION, links.join(' ·\n'), ...sections].join('\n\n')}\n`;
}

t.test('docs/commands.md is current', async (t) => {
  t.strictSame(
    SPECS.filter(({ group }) => !(group in TITLES)),
    [],
    'each group has a section',
  );
  if (process.env.UPDATE_DOCS === '1') writeFileSync(PAGE, page());
  t.strictSame(
    readFileSync(PAGE, 'utf8').split(/\r?\n/),
    page().split('\n'),
    `otherwise run ${UPDATE}`,
  );
});

t.test('the syntax shows options, choices and repetition', async (t) => {
  t.match(page(), '`MSET key value [key value ...]`');
  t.match(page(), '`EXPIRE key seconds [NX \\| XX \\| GT \\| LT]`');
  t.match(page(), '`LINSERT key <BEFORE \\| AFTER> pivot element`');
  t.match(page(), '[GET pattern [GET pattern ...]]');
});
