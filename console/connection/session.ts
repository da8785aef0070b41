/** The servers that the page is signed in to: the one that served it, and the nodes of its cluster that have a console. */
import { infoFields } from '../../protocol/info-fields.js';
import { type ClusterNodeInfo, readClusterNodes } from '../data/cluster-nodes.js';
import { errorIn, fieldsOf, hasCode, withoutErrors } from '../data/replies.js';
import { RightsReader } from '../data/rights.js';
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
  login: ConsoleLogin | null;
  /** CLUSTER MYID; empty outside a cluster, and until the node has answered. */
  id = '';
  /** The connection for statistics and scans. */
  readonly main = new Connection(this);
  /** For values, where a huge reply may end the connection. */
  readonly values = new Connection(this);
  /** For what must not hold up the rest: a value of any size, and asking for permissions, which CLIENT PAUSE holds up. */
  readonly slow = new Connection(this, Number.POSITIVE_INFINITY);
  /** For writes, which CLIENT PAUSE holds up too. */
  readonly writes = new Connection(this, Number.POSITIVE_INFINITY);
  rights = new RightsReader();
  samples = new Samples();
  /** Why the samples have no latencies. */
  latencyError: Error | undefined;
  private polledAtMs = 0;

  constructor(origin: string, login: ConsoleLogin | null) {
    this.origin = origin;
    this.login = login;
  }

  close(isFinal: boolean): void {
    for (const connection of [this.main, this.values, this.slow, this.writes])
      connection.close(isFinal);
  }

  /** Forgets what was learned as the old user. */
  switchTo(login: ConsoleLogin): void {
    this.close(false);
    this.login = login;
    this.rights = new RightsReader();
    this.samples = new Samples();
    this.latencyError = undefined;
  }

  async poll(): Promise<void> {
    this.polledAtMs = Date.now();
    // Each denial would count in ACL LOG.
    const latency = hasCode(this.latencyError, 'NOPERM') ? [] : [['LATENCY', 'HISTOGRAM']];
    try {
      const [info = null, histograms] = await this.main.batch([['INFO', 'ALL'], ...latency]);
      this.samples.add(Date.now(), infoFields(`${withoutErrors([info])[0]}`), histograms);
      if (histograms !== undefined) this.latencyError = errorIn(histograms);
    } catch (error) {
      this.samples.miss(Date.now());
      throw error;
    }
  }

  /** Waits between two steps of a scan, if the server is busy with other clients. Returns the COUNT of the next step. */
  async pace(): Promise<number> {
    // The top bar and the scan itself report an outage.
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

/** Says which node has rejected the login, and where to sign in to it. */
export function ofNode({ origin }: ServerNode, error: Error): Error {
  if (!hasCode(error, 'WRONGPASS', 'NOAUTH')) return error;
  return new Error(`One node has another password or user. Sign in at its own console, ${origin}.`);
}

export const pause = (ms: number) => new Promise<undefined>((resolve) => setTimeout(resolve, ms));

/** A node that hangs must not hold up what the others can tell. */
export const PATIENCE_MS = 1500;

export class Session {
  readonly home: ServerNode;
  /** The name of the user. */
  user = '';
  mode: 'standalone' | 'cluster' | 'sentinel' = 'standalone';
  /** CLUSTER NODES, as last read. */
  members: readonly ClusterNodeInfo[] = [];
  /** Why they could not be read again. */
  membersError: Error | undefined;
  /** Why the console of a member is not known, if a server has said so. */
  consolesError: Error | undefined;
  /** The node that has last told the members. */
  private informant: ServerNode;
  private readonly nodes: readonly ServerNode[];
  private identifying: Promise<unknown> | null = null;

  private constructor(origins: readonly string[], login: ConsoleLogin | null) {
    this.home = new ServerNode(location.origin, login);
    const others = [...new Set(origins)].filter((origin) => origin !== location.origin);
    this.nodes = [this.home, ...others.map((origin) => new ServerNode(origin, login))];
    this.informant = this.home;
  }

  /** @throws {Error} When the server cannot be reached, or refuses the login. */
  static async open(origins: readonly string[], login: ConsoleLogin | null): Promise<Session> {
    const session = new Session(origins, login);
    const { main } = session.home;
    const [user] = await main.batch([['ACL', 'WHOAMI']]);
    // A denial names the user too, who may be that of a certificate.
    const denied = /^NOPERM User (\S+) has/.exec(errorIn(user)?.message ?? '')?.[1];
    session.user = typeof user === 'string' ? user : (login?.user ?? denied ?? 'default');
    session.mode = fieldsOf(main.hello).mode as Session['mode'];
    await session.updateMembers();
    return session;
  }

  /** Goes on as another user. */
  switchTo(login: ConsoleLogin): void {
    for (const node of this.nodes) node.switchTo(login);
    this.user = login.user;
  }

  /** As `readMembers`, but a failure leaves the known members, and is kept in `membersError`. */
  async updateMembers(): Promise<void> {
    if (this.mode !== 'cluster') return;
    await this.readMembers().catch((error) => {
      this.membersError = error;
    });
  }

  /** Reads CLUSTER NODES, from other members if one is down or hangs, and looks for the consoles of the members. */
  async readMembers(): Promise<readonly ClusterNodeInfo[]> {
    const ask = async (node: ServerNode) => {
      const [reply = null] = await node.main.batch([['CLUSTER', 'NODES']]);
      return { node, reply };
    };
    const first = ask(this.informant);
    const others = this.members.flatMap(({ id }) => this.nodeOf(id) ?? []);
    const { node, reply } =
      (await Promise.race([first.catch(() => undefined), pause(PATIENCE_MS)])) ??
      (await Promise.any([first, ...others.map(ask)]).catch(() => first));
    this.members = readClusterNodes(`${withoutErrors([reply])[0]}`);
    this.informant = node;
    this.membersError = undefined;
    if (this.members.every(({ id }) => this.nodeOf(id) !== undefined))
      this.consolesError = undefined;
    else await this.identify();
    return this.members;
  }

  /** An origin that cannot be reached is asked again, and holds up the page only for a moment. */
  private identify(): Promise<unknown> {
    if (this.identifying !== null) return this.identifying;
    const ask = async (node: ServerNode) => {
      node.id = `${await node.main.call('CLUSTER', 'MYID')}`;
    };
    const asked = this.nodes.map((node) =>
      ask(node).catch((error) => errorIn(error) && ofNode(node, error)),
    );
    const all = Promise.all(asked).then((errors) => {
      this.consolesError = errors.find((error) => error !== undefined);
      this.identifying = null;
    });
    this.identifying = Promise.race([all, pause(2 * PATIENCE_MS)]);
    return this.identifying;
  }

  /** The console of a member of the cluster, if it has one that this page knows. */
  nodeOf(id: string | undefined): ServerNode | undefined {
    return this.nodes.find((node) => node.id === id);
  }

  /** The console of the member that a redirect names. */
  async nodeAt(address: string | undefined): Promise<ServerNode | undefined> {
    const find = () => this.nodeOf(this.members.find((one) => one.address === address)?.id);
    if (find() === undefined) await this.updateMembers();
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
    for (const node of this.nodes) node.close(true);
  }
}
