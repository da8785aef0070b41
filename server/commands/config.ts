/** CONFIG: reads and changes the settings of the running server, and writes them to the configuration file. */

import { command, container } from '../../datatypes/command/command.js';
import { replyHelp } from '../../datatypes/command/help.js';
import { HeapBytes } from '../../datatypes/heap.js';
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import { configRewriteFailed, NO_CONFIG_FILE } from '../../protocol/refusals/server.js';
import { block, text } from '../../protocol/spec.js';
import { systemErrorText } from '../../runtime/strerror.js';
import { isLocal } from '../clients/is-local.js';
import { rewriteConfigFile } from '../config/rewrite.js';
import { warnOfUnusedSettings } from '../config/startup-checks.js';
import { argumentsToRewrite } from '../modules/arguments.js';
import { lookUpForRebind } from '../network/rebind.js';
import type { ServerCall } from '../server.js';
import { afterLookup } from './after-lookup.js';
import { configInfo } from './config-info.js';

const ADMIN = {
  group: 'server',
  flags: ['admin', 'loading', 'noscript', 'stale'],
} as const;

/** Tips for client libraries: in a cluster, all nodes must get the command. */
const ON_ALL_NODES = ['request_policy:all_nodes', 'response_policy:all_succeeded'];

const HELP = [
  'GET <pattern>',
  '    Show the parameters whose names match a glob, with their values.',
  'SET <directive> <value>',
  '    Change parameters: all of them, or none.',
  'RESETSTAT',
  '    Set the counters of INFO to zero.',
  'REWRITE',
  '    Write the current settings to the file that the server started with.',
  'INFO <pattern> [<pattern> ...]',
  '    Show the type, flags and possible values of parameters.',
];

const configGet = command(
  {
    ...ADMIN,
    name: 'config|get',
    since: '2.0.0',
    arity: -3,
    args: [text('parameter', { multiple: true })],
    complexity: 'O(N) for N parameters.',
    changes: [{ since: '7.0.0', arity: 3 }],
    summary: 'Returns the parameters that match patterns, with their values.',
    history: [['7.0.0', 'Several patterns may be given.']],
  },
  (call: ServerCall) => {
    const found = call.server.context.config.get(
      call.textsFrom(2).map((text) => (call.isValkey92 ? text.toLowerCase() : text)),
    );
    call.reply.map(found.length);
    for (const [name, value] of found) {
      call.reply.latin1(name);
      call.reply.latin1(value);
    }
  },
);

/** Reads pairs of a name and a value. @throws {Refusal} SYNTAX_ERROR when the last name has no value. */
function readPairs(call: ServerCall): [name: string, value: string][] {
  if (call.argc % 2) throw SYNTAX_ERROR;
  call.heap.reserve(call.argc * HeapBytes.object);
  const pairs: [string, string][] = [];
  for (let i = 2; i < call.argc; i += 2) pairs.push([call.text(i), call.text(i + 1)]);
  return pairs;
}

const configSet = command(
  {
    ...ADMIN,
    name: 'config|set',
    since: '2.0.0',
    arity: -4,
    tips: ON_ALL_NODES,
    args: [block('data', [text('parameter'), text('value')], { multiple: true })],
    complexity: 'O(N) for N parameters.',
    changes: [{ since: '7.0.0', arity: 4 }],
    summary: 'Changes parameters at runtime. Either all changes apply or none do.',
    history: [['7.0.0', 'Several parameters may be set at once.']],
  },
  (call: ServerCall) => {
    const pairs = readPairs(call);
    const { client, server } = call;
    const { config, dataset, log } = server.context;
    const { enableProtectedConfigs } = config.values;
    const protectedAllowed =
      enableProtectedConfigs === 'yes' || (enableProtectedConfigs === 'local' && isLocal(client));
    const apply = (): void => {
      const loading = dataset.isLoading || dataset.isAsyncLoading;
      const refused = config.set(pairs, { protectedAllowed, loading, isValkey92: call.isValkey92 });
      if (refused !== undefined) throw refused;
      warnOfUnusedSettings(
        config,
        log,
        pairs.map(([name]) => config.nameOf(name)),
      );
    };
    const lookup = lookUpForRebind(server.context, server.listener, pairs);
    if (lookup !== null) return afterLookup(call, lookup, apply);
    apply();
    call.reply.ok();
  },
);

const configRewrite = command(
  {
    ...ADMIN,
    name: 'config|rewrite',
    since: '2.8.0',
    arity: 2,
    tips: ON_ALL_NODES,
    complexity: 'O(1)',
    summary: 'Writes the current settings to the configuration file.',
  },
  (call: ServerCall) => {
    const { config, log } = call.server.context;
    if (config.file === undefined) throw NO_CONFIG_FILE;
    try {
      const { file, users } = call.server.acl;
      const lines = file.isSet ? [] : users.lines;
      const modules = call.server.modules.loaded.flatMap((one) =>
        one.path === null ? [] : [[one.path, ...argumentsToRewrite(one, config)]],
      );
      rewriteConfigFile(config.file, config, { acl: lines, modules }, call.server.context.disk);
    } catch (error) {
      const reason = systemErrorText(error);
      log.warning(`CONFIG REWRITE failed: ${reason}`);
      throw configRewriteFailed(reason);
    }
    log.notice('CONFIG REWRITE executed with success.');
    call.reply.ok();
  },
);

const configResetStat = command(
  {
    ...ADMIN,
    name: 'config|resetstat',
    since: '2.0.0',
    arity: 2,
    tips: ON_ALL_NODES,
    complexity: 'O(1)',
    summary: 'Resets the counters that INFO reports.',
  },
  (call: ServerCall) => {
    call.server.resetStats();
    call.reply.ok();
  },
);

const configHelp = command(
  {
    name: 'config|help',
    group: 'server',
    since: '5.0.0',
    arity: 2,
    flags: ['loading', 'stale'],
    complexity: 'O(1)',
    summary: 'Lists the subcommands of CONFIG.',
  },
  (call) => replyHelp(call, 'CONFIG', HELP),
);

export const config = container(
  {
    name: 'config',
    group: 'server',
    since: '2.0.0',
    arity: -2,
    flags: [],
    complexity: 'Varies by subcommand.',
    summary: 'Groups the subcommands that manage the configuration.',
  },
  [configGet, configInfo, configSet, configRewrite, configResetStat, configHelp],
);
