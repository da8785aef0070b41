/** A server as a Sentinel sees it: it has a role, replicas and an offset, but no data. */
import type { ReplyValue } from '../../../protocol/reply-decoder.js';
import { HELLO_CHANNEL } from '../../../replication/sentinel/hellos.js';
import type { Connection, Network, Place } from './model-network.js';

export const SERVER_PORT = 6379;
/** How long the command FAILOVER takes. */
const HAND_OVER_MS = 200;

export class ModelServer implements Place {
  readonly ip: string;
  isUp = true;
  runId: string;
  /** The address of its primary; empty if it is one. */
  follows: string;
  offset = 0;
  /** Whether it runs FAILOVER. */
  isHandingOver = false;
  private linkSeenAtMs: number;
  private readonly network: Network;
  private readonly subscribers = new Set<Connection>();

  constructor(network: Network, ip: string, follows: string) {
    this.network = network;
    this.ip = ip;
    this.follows = follows;
    this.runId = network.random.hex(40);
    this.linkSeenAtMs = network.time.nowMs;
    network.places.set(ip, this);
    this.live();
  }

  /** Writes, as a primary, or reads what its primary wrote. */
  private live(): void {
    const { network } = this;
    if (this.isUp && this.follows === '') this.offset += network.random.int(100);
    const primary = this.linkedPrimary();
    if (primary !== undefined) {
      this.offset = primary.offset;
      this.linkSeenAtMs = network.time.nowMs;
    }
    network.time.after(500, () => this.live());
  }

  private linkedPrimary(): ModelServer | undefined {
    const primary = this.network.places.get(this.follows);
    const isLinked = this.isUp && this.network.reaches(this.ip, this.follows);
    return isLinked && primary instanceof ModelServer ? primary : undefined;
  }

  start(): void {
    this.isUp = true;
    this.runId = this.network.random.hex(40);
  }

  left(connection: Connection): void {
    this.subscribers.delete(connection);
  }

  answer(words: readonly string[], connection: Connection): ReplyValue | undefined {
    const [name] = words;
    const { queued } = connection;
    if (name === 'MULTI') connection.queued = [];
    else if (name === 'EXEC') connection.queued = null;
    else if (queued !== null) {
      queued.push(words);
      return 'QUEUED';
    }
    if (name !== 'EXEC') return this.execute(words, connection);
    return (queued ?? []).map((each) => this.execute(each, connection) ?? null);
  }

  private execute(words: readonly string[], connection: Connection): ReplyValue | undefined {
    const [name, first = '', second = ''] = words;
    if (name === 'PING') return 'PONG';
    if (name === 'INFO') return this.info();
    if (name === 'SUBSCRIBE') this.subscribers.add(connection);
    if (name === 'PUBLISH') {
      for (const each of this.subscribers) each.reply(['message', HELLO_CHANNEL, second]);
      return this.subscribers.size;
    }
    if (name === 'SLAVEOF') this.follows = first === 'NO' ? '' : first;
    if (name === 'FAILOVER') this.handOver(first === 'ABORT' ? '' : second);
    return 'OK';
  }

  private handOver(to: string): void {
    this.isHandingOver = to !== '';
    this.network.time.after(HAND_OVER_MS, () => {
      const target = this.network.places.get(to);
      const isPossible = this.isHandingOver && this.isUp && this.network.reaches(this.ip, to);
      this.isHandingOver = false;
      if (!isPossible || !(target instanceof ModelServer) || target.follows !== this.ip) return;
      target.follows = '';
      this.follows = to;
    });
  }

  private info(): string {
    const { follows, network, offset } = this;
    const replicas = [...network.places.values()].filter(
      (place) => place instanceof ModelServer && place.linkedPrimary() === this,
    );
    const downMs = network.time.nowMs - this.linkSeenAtMs;
    const isLinkUp = this.linkedPrimary() !== undefined;
    const ofReplica = [
      ...[`master_host:${follows}`, `master_port:${SERVER_PORT}`],
      ...[`master_link_status:${isLinkUp ? 'up' : 'down'}`, `slave_repl_offset:${offset}`],
      ...(isLinkUp ? [] : [`master_link_down_since_seconds:${Math.floor(downMs / 1000)}`]),
      ...['slave_priority:100', 'replica_announced:1'],
    ];
    return [
      ...['# Server', `run_id:${this.runId}`, '', '# Replication'],
      `role:${follows === '' ? 'master' : 'slave'}`,
      ...(follows === '' ? [] : ofReplica),
      ...replicas.map(({ ip }, i) => `slave${i}:ip=${ip},port=${SERVER_PORT},state=online`),
      `master_failover_state:${this.isHandingOver ? 'failover-in-progress' : 'no-failover'}`,
    ].join('\r\n');
  }
}
