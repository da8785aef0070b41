/**
 * `--shards`: a cluster on this machine, so that a server uses several processors. Each node is a process like any
 * other.
 *
 * This program starts them, passes signals on, and starts a node again that has crashed.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import net from 'node:net';
import { SystemClock, sleep } from '../../datatypes/clock.js';
import { byteString } from '../../protocol/bytes/bytes.js';
import { encodeRequest } from '../../protocol/request-writer.js';
import { Config } from '../config/config.js';
import { FatalConfigError, loadConfiguration } from '../config/file.js';
import { filePath } from '../config/file-path.js';
import type { ConfigValues } from '../config/parameters/table.js';
import type { Address } from '../context/network.js';
import { VERSION } from '../context/version.js';
import { startInBackground, takeBackgroundMark } from './background.js';
import { pidFilePath, removePidFile, writePidFile } from './pid-file.js';
import type { Invocation } from './run.js';
import {
  announcedIp,
  boundIp,
  haveRun,
  type JoinAddress,
  type PlannedNode,
  planNodes,
  readShardOptions,
  type ShardOptions,
  ShardsRefused,
  writeFirstState,
} from './shard-plan.js';

/** How long a node that has crashed stays down: its fault may still be there. */
const RESTART_MS = 1000;
const LOOK_MS = 10;
const STATE_LOOK_MS = 100;
const SIGNALS = ['SIGTERM', 'SIGINT', 'SIGHUP'] as const;

/** Starts the cluster. On an error, the process exits with code 1. */
export async function runShards({ args, script }: Invocation): Promise<void> {
  try {
    const options = readShardOptions(args);
    const config = new Config();
    loadConfiguration(config, options.rest.map(byteString), {
      version: VERSION,
      isSentinel: false,
      readStdin: () => '',
      // Each node checks these lines, and tells what is wrong.
      checkDirective: () => undefined,
    });
    const { values } = config;
    checkSettings(values, options);
    if (values.daemonize && !takeBackgroundMark(process.env)) {
      const command = [script, ...args];
      await startInBackground({ command, stdin: undefined, directory: process.cwd() });
      return;
    }
    const pidFile = pidFilePath(values);
    if (pidFile !== undefined) keepPidFile(filePath(values, pidFile));
    const nodes = planNodes(values, options);
    const isNew = !haveRun(nodes, values);
    const target = isNew && options.join !== null ? await reach(options.join) : null;
    const ip = values.clusterAnnounceIp || target?.ownIp || announcedIp(values);
    if (isNew) writeFirstState(nodes, values, options, ip);
    const processes = new Processes([script, ...options.rest]);
    for (const node of nodes) processes.start(node);
    const host = boundIp(values) ?? 'localhost';
    await processes.ready(nodes, host);
    const first = { host, port: nodes[0]?.port ?? 0 };
    const isMet = target === null || (await meet(first, values.requirepass, target));
    // Primaries that start again, or join others, refuse requests for some seconds. They are not asked over TLS.
    if (isMet && values.port > 0) await processes.serving(nodes, host, values.requirepass);
    say(startMessage(`${ip}:${first.port}`, options, isNew));
  } catch (error) {
    if (!(error instanceof ShardsRefused || error instanceof FatalConfigError)) throw error;
    process.stderr.write(`${error.message}\n`);
    process.exitCode = 1;
  }
}

/** @throws {ShardsRefused} When a setting does not fit several nodes. */
function checkSettings(values: ConfigValues, { join, replicas }: ShardOptions): void {
  const { port, primaryauth, requirepass, unixsocket } = values;
  if (unixsocket !== '') throw new ShardsRefused('Several nodes cannot share a unixsocket');
  if (join !== null && port === 0) throw new ShardsRefused('--join needs a port without TLS');
  if (replicas > 0 && requirepass !== '' && primaryauth === '') {
    throw new ShardsRefused('Replicas need the password of their primaries: set primaryauth too');
  }
}

function keepPidFile(path: string): void {
  const ignore = () => {};
  const log = { debug: ignore, verbose: ignore, notice: ignore, warning: say };
  writePidFile(path, process.pid, log);
  process.once('exit', () => removePidFile(path, log));
}

function say(text: string): void {
  process.stdout.write(`${text}\n`);
}

/** @param first - The address of the first node. */
function startMessage(
  first: string,
  { join, replicas, shards }: ShardOptions,
  isNew: boolean,
): string {
  const lines = [
    `Ready: a cluster of ${shards} shards. Clients that know clusters connect to ${first}.`,
    'For other clients, start one server without --shards.',
  ];
  if (replicas > 0 && join === null) {
    lines.push('The replicas are on the same machine as their primaries: both are lost with it.');
  }
  if (isNew && join !== null) {
    lines.push(
      `The new nodes have no slots yet: valkey-cli --cluster rebalance ${join.host}:${join.port} --cluster-use-empty-masters`,
    );
  }
  return lines.join('\n');
}

