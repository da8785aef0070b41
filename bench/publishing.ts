/** How fast is a message delivered to a thousand subscribers? */
import { once } from 'node:events';
import type { WireConnection } from '../tests/helpers/wire.js';
import { connect } from '../tests/helpers/wire.js';
import type { BenchOptions } from './options.js';
import { report, title } from './report.js';
import { type MeasuredServer, withBoth } from './servers.js';

const CLIENTS = 1000;
/** The number of messages in a round. Each is sent when all clients have received the one before. */
const MESSAGES = 50;
const MESSAGE = 'x'.repeat(100);

interface Round {
  readonly deliveriesPerSecond: number;
  readonly cpuMicrosPerDelivery: number;
  /** The time from PUBLISH until the last client has received the message. */
  readonly lastMessageMs: number;
}

/** Subscribers that only count the received bytes. */
class Subscribers {
  private readonly clients: WireConnection[] = [];
  private expected = 0;
  private received = 0;
  private done: () => void = () => {};

  async connect(server: MeasuredServer): Promise<void> {
    for (let i = 0; i < CLIENTS; i++) {
      const client = await connect(server.port);
      client.socket.removeAllListeners('data');
      client.socket.write('SUBSCRIBE channel\r\n');
      await once(client.socket, 'data');
      client.socket.on('data', (bytes: Buffer) => this.count(bytes.length));
      this.clients.push(client);
    }
  }

  /** Resolves when this number of further bytes has been received. */
  receive(bytes: number): Promise<void> {
    this.expected = this.received + bytes;
    return new Promise((resolve) => {
      this.done = resolve;
    });
  }

  close(): void {
    for (const client of this.clients) client.close();
  }

  private count(bytes: number): void {
    this.received += bytes;
    if (this.received === this.expected) this.done();
  }
}

async function measure(server: MeasuredServer): Promise<Round> {
  const subscribers = new Subscribers();
  await subscribers.connect(server);
  const publisher = await connect(server.port);
  const messageBytes = `*3\r\n$7\r\nmessage\r\n$7\r\nchannel\r\n$100\r\n${MESSAGE}\r\n`.length;
  const before = server.cpuMicros();
  const startMs = performance.now();
  for (let i = 0; i < MESSAGES; i++) {
    const received = subscribers.receive(messageBytes * CLIENTS);
    await Promise.all([publisher.send(['PUBLISH', 'channel', MESSAGE]), received]);
  }
  const tookMs = performance.now() - startMs;
  const deliveries = MESSAGES * CLIENTS;
  const round = {
    deliveriesPerSecond: (deliveries / tookMs) * 1000,
    cpuMicrosPerDelivery: (server.cpuMicros() - before) / deliveries,
    lastMessageMs: tookMs / MESSAGES,
  };
  subscribers.close();
  publisher.close();
  return round;
}

export async function publishing({ rounds, summary }: BenchOptions): Promise<void> {
  const ours: Round[] = [];
  const real: Round[] = [];
  await withBoth(async (oursServer, realServer) => {
    for (let round = 0; round < rounds; round++) {
      ours.push(await measure(oursServer));
      real.push(await measure(realServer));
    }
  });
  const both = (figure: keyof Round) => ({
    ours: ours.map((round) => round[figure]),
    real: real.map((round) => round[figure]),
  });
  title(`${CLIENTS.toLocaleString('en')} subscribers of a channel, 100-byte messages`);
  report({ name: 'deliveries/s', ...both('deliveriesPerSecond'), digits: 0 });
  report({ name: 'CPU µs/delivery', ...both('cpuMicrosPerDelivery'), digits: 2 });
  report({ name: 'PUBLISH to last message, ms', ...both('lastMessageMs'), digits: 1 });
  summary.add('PUBLISH to many clients', both('deliveriesPerSecond'), both('cpuMicrosPerDelivery'));
}
