/**
 * The flags that COMMAND does not show, so that no comparison of replies notices a missing one.
 *
 * Each line of tests/fixtures/hidden-flags.txt has a flag and the commands that have it in Valkey. With `VALKEY_SOURCE` set to
 * the directory of Valkey's source, that file is compared with `src/commands/*.json`.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import type { Command } from '../../../datatypes/command/command.js';
import { createCluster } from '../../../in-process/index.js';
import { Destination } from '../../../persistence/propagation.js';
import { COMMANDS } from '../../../server/commands/index.js';
import { sentinelCommands } from '../../../server/commands/sentinel/table.js';
import { storedFacts } from '../../helpers/command-facts.js';
import { isNewer } from '../../helpers/newer.js';
import { slowTest } from '../../helpers/slow.js';

const { VALKEY_SOURCE } = process.env;
const FIXTURE = new URL('../../../../tests/fixtures/hidden-flags.txt', import.meta.url);
const LINES = readFileSync(FIXTURE, 'utf8').trim().split(/\r?\n/);
const RECORDED = Object.fromEntries(
  LINES.map((line) => line.split(' ')).map(([flag, ...names]) => [flag, names]),
);

const { touches_arbitrary_keys: touchesArbitraryKeys, ...declared } = RECORDED;

function namesOf(commands: readonly Command[], has = (_: Command): unknown => true): string[] {
  return commands
    .flatMap((command) => [command, ...(command.subcommands ?? [])])
    .filter((command) => !isNewer(command.spec.since, 1) && has(command))
    .map(({ spec }) => spec.name)
    .sort();
}

t.test("every command has Valkey's hidden flags", async (t) => {
  const ofSentinel = namesOf(sentinelCommands(COMMANDS));
  const ofServer = namesOf(COMMANDS);
  t.strictSame(
    {
      all_dbs: namesOf(COMMANDS, ({ databases }) => databases === 'all'),
      get_dbid_args: namesOf(COMMANDS, ({ databases }) => typeof databases === 'function'),
      may_replicate: namesOf(COMMANDS, ({ mayReplicate }) => mayReplicate),
      only_sentinel: ofSentinel.filter((name) => !ofServer.includes(name)),
      protected: namesOf(COMMANDS, ({ guard }) => guard),
      sentinel: ofSentinel,
    },
    declared,
  );
});

// Here this is no flag: the commands call `propagateSeparately`.
for (const name of touchesArbitraryKeys) {
  slowTest(`${name} propagates its expired keys without MULTI`, async (t) => {
    const config = { 'enable-debug-command': 'yes' };
    const cluster = await createCluster({ clock: 'manual', config, shards: 1 });
    t.teardown(() => cluster.close());
    const {
      clock,
      nodes: [server],
    } = cluster;
    const call = (...words: string[]) => server.call(...words);
    await call('DEBUG', 'SET-ACTIVE-EXPIRE', '0');
    for (const key of ['{a}1', '{a}2']) await call('PSETEX', key, '1', 'x');
    await clock.advance(10);
    let stream = '';
    server.engine.context.effects.addSink({
      destination: Destination.all,
      write: (_, bytes, start, end) => (stream += Buffer.from(bytes.subarray(start, end))),
    });
    await call(name, ...{ clusterscan: ['0-{a}-0'], randomkey: [], scan: ['0'] }[name]);
    t.strictSame(stream.match(/[A-Z]+/g), ['UNLINK', 'UNLINK']);
  });
}

const needsSource = { skip: !VALKEY_SOURCE && 'it needs VALKEY_SOURCE' };

t.test(
  "the fixture has each flag of Valkey's source that COMMAND hides",
  needsSource,
  async (t) => {
    const directory = join(VALKEY_SOURCE, 'src/commands');
    const shown = new Set([...storedFacts().values()].flatMap(({ info }) => info[1]));
    const found = {};
    for (const file of readdirSync(directory).filter((name) => name.endsWith('.json'))) {
      const [[name, facts]] = Object.entries(
        JSON.parse(readFileSync(join(directory, file), 'utf8')),
      );
      const { command_flags: flags = [], container, get_dbid_args: finder } = facts;
      const fullName = (container ? `${container}|${name}` : name).toLowerCase();
      for (const flag of [...flags, ...(finder ? ['get_dbid_args'] : [])].map((one) =>
        one.toLowerCase(),
      ))
        if (!shown.has(flag)) found[flag] = [...(found[flag] ?? []), fullName].sort();
    }
    t.strictSame(found, RECORDED);
  },
);