/** The processes of the nodes. */
class Processes {
  private readonly command: readonly string[];
  private readonly clock = new SystemClock();
  private readonly running = new Set<ChildProcess>();
  /** Whether all have been ready once. Until then, a node that ends has a fault that a new start does not mend. */
  private isReady = false;
  private isEnding = false;

  constructor(command: readonly string[]) {
    this.command = command;
    for (const signal of SIGNALS) {
      process.on(signal, () => this.stop(signal));
    }
  }

  start(node: PlannedNode): void {
    const child = spawn(process.execPath, [...process.execArgv, ...this.command, ...node.args], {
      // Ctrl+C in a terminal reaches this program, which passes it on. Nodes notice the end of the channel.
      detached: true,
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      env: { ...process.env, VALKEY_TS_SHARD: '1' },
    });
    this.running.add(child);
    child.once('exit', (code) => this.ended(child, node, code));
  }

  private ended(child: ChildProcess, node: PlannedNode, code: number | null): void {
    this.running.delete(child);
    if (code === 0 || this.isEnding) return;
    if (!this.isReady) {
      process.exitCode = 1;
      this.stop('SIGTERM');
      return;
    }
    say(`The node at port ${node.port} has crashed, and starts again.`);
    this.clock.after(RESTART_MS, () => {
      if (!this.isEnding) this.start(node);
    });
  }

  private stop(signal: NodeJS.Signals): void {
    this.isEnding = signal !== 'SIGHUP';
    for (const child of this.running) child.kill(signal);
  }

  /** Resolves when all nodes accept connections. @throws {ShardsRefused} When one has ended before. */
  async ready(nodes: readonly PlannedNode[], host: string): Promise<void> {
    for (const { port } of nodes) {
      for (;;) {
        const socket = await connect({ host, port });
        socket?.destroy();
        if (socket !== null) break;
        if (this.isEnding) throw new ShardsRefused('A node could not start: see the log above');
        await sleep(this.clock, LOOK_MS);
      }
    }
    this.isReady = true;
  }

  /** Resolves when no node says that the cluster is down. @throws {ShardsRefused} When all have ended before. */
  async serving(nodes: readonly PlannedNode[], host: string, password: string): Promise<void> {
    for (const { port } of nodes) {
      for (;;) {
        const reply = await ask({ host, port }, password, ['CLUSTER', 'INFO']).catch(() => '');
        if (!/cluster_state:fail|-LOADING|^$/.test(reply)) break;
        if (this.running.size === 0) throw new ShardsRefused('The cluster was never ready');
        await sleep(this.clock, STATE_LOOK_MS);
      }
    }
  }
}

/** A node of another cluster, and how this machine is seen from there. */
interface Target {
  /** The words after CLUSTER MEET. */
  readonly words: readonly string[];
  readonly ownIp: string;
}

/** @returns Null when nobody accepts the connection. */
async function connect(address: Address): Promise<net.Socket | null> {
  const socket = net.connect(address);
  try {
    await once(socket, 'connect');
    return socket;
  } catch {
    return null;
  } finally {
    socket.unref();
  }
}

/** @throws {ShardsRefused} When the node does not accept connections. */
async function reach({ bus, host, port }: JoinAddress): Promise<Target> {
  const socket = await connect({ host, port });
  if (socket === null) {
    throw new ShardsRefused(`--join: no server accepts connections at ${host}:${port}`);
  }
  const { localAddress = '', remoteAddress = '' } = socket;
  socket.destroy();
  const words = [remoteAddress, `${port}`, ...(bus === null ? [] : [`${bus}`])];
  return { words, ownIp: localAddress };
}

/** Has the first node meet another cluster. The others follow it. @returns False when it refuses. */
async function meet(first: Address, password: string, { words }: Target): Promise<boolean> {
  const reply = await ask(first, password, ['CLUSTER', 'MEET', ...words]);
  const isMet = reply.endsWith('+OK\r\n');
  if (!isMet) say(`The nodes run, but could not join the cluster: ${reply.trim()}`);
  return isMet;
}

/** Sends one request, after the password if there is one. @returns All that the server sends. */
async function ask(
  address: Address,
  password: string,
  request: readonly string[],
): Promise<string> {
  const socket = net.connect(address);
  if (password !== '') socket.write(encodeRequest(['AUTH', password]));
  socket.end(encodeRequest(request));
  let reply = '';
  for await (const bytes of socket) reply += bytes;
  return reply;
}
