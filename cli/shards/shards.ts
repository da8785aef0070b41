/**
 * `--shards`: a cluster on this machine, so that a server uses several cores. Each node is a process like any other.
 * This process is their supervisor, and serves no clients.
 */
import { once } from 'node:events';
import net from 'node:net';
import { byteString } from '../../protocol/bytes/bytes.js';
import { SystemClock } from '../../runtime/clock.js';
import { PROGRAM_NAME } from '../../runtime/own-files.js';
import { systemErrorText } from '../../runtime/strerror.js';
import { codeOf } from '../../runtime/thrown.js';
import { VERSION } from '../../runtime/version.js';
import { Config } from '../../server/config/config.js';
import {
  FatalConfigError,
  loadConfiguration,
  UnreadableConfigFile,
} from '../../server/config/file.js';
import { filePath } from '../../server/config/file-path.js';
import type { ConfigValues } from '../../server/config/parameters/table.js';
import { Resolver } from '../../server/context/resolver.js';
import {
  bufferStandardStreams,
  type StreamName,
  standardOutput,
} from '../../server/log/standard-output.js';
import { addSyslog, makeLog } from '../common/program-log.js';
import { useContainerDefaults } from '../serve/container.js';
import { daemonize, runsInBackground } from '../serve/daemonize.js';
import { HealthSocket } from '../serve/health-socket.js';
import { configSources, type Launch } from '../serve/launch.js';
import { pidFilePath, removePidFile, writePidFile } from '../serve/pid-file.js';
import { nameProcess } from '../serve/process-title.js';
import { Systemd } from '../serve/systemd.js';
import { haveRun, savedStateOf, selfIn, updateAddresses, writeFirstState } from './folders.js';
import { NodeProcess } from './node-process.js';
import {
  type JoinAddress,
  readDisk,
  readShardOptions,
  type ShardOptions,
  ShardsRefused,
} from './options.js';
import { announcedIp, boundIp, type PlannedNode, planNodes } from './plan.js';
import { type JoinTarget, type NodeReport, Readiness } from './readiness.js';
import { Supervisor } from './supervisor.js';

const CONNECT_MS = 5000;
const BUS_PORT_DISTANCE = 10_000;

/** The supervisor's own lines: plain ones beside the nodes' usual log, else in its format and file. */
interface Output {
  notice(text: string): void;
  warning(text: string): void;
  /** Why the program ends. */
  error(text: string): void;
}

function outputFor(values: ConfigValues, clock: SystemClock, launch: Launch): Output {
  const log = makeLog(values, clock);
  const isLogged = values.logfile !== '' || values.logFormat !== 'legacy';
  const isPrinted = values.logfile !== '' || values.logFormat === 'legacy';
  const writer = (level: 'notice' | 'warning', stream: StreamName) => {
    return (text: string) => {
      if (isLogged) log[level](text);
      else if (log.isEnabled(level)) log.syslog?.write(level, text);
      if (isPrinted) standardOutput(stream).write(`${text}\n`);
      if (level === 'warning') launch.warn(text);
    };
  };
  if (launch.isChild || !runsInBackground(values))
    addSyslog(log, values, clock, writer('warning', 'stderr'));
  return {
    notice: writer('notice', 'stdout'),
    warning: writer('warning', 'stdout'),
    error: writer('warning', 'stderr'),
  };
}

/** Runs the cluster until a signal stops it. On an error, the process exits with code 1. */
export async function runShards(args: readonly string[], launch: Launch): Promise<void> {
  const config = new Config();
  useContainerDefaults(config);
  const clock = new SystemClock();
  let output: Output | undefined;
  try {
    // Each node checks users and renamed commands, and logs the warnings.
    const sources = { version: VERSION, ...(await configSources(args, launch)) };
    const { shardLines } = loadConfiguration(config, args.map(byteString), sources);
    output = outputFor(config.values, clock, launch);
    const options = readShardOptions(shardLines);
    const bound = await boundIp(config.values, new Resolver());
    const plans = planNodes(config, options, bound);
    const isNew = !haveRun(plans, config, options, output.warning);
    if (runsInBackground(config.values) && !launch.isChild) {
      return await daemonize({ args, config, texts: launch.texts }, clock);
    }
    await supervise({ bound, clock, args, config, isNew, launch, options, output, plans });
  } catch (error) {
    const known = [ShardsRefused, FatalConfigError, UnreadableConfigFile];
    if (!known.some((kind) => error instanceof kind)) throw error;
    const { message } = error as Error;
    if (output !== undefined) output.error(message);
    else
      process.stderr.write(`${message}\n`, error instanceof FatalConfigError ? 'latin1' : 'utf8');
    (await import('../common/advice.js')).advise(args, error);
    process.exitCode = 1;
  }
}

interface Start {
  /** The result of `boundIp`. */
  readonly bound: string | undefined;
  readonly clock: SystemClock;
  readonly args: readonly string[];
  readonly config: Config;
  readonly isNew: boolean;
  readonly launch: Launch;
  readonly options: ShardOptions;
  readonly output: Output;
  readonly plans: readonly PlannedNode[];
}

