/** `valkey-ts exec`: runs a command with servers that last as long as it does. */

import { tell } from '../../in-process/report/failures.js';
import { besideUp } from '../../project/beside-up.js';
import { EnvFiles } from '../../project/env-files.js';
import type { ProjectFile } from '../../project/project-file.js';
import { checkDisputes } from '../../project/run-variables.js';
import { LOOPBACK_ADDRESS } from '../../protocol/connection.js';
import { type ExecArguments, readArguments, type Subcommand } from './arguments.js';
import { explain } from './explain.js';
import type { Run } from './run.js';
import { planRun, projectFileFor, type RunPlan } from './run-plan.js';
import { consoleUrlOf } from './running-server.js';
import { checkAddresses, claimPorts } from './sockets.js';

const EXEC: Subcommand = {
  name: 'exec',
  mode: 'test',
  usage: '[server options] -- command [argument ...]',
  description: 'Starts a server, runs the command, and exits with its exit code.',
  dir: 'keep the data in this directory between runs (default: keep nothing)',
  port: 'TCP port on 127.0.0.1 (default: a free one)',
  hidden: ['--detach'],
  needsCommand: true,
  unsupported: ({ detaches }) => detaches && '-d',
  help: `
All settings of the server work here too, such as --emulate redis@7.0, --bundle,
--requirepass or --shards 3. They override valkey-ts.config.json.

The command gets REDIS_URL, REDIS_HOST, REDIS_PORT and the same variables with
VALKEY_. Each other address of a Redis in a variable, also in the .env files for
tests, gets a server of its own. Node processes are redirected to these servers,
and their requests to other servers are rejected. With --listen, clients in any
language reach them at their addresses. The command does not start beside another
server. See docs/servers.md.

With VALKEY_TS_REPORT=directory, each failed test leaves an HTML report there.

Examples:
  valkey-ts exec -- npm test
  valkey-ts exec --listen --emulate redis@7.0 -- pytest
`,
};

/** The process exits when the command does, or with code 1 after an error. @param given - The arguments after the subcommand. */
export async function exec(given: readonly string[], run: Run): Promise<void> {
  const args = readArguments(EXEC, given);
  const files = new EnvFiles(process.cwd(), args.mode);
  const read = projectFileFor(args, files.preferred);
  const listen = args.listen ?? read.listen;
  const file = { ...besideUp(read, listen), ...(listen !== undefined && { listen }) };
  const plan = planRun(args, file, files);
  if (args.explains) return explain(plan, args, () => check(plan, given));
  for (const warning of [...args.warnings, ...warningsFor(file, args)]) tell(warning);
  await check(plan, given);
  const { routes, running } = await run.open(plan, args);
  claimPorts(plan.servers.flatMap(({ sockets }) => sockets));
  // These have no password, because they are printed.
  const urls = routes.run?.servers.map(
    ({ address, isCluster }) =>
      `redis://${LOOPBACK_ADDRESS}:${address.port}${isCluster ? ' (cluster)' : ''}`,
  );
  if (process.stderr.isTTY) tell(`listening at ${urls?.join(', ')}`);
  for (const url of running.flatMap((one) => consoleUrlOf(one) ?? []))
    tell(`the console is at ${url}`);
  await run.serve(run.startCommand(plan, args, routes));
}

/** @throws {Error} When the command could reach a real server, or an address is taken. */
async function check(
  { file, servers, variables }: RunPlan,
  given: readonly string[],
): Promise<void> {
  if (file.listen === false) return;
  checkDisputes(variables, 'exec');
  // Without --listen, a fixed port would still be opened.
  const port = servers[0]?.options.port;
  if (port) await checkAddresses([], [{ host: 'localhost', port }], null);
  const { agreed, overridden } = variables.named;
  const named = [...agreed, ...overridden].flatMap(({ address }) => address ?? []);
  await checkAddresses(
    [...servers.flatMap(({ described }) => described.rows), ...named],
    servers.flatMap(({ sockets }) => sockets),
    given,
  );
}

function warningsFor({ servers }: ProjectFile, args: ExecArguments): string[] {
  const { config, hasDir, lines, parameters } = args;
  const { appendonly, save } = config.values;
  const keepsNothing = hasDir && /^save /im.test(lines) && save.length === 0 && !appendonly;
  return [
    ...(parameters.includes('dir') ? [] : servers.flatMap(({ dirWarning }) => dirWarning ?? [])),
    ...(parameters.includes('dir') && !hasDir
      ? [
          'the dir of the configuration file is read, but not changed. To keep the data of this run, pass --dir',
        ]
      : []),
    ...(keepsNothing ? ["with --save '', the data of --dir is read, but not kept"] : []),
    ...servers
      .filter(({ options }) => options.clock === 'manual')
      .map(
        ({ origin }) =>
          `${origin} has a manual clock. Under exec, its time stands still except for CLOCK ADVANCE`,
      ),
  ];
}
