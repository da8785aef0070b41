/** `valkey-ts up`: the servers of a project for development. They listen at their addresses, and keep their data. */
import { dirname } from 'node:path';
import { tell } from '../../in-process/report/failures.js';
import { becomeOwner, rejectOlderUp, type UpRecord } from '../../project/development.js';
import { projectAt } from '../../project/directories.js';
import { EnvFiles } from '../../project/env-files.js';
import { checkDisputes } from '../../project/run-variables.js';
import { type Address, isLocalhost } from '../../redirect/address.js';
import type { ServedAddress } from '../../redirect/routes.js';
import { settingsFor } from '../../server/config/given-settings.js';
import { type ExecArguments, readArguments, type Subcommand } from '../exec/arguments.js';
import { routesOf } from '../exec/environment.js';
import { explain } from '../exec/explain.js';
import { listenPlanFor } from '../exec/listen-plan.js';
import { declaresEdit } from '../exec/owners.js';
import type { Run } from '../exec/run.js';
import { planRun, projectFileFor, type RunPlan } from '../exec/run-plan.js';
import type { ExecSetup } from '../exec/setup.js';
import { checkAddresses } from '../exec/sockets.js';
import { detach, settledUp } from './background.js';
import { checkLastDirectory, withDevelopmentDirectory } from './data.js';
import { checkDumps } from './dumps.js';
import {
  announce,
  attend,
  differenceTo,
  hasTerminal,
  OTHER_SETTINGS,
  untilStopped,
} from './record.js';

const LOSES_WRITES = /^(appendonly "?no|appendfsync "?no)\b/im;

const UP: Subcommand = {
  name: 'up',
  mode: 'development',
  usage: '[server options] [-- command [argument ...]]',
  description: "Runs the project's development servers until Ctrl+C, down, or the command's end.",
  dir: "keep the data in this directory (default: .valkey, at the project's root)",
  port: "TCP port on 127.0.0.1 instead of the first server's",
  hidden: ['--isolate', '--listen', '--no-listen'],
  needsCommand: false,
  unsupported({ command, detaches, isolates, lines, listen }) {
    const [loss] = LOSES_WRITES.exec(lines) ?? [];
    if (loss)
      return `--${loss.replace('"', '')}, because it always keeps its data. Use exec --listen`;
    if (detaches && command) return '-d with a command. Run up -d, and then up -- command';
    return (listen === false && '--no-listen') || (isolates && '--isolate');
  },
  help: `
Serves the servers of valkey-ts.config.json and of the project's variables, or one
at localhost:6379. Every write is kept, and tests do not see it. All settings of the
server work here too, such as --bundle or --requirepass. A command gets what it would
from exec, and uses the servers if they already run. See docs/up.md.

Examples:
  valkey-ts up -d
  valkey-ts up -- npm run dev
  valkey-ts status
  valkey-ts down --volumes
`,
};

/** @param given - The arguments after the subcommand. */
export async function up(given: readonly string[], run: Run): Promise<void> {
  run.interrupts.ignoresHangups = !hasTerminal();
  if (!hasTerminal()) process.on('SIGHUP', () => {});
  const read = readArguments(UP, given);
  const home = projectAt(process.cwd()).data;
  rejectOlderUp(home);
  const args = withDevelopmentDirectory(read, home);
  const { checkCommand, plan } = planUp(args, dirname(home));
  const check = async (): Promise<void> => {
    checkCommand();
    checkDumps(home, plan, args);
    await checkAddresses(
      [],
      plan.servers.flatMap(({ sockets }) => sockets),
      null,
    );
  };
  if (args.explains) return explain(plan, args, check);
  if (args.detaches) return detach(home, plan, args);
  while (!becomeOwner(home)) {
    let running = await settledUp(home);
    if (running !== undefined && args.command !== null) checkCommand();
    const isRestartable = running?.log !== undefined && args.command !== null;
    if (running && isRestartable && !args.failsOnRejections && isEdited(running, plan, args)) {
      await detach(home, plan, args);
      running = await settledUp(home);
      if (running === undefined) return;
      return join(run, running, plan, { ...args, declared: { moved: [], removed: [] } });
    }
    if (running !== undefined) return join(run, running, plan, args);
  }
  args.warnings.forEach(tell);
  const setsDir = plan.file.servers.some(
    ({ options }) => [...settingsFor(['dir'], options.config)].length > 0,
  );
  if (!read.hasDir && (read.parameters.includes('dir') || setsDir))
    tell('up does not use a dir that is set in a file. To choose one, pass --dir');
  if (!read.hasDir) checkLastDirectory(home);
  await check();
  const { routes, running } = await run.open(plan, args).catch((error: Error) => {
    error.message = error.message.replace(
      'choose another dir',
      'pass --removed with its name or address',
    );
    throw error;
  });
  const update = await announce(home, running, routes, plan, args);
  const command = args.command ? run.startCommand(plan, args, routes) : untilStopped(running);
  attend(home, update, command);
  await run.serve(command);
}