async function supervise(start: Start): Promise<void> {
  const { clock, args, config, launch, output, plans } = start;
  bufferStandardStreams();
  const dir = config.path('dir');
  const lock = readDisk((disk) => disk.lock(dir, 'shards'));
  if (lock === null) throw new ShardsRefused(`Another process runs a cluster in ${dir} already`);
  process.once('exit', lock.release);
  const target = await prepareFolders(start);
  keepPidFile(config.values, output);
  nameProcess(config, [PROGRAM_NAME, ...args].join(' '));
  const selves = plans.map((plan) => selfIn(savedStateOf(plan, config)));
  const parts = { args, clock, config, launch, nodeCount: plans.length };
  const nodes = plans.map((plan, i) => new NodeProcess(plan, selves[i]?.id ?? '', parts));
  const systemd = new Systemd(config.values, output.warning);
  const supervisor = new Supervisor({ clock, config, nodes, systemd, warn: output.warning });
  // Without a port: a check of the whole container finds it.
  new HealthSocket(() => supervisor.whyNotReady, output.warning).listen([]);
  const ended = supervisor.run();
  try {
    const members = await new Readiness(supervisor, target).wait(launch.reportUp);
    supervisor.wasReady = members !== null;
    if (members === null) return;
    reportReady(start, members, selves[0]?.ip ?? '');
    launch.reportUp();
    systemd.ready();
  } catch (error) {
    supervisor.stop('SIGTERM');
    throw error;
  } finally {
    await ended;
  }
}

/** Writes or updates the nodes' files. Returns the node that they have yet to meet. */
async function prepareFolders(start: Start): Promise<JoinTarget | null> {
  const { bound, config, isNew, options, output, plans } = start;
  const { values } = config;
  const { join } = options;
  if (isNew) {
    const target = join && (await reach(join, values));
    await refuseTakenPorts(plans, bound);
    const ip = values.clusterAnnounceIp || target?.ownIp || announcedIp(values, bound);
    writeFirstState(plans, options, ip);
    return target;
  }
  if (updateAddresses(plans, config, join === null ? announcedIp(values, bound) : null)) {
    output.notice('The addresses of the nodes have changed: their nodes.conf files were updated.');
  }
  if (join === null) return null;
  const states = plans.map((plan) => savedStateOf(plan, config));
  const ownIds = new Set(states.map((state) => selfIn(state).id));
  const known = states.flatMap(({ nodes }) => nodes);
  if (known.some(({ id }) => !ownIds.has(id))) return null;
  if (known.every(({ slots }) => slots.every((bits) => bits === 0))) return reach(join, values);
  // If two clusters with the same slots were joined, one would lose its keys.
  output.warning('--join is ignored: these nodes are a cluster of their own, with slots.');
  return null;
}

/** A first start that cannot succeed leaves no folders, so the next one is free to ask for something else. */
async function refuseTakenPorts(
  plans: readonly PlannedNode[],
  bound: string | undefined,
): Promise<void> {
  const ports = plans.flatMap((plan) => Object.values(plan.ports)).filter((port) => port > 0);
  for (const port of ports) {
    const probe = net.createServer().listen(port, bound ?? '127.0.0.1');
    try {
      await once(probe, 'listening');
      await once(probe.close(), 'close');
    } catch (error) {
      // Any other error is for the node to judge, which knows all of `bind`.
      if (codeOf(error) !== 'EADDRINUSE') continue;
      throw new ShardsRefused(`A node needs port ${port}: ${systemErrorText(error)}`);
    }
  }
}

/**
 * Finds the node to join, and the address that this machine has from there.
 *
 * @throws {ShardsRefused} When it does not accept connections.
 */
async function reach({ bus, host, port }: JoinAddress, { tlsCluster }: ConfigValues) {
  const socket = net.connect({ host, port });
  socket.setTimeout(CONNECT_MS, () => socket.destroy(new Error('Connection timed out')));
  try {
    await once(socket, 'connect');
    const { localAddress: ownIp = '', remoteAddress: ip = '' } = socket;
    const [tcp, tls] = tlsCluster ? [0, port] : [port, 0];
    return { ip, ownIp, ports: { tcp, tls, bus: bus ?? port + BUS_PORT_DISTANCE } };
  } catch (error) {
    const reason = systemErrorText(error);
    throw new ShardsRefused(`--join: no server accepts connections at ${host}:${port}: ${reason}`);
  } finally {
    socket.destroy();
  }
}

function keepPidFile(values: ConfigValues, { warning }: Output): void {
  const name = pidFilePath(values);
  if (name === undefined) return;
  const path = filePath(values, name);
  const ignore = () => {};
  const log = { debug: ignore, verbose: ignore, notice: ignore, warning };
  writePidFile(path, process.pid, log);
  process.once('exit', () => removePidFile(path, log));
}

function reportReady(
  { options, output, plans }: Start,
  members: readonly NodeReport[],
  ip: string,
): void {
  const { join, replicas, shards } = options;
  const primaries = members.filter(({ status }) => !status.isReplica);
  for (const plan of plans.filter((one) => !members.some(({ node }) => node.plan === one))) {
    output.warning(`The node at port ${plan.port} has left the cluster, and serves nothing.`);
  }
  if (members.length === plans.length && primaries.length !== shards) {
    output.warning(
      `--shards ${shards} --replicas ${replicas} is not what the folders have: ${primaries.length} primaries ` +
        `and ${members.length - primaries.length} replicas. Nodes keep their roles; docs/cluster.md says how to change them.`,
    );
  }
  const first = `${ip}:${members[0]?.node.plan.port}`;
  const lines = [
    `Ready: a cluster of ${primaries.length} shards. Clients that know clusters connect to ${first}.`,
    'For other clients, start one server without --shards.',
  ];
  if (primaries.length < members.length && join === null) {
    lines.push('The replicas are on the same machine as their primaries: both are lost with it.');
  }
  if (join !== null && primaries.length > 0 && primaries.every(({ status }) => !status.ownSlots)) {
    lines.push(
      `The new nodes have no slots yet: valkey-cli --cluster rebalance ${join.host}:${join.port} --cluster-use-empty-masters`,
    );
  }
  for (const line of lines) output.notice(line);
}
