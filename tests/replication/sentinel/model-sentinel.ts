/** A Sentinel of the simulation: the real logic, with a network, a file and a clock of the model. */
import type { ReplyValue } from '../../../protocol/reply-decoder.js';
import {
  configurationLines,
  type Directive,
  readDirective,
  readingOrder,
} from '../../../replication/sentinel/configuration.js';
import type { InstanceAddress, SentinelHost } from '../../../replication/sentinel/host.js';
import type { InstanceLink, LinkKind } from '../../../replication/sentinel/link.js';
import { Sentinel } from '../../../replication/sentinel/sentinel.js';
import type { Connection, Network, Place } from './model-network.js';

export interface PublishedEvent {
  readonly type: string;
  readonly message: string;
  readonly atMs: number;
}

export class ModelSentinel implements Place, SentinelHost {
  readonly ip: string;
  readonly port = 26379;
  readonly password = '';
  isUp = true;
  logic: Sentinel;
  file: readonly Directive[];
  readonly events: PublishedEvent[] = [];
  onEvent: (type: string) => void = () => {};
  /** Called with each hello that it sends: the address of the primary, and its epoch. */
  onHello: (ip: string, configEpoch: number) => void = () => {};
  private readonly network: Network;
  private readonly connections = new Map<InstanceLink, Partial<Record<LinkKind, Connection>>>();
  /** Counts starts: what was planned before the last one does not happen. */
  private starts = 0;

  constructor(network: Network, ip: string, file: readonly Directive[]) {
    this.network = network;
    this.ip = ip;
    this.file = file;
    network.places.set(ip, this);
    this.logic = this.start();
  }

  /** Starts with what is in the file, and nothing else. */
  start(): Sentinel {
    const logic = new Sentinel(this);
    logic.at(this.network.time.nowMs);
    const sorted = [...this.file].sort((a, b) => readingOrder(a) - readingOrder(b));
    for (const directive of sorted) {
      const error = readDirective(logic.state, directive);
      if (error !== undefined) throw new Error(`${directive.join(' ')}: ${error}`);
    }
    this.logic = logic;
    this.isUp = true;
    this.starts++;
    this.connections.clear();
    logic.start();
    this.tickLater(this.starts);
    return logic;
  }

  private tickLater(start: number): void {
    this.network.time.after(Math.floor(1000 / (10 + this.randomInt(10))), () => {
      if (!this.isUp || start !== this.starts) return;
      this.now.tick();
      this.tickLater(start);
    });
  }

  /** Stands still, as a process that gets no time. */
  sleep(ms: number): void {
    const start = ++this.starts;
    this.network.time.after(ms, () => {
      if (start === this.starts) this.tickLater(start);
    });
  }

  private get now(): Sentinel {
    return this.logic.at(this.network.time.nowMs);
  }

  answer(words: readonly string[]): ReplyValue {
    const [name, subcommand, ...rest] = words;
    if (name === 'PING') return 'PONG';
    if (name === 'PUBLISH') {
      this.now.receiveHello(rest[0] ?? '');
      return 1;
    }
    if (name !== 'SENTINEL' || subcommand !== 'is-master-down-by-addr') return 'OK';
    const [host = '', port, epoch, candidate = ''] = rest;
    const answer = this.now.isPrimaryDownByAddr(host, Number(port), Number(epoch), candidate);
    return [answer.isDown ? 1 : 0, answer.leader || '*', answer.epoch];
  }

  left(): void {}

  open(link: InstanceLink, channel: LinkKind, { ip }: InstanceAddress): void {
    const connection = this.network.connect(this, ip, {
      received: (value) => {
        if (channel === 'commands') this.now.receiveReply(link, value);
        else this.now.receivePubsub(link, value);
      },
      broke: () => this.now.closed(link, channel),
    });
    this.connections.set(link, { ...this.connections.get(link), [channel]: connection });
  }

  close(link: InstanceLink, channel: LinkKind): void {
    this.connections.get(link)?.[channel]?.close();
  }

  send(link: InstanceLink, channel: LinkKind, words: readonly string[]): void {
    const [name, , message = ''] = words;
    if (name === 'PUBLISH') {
      const [, , , , , ip = '', , configEpoch] = message.split(',');
      this.onHello(ip, Number(configEpoch));
    }
    this.connections.get(link)?.[channel]?.send(words);
  }

  ownIp(): string {
    return this.ip;
  }

  resolve(host: string): string {
    return host;
  }

  save(): boolean {
    const { state } = this.logic;
    this.file = configurationLines(state).map(({ option, values }) => [option, ...values]);
    return true;
  }

  publish(_level: string, type: string, message: string): void {
    this.events.push({ type, message, atMs: this.network.time.nowMs });
    this.onEvent(type);
  }

  log(): void {}

  mayRun(): boolean {
    return true;
  }

  runScript(): void {}

  randomInt(limit: number): number {
    return this.network.random.int(limit);
  }

  crash(): void {
    throw new Error('Nobody asked for that');
  }
}