/** The servers are the same from each package, because they are planned from the files of `root` and below. */
function planUp(args: ExecArguments, root: string): { plan: RunPlan; checkCommand(): void } {
  const files = new EnvFiles(process.cwd(), args.mode);
  const ofRoot = root === files.cwd ? files : new EnvFiles(root, args.mode);
  const file = projectFileFor(args, { ...files.preferred, ...ofRoot.preferred });
  const plan = planRun(args, { ...file, listen: true }, files, ofRoot);
  const servers = plan.servers.with(0, withOwnPortOnly(plan.servers[0] as ExecSetup, args));
  const checkCommand = (): void => {
    if (args.command && file.listen !== false) checkDisputes(plan.variables, 'up');
  };
  return { checkCommand, plan: { ...plan, servers } };
}

/** Lets checkouts run side by side: `--port` replaces the first server's ports, and a variable replaces the default one. */
function withOwnPortOnly(setup: ExecSetup, { parameters }: ExecArguments): ExecSetup {
  const { described, options } = setup;
  const isDefault = (one: Address): boolean => (one as ServedAddress).source === 'default';
  const isMoved = parameters.includes('port') && options.port !== undefined;
  const isNamed = described.addresses.some((one) => isLocalhost(one) && !isDefault(one));
  const addresses = described.addresses.filter(
    (one) => !isLocalhost(one) || !(isMoved || (isNamed && isDefault(one))),
  );
  const opened = { ...setup, described: { ...described, addresses } };
  return { ...setup, ...listenPlanFor(opened, true, []) };
}

/** A command with other settings is no edit: it must not take the servers from those who use them. */
function isEdited(running: UpRecord, plan: RunPlan, args: ExecArguments): boolean {
  const difference = differenceTo(running, plan, args);
  return declaresEdit(args.declared) || (difference !== undefined && difference !== OTHER_SETTINGS);
}

/** Runs the command with the servers of the project's running `up`. @throws {Error} When they are not the wanted ones. */
function join(run: Run, running: UpRecord, plan: RunPlan, args: ExecArguments): void {
  const isForStartup = args.failsOnRejections || declaresEdit(args.declared);
  const difference =
    differenceTo(running, plan, args) ??
    (isForStartup ? 'an option applies only at their startup' : undefined);
  if (args.command === null || difference !== undefined)
    throw new Error(
      `this project's servers already run${difference ? `, but ${difference}` : ''}. See valkey-ts status, or stop them with valkey-ts down, which keeps their data`,
    );
  if (running.hasCommand)
    tell(
      'using the servers of another command, which end with it. To keep them, start them with up -d',
    );
  const plain = routesOf([], plan, args, run.directory);
  const { own, ...theirs } = running.routes;
  const routes = {
    ...plain,
    ...theirs,
    rules: { ...plain.rules, own },
    run: plain.run && { ...plain.run, servers: running.servers ?? [] },
    report: undefined,
  };
  void run.startCommand(plan, args, routes).result.then(({ code }) => process.exit(code));
}
