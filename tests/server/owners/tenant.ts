/** One of several servers that share a directory, each in a process of its own. */
import { chmodSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT } from '../../helpers/packed.js';
import { programCommand, startCommand, temporaryFolder } from '../../helpers/program.js';
import { until } from '../../helpers/until.js';
import { connect } from '../../helpers/wire.js';

export const IN_CONTAINER = ['unshare', '-r', '--pid', '--fork', '--kill-child'];

export interface Settings {
  readonly port: number;
  readonly isEmbedded?: boolean;
  /** The namespaces that it has to itself. */
  readonly isolation?: 'none' | 'pid' | 'pid and network';
  readonly config?: Record<string, string>;
  /** The ID of its user and group. That user may read all files, to reach the program. */
  readonly user?: number;
  /** See `shareLibrary`. */
  readonly preload?: string;
}

export const NEEDS_USERS = { skip: process.getuid?.() !== 0 && 'it needs root' };

const EMBEDDED = `
  const [library, options, socket] = process.argv.slice(1);
  require(library).createServer({ ...JSON.parse(options), onWarning: console.log }).then((server) => {
    server.stopped.then(() => process.exit());
    const relay = (client) => client.on('error', () => {}).pipe(server.connect().on('error', () => {})).pipe(client);
    net.createServer(relay).listen(socket, () => console.log('Ready to accept'));
  }, ({ message }) => {
    console.log(message);
    process.exitCode = 1;
  });`;

function commandOf({ config = {}, isEmbedded, port }: Settings, socket: string): string[] {
  const all = { 'repl-diskless-sync-delay': '0', 'shutdown-timeout': '0', ...config };
  if (isEmbedded) {
    const options = JSON.stringify({ port, config: { dir: '.', save: '3600 1', ...all } });
    const library = join(ROOT, 'dist/package/index.cjs');
    return [
      'env',
      '-u',
      'NODE_OPTIONS',
      process.execPath,
      '-e',
      EMBEDDED,
      library,
      options,
      socket,
    ];
  }
  const words = Object.entries({ ...all, port: `${port}`, unixsocket: socket });
  return [...programCommand(), ...words.flatMap(([name, value]) => [`--${name}`, value])];
}

/** Starts a server in the working directory `cwd`. Resolves to its log if it is rejected. */
export async function tryStart(t, cwd: string, settings: Settings) {
  const { isolation = 'none', preload, user } = settings;
  const socket = join(temporaryFolder(t), 'socket');
  if (user) chmodSync(dirname(socket), 0o777);
  const asUser = user
    ? [
        'setpriv',
        `--reuid=${user}`,
        `--regid=${user}`,
        '--clear-groups',
        '--inh-caps=+dac_read_search',
        '--ambient-caps=+dac_read_search',
        '--securebits=+no_setuid_fixup',
      ]
    : [];
  const onShare = preload ? ['env', `LD_PRELOAD=${preload}`] : [];
  const wrappers = {
    none: [],
    pid: IN_CONTAINER,
    'pid and network': [
      ...IN_CONTAINER,
      '--net',
      'sh',
      '-c',
      'ip link set lo up && exec "$@"',
      'sh',
    ],
  };
  const inDirectory = ['sh', '-c', 'cd "$0" && exec "$@"', cwd];
  const command = [
    ...inDirectory,
    ...wrappers[isolation],
    ...asUser,
    ...onShare,
    ...commandOf(settings, socket),
  ];
  const program = startCommand(t, command);
  try {
    await program.says('Ready to accept');
  } catch (error) {
    const { code, stdout } = await program.ended();
    if (code !== 1) throw error;
    return stdout;
  }
  const wire = await connect(socket);
  const ask = async (...words: string[]) => `${await wire.send(words)}`.trim();
  const outer = program.process.pid;
  const pid =
    isolation === 'none'
      ? outer
      : Number(readFileSync(`/proc/${outer}/task/${outer}/children`, 'latin1'));
  return {
    ask,
    log: program.stdout,
    keys: async () => (await ask('KEYS', '*')).split('\r\n').filter((line) => /^\w/.test(line)),
    async end(how: 'SHUTDOWN' | 'SIGKILL' | 'SIGTERM') {
      if (how === 'SHUTDOWN') await ask(how).then(t.fail, () => {});
      else process.kill(pid, how);
      await until(() => program.process.exitCode !== null || program.process.signalCode !== null);
      await program.ended();
    },
  };
}

export async function start(t, cwd: string, settings: Settings) {
  const server = await tryStart(t, cwd, settings);
  if (typeof server === 'string') throw new Error(`The server was rejected:\n${server}`);
  return server;
}
