/** The servers that the page is signed in to: the one that served it, and the nodes of its cluster that have a console. */
import { infoFields } from '../../protocol/info-fields.js';
import { type ClusterNodeInfo, readClusterNodes } from '../data/cluster-nodes.js';
import { fieldsOf, withoutErrors } from '../data/replies.js';
import { Samples } from '../data/samples.js';
import type { ConsoleLogin, Target } from './channel.js';
import { Connection } from './connection.js';

/** Above this many requests per second, scans leave the server time for them. */
const BUSY_RATE = 2000;
/** A SCAN of 1,000 keys takes a server 0.6 ms, so this keeps scans to 2 % of its time. */
const SCAN_PAUSE_MS = 30;
export const SCAN_COUNT = 1000;
/** Fewer round trips, for a server where nobody waits. */
const QUIET_SCAN_COUNT = 5000;

export class ServerNode implements Target {
  readonly origin: string;
  readonly login: ConsoleLogin | null;
  /** CLUSTER MYID; empty outside a cluster, and until the node has answered. */
  id = '';
  /** The connection for statistics and scans. */
  readonly main = new Connection(this);
  /** For values, where a huge reply may end the connection. */
  readonly values = new Connection(this);
  /** For what must not hold up the rest: a value of any size, and asking for rights, which CLIENT PAUSE holds up. */
  readonly slow = new Connection(this, Number.POSITIVE_INFINITY);
  readonly samples = new Samples();
  private polledAtMs = 0;

  constructor(origin: string, login: ConsoleLogin | null) {
    this.origin = origin;
    this.login = login;
  }

  async poll(): Promise<void> {
    this.polledAtMs = Date.now();
    try {
      const [info = null, histograms] = await this.main.batch([
        ['INFO', 'ALL'],
        ['LATENCY', 'HISTOGRAM'],
      ]);
      this.samples.add(Date.now(), infoFields(`${withoutErrors([info])[0]}`), histograms);
    } catch (error) {
      this.samples.miss(Date.now());
      throw error;
    }
  }

  /** Waits between two steps of a scan, if the server is busy with other clients. Returns the COUNT of the next step. */
  async pace(): Promise<number> {
    if (Date.now() - this.polledAtMs > 2000) await this.poll().catch(() => {});
    // The page's own scans and deletions do not count.
    const others = this.samples.commands.filter(
      ({ name }) => !/^(scan|memory\|usage|unlink)$/.test(name),
    );
    // Before there are two samples, the rate is NaN.
    const rate = others.reduce((sum, one) => sum + one.rate, 0);
    if (rate > BUSY_RATE) await pause(SCAN_PAUSE_MS);
    return others.length > 0 && rate <= BUSY_RATE ? QUIET_SCAN_COUNT : SCAN_COUNT;
  }
}

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

export class Session {
  readonly home: ServerNode;
  /** The name of the user. */
  user: string;
  mode: 'standalone' | 'cluster' | 'sentinel' = 'standalone';
  /** CLUSTER NODES, as last read. */
  members: readonly ClusterNodeInfo[] = [];
  private readonly nodes: readonly ServerNode[];
  private identifying: Promise<unknown> | null = null;

  private constructor(origins: readonly string[], login: ConsoleLogin | null) {
    this.home = new ServerNode(location.origin, login);
    const others = [...new Set(origins)].filter((origin) => origin !== location.origin);
    this.nodes = [this.home, ...others.map((origin) => new ServerNode(origin, login))];
    this.user = login?.user ?? 'default';
  }

  /** @throws {Error} When the server cannot be reached, or refuses the login. */
  static async open(origins: readonly string[], login: ConsoleLogin | null): Promise<Session> {
    const session = new Session(origins, login);
    const { main } = session.home;
    const [user] = await main.batch([['ACL', 'WHOAMI']]);
    if (typeof user === 'string') session.user = user;
    session.mode = fieldsOf(main.hello).mode as Session['mode'];
    // The pages that need the members report why they cannot be read.
    if (session.mode === 'cluster') await session.readMembers().catch(() => {});
    return session;
  }

  /** Reads CLUSTER NODES, from another node if this page's own is down, and looks for the consoles of the members. */
  async readMembers(): Promise<readonly ClusterNodeInfo[]> {
    const ask = ({ main }: ServerNode) => main.call('CLUSTER', 'NODES');
    const text = await ask(this.home).catch((error) =>
      Promise.any(this.nodes.slice(1).map(ask)).catch(() => Promise.reject(error)),
    );
    this.members = readClusterNodes(`${text}`);
    const isComplete = this.members.every(({ id }) => this.nodeOf(id) !== undefined);
    if (!isComplete) await this.identify();
    return this.members;
  }

  /** An origin that cannot be reached is asked again, and holds up the page only for a moment. */
  private async identify(): Promise<void> {
    this.identifying ??= Promise.allSettled(
      this.nodes.map(async (node) => {
        node.id = `${await node.main.call('CLUSTER', 'MYID')}`;
      }),
    ).finally(() => {
      this.identifying = null;
    });
    await Promise.race([this.identifying, pause(3000)]);
  }

  /** The console of a member of the cluster, if it has one that this page knows. */
  nodeOf(id: string | undefined): ServerNode | undefined {
    return this.nodes.find((node) => node.id === id);
  }

  /** The console of the member that a redirect names. */
  async nodeAt(address: string | undefined): Promise<ServerNode | undefined> {
    const find = () => this.nodeOf(this.members.find((one) => one.address === address)?.id);
    if (find() === undefined) await this.readMembers().catch(() => {});
    return find();
  }

  /** The member whose console has this origin; otherwise the page's own. */
  nodeWith(origin: string | undefined): ServerNode {
    return this.nodes.find((node) => node.origin === origin && node.id !== '') ?? this.home;
  }

  /** Where clients reach a node; the address of its console if that is not known. */
  addressOf({ id, origin, samples }: ServerNode): string {
    const { host, hostname } = new URL(origin);
    const port = Number(samples.info?.get('tcp_port'));
    const member = this.members.find((one) => one.id === id);
    return member?.address ?? (port > 0 ? `${hostname}:${port}` : host);
  }

  close(): void {
    for (const { main, slow, values } of this.nodes) {
      for (const connection of [main, slow, values]) connection.close();
    }
  }
}
