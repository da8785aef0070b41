/** Requests and their replies. A connection opens when it is needed, also again after it was lost. */
import { Push } from '../../protocol/reply-decoder.js';
import { type CommandWords, plainReply, type Reply, withoutErrors } from '../data/replies.js';
import type { Reading } from '../data/values.js';
import { Channel, MAX_REPLY_BYTES, NO_ANSWER, Outage, type Target } from './channel.js';

/** The longest silence of a server. A large reply on a slow link may take longer in all. */
const REPLY_TIMEOUT_MS = 20_000;

export class Connection {
  /** The reply of the last HELLO. */
  hello: Reply = null;
  private readonly target: Target;
  private readonly maxReplyBytes: number;
  private channel: Channel | null = null;
  private db = 0;
  private isClosed = false;
  /** The latest outage or `close`. It also ends all waiting work, which would otherwise time out piece by piece. */
  private failure: Error | undefined;
  private receive: (reply: Reply | Error, isLost?: true) => void = () => {};
  /** Work is done in turn, so that each has its database, and its transaction, to itself. */
  private last: Promise<unknown> = Promise.resolve();

  constructor(target: Target, maxReplyBytes = MAX_REPLY_BYTES) {
    this.maxReplyBytes = maxReplyBytes;
    this.target = target;
  }

  /** @throws {Error} Also for an error reply. */
  async call(...request: CommandWords): Promise<Reply> {
    return withoutErrors(await this.batch([request]))[0] ?? null;
  }

  /** Errors are among the replies. @param db - Default: any. */
  batch(requests: CommandWords[], db?: number): Promise<Reply[]> {
    return this.inTurn(db, () => this.exchange(requests));
  }

  /** Runs a reader or a change. @param isChange - If it fails, the connection is closed, which ends its WATCH and MULTI. */
  run<T>(reading: Reading<T>, db?: number, isChange = false): Promise<T> {
    return this.inTurn(db, async () => {
      try {
        let step = reading.next();
        while (!step.done) step = reading.next(await this.exchange(step.value));
        return step.value;
      } catch (error) {
        if (isChange) this.channel?.fail(error as Error);
        throw error;
      }
    });
  }

  /** @param isFinal - Whether it stays closed. */
  close(isFinal: boolean): void {
    this.isClosed = isFinal;
    this.failure = new Error('The connection was closed.');
    this.channel?.fail(this.failure);
  }

  private inTurn<T>(db: number | undefined, work: () => Promise<T>): Promise<T> {
    const { failure } = this;
    const result = this.last.then(async () => {
      if (this.isClosed || this.failure !== failure) throw this.failure;
      if (this.channel === null) await this.open();
      if (db !== undefined && db !== this.db) {
        withoutErrors(await this.exchange([['SELECT', db]]));
        this.db = db;
      }
      return work();
    });
    this.last = result.catch((error) => {
      if (error instanceof Outage) this.failure = error;
    });
    return result;
  }

  private async open(): Promise<void> {
    const { failure } = this;
    const channel = new Channel(
      this.target,
      'console',
      {
        received: (value) => value instanceof Push || this.receive(plainReply(value)),
        closed: (reason) => {
          this.channel = null;
          this.receive(reason, true);
        },
      },
      this.maxReplyBytes,
    );
    this.hello = plainReply(await channel.opened);
    if (this.failure !== failure) {
      channel.close();
      throw this.failure;
    }
    this.channel = channel;
    this.db = 0;
    // Looking at a key must not save it from eviction. If ACL forbids this, the console works without.
    await this.exchange([['CLIENT', 'NO-TOUCH', 'ON']]);
  }

  private exchange(requests: readonly CommandWords[]): Promise<Reply[]> {
    const { channel } = this;
    if (requests.length === 0) return Promise.resolve([]);
    if (channel === null) return Promise.reject(new Outage('The connection was lost.'));
    let { messages } = channel;
    const timer = setInterval(() => {
      if (channel.messages === messages) channel.fail(new Outage(NO_ANSWER));
      messages = channel.messages;
    }, REPLY_TIMEOUT_MS);
    return new Promise<Reply[]>((resolve, reject) => {
      const replies: Reply[] = [];
      this.receive = (reply, isLost) => {
        if (isLost) reject(reply);
        else if (replies.push(reply as Reply) === requests.length) resolve(replies);
      };
      channel.send(requests);
    }).finally(() => clearInterval(timer));
  }
}
