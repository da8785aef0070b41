/** Runs the user's commands and prints their replies. It reconnects when needed, and follows redirections and messages. */
import { scheduler } from 'node:timers/promises';
import { type CliOptions, passwordOf } from '../../protocol/client-arguments.js';
import type { Address } from '../../redirect/address.js';
import { type CliArgument, CliConnection, type CliReply } from './connection.js';
import { LAYOUTS } from './layouts.js';
import { print, printError } from './output.js';

/** The commands whose reply is a text for people, which is printed as it is in every format. */
const REPORTS =
  /^((info|lolwut|proxy info|client (list|info)|memory (doctor|malloc-stats)|debug (htstats|htstats-key|client-eviction))( |$)|(cluster (info|nodes)|latency (doctor|graph \S+))$)/;
const SUBSCRIPTION = /^([ps]?)(un)?subscribe$/;
const REDIRECTION = /^(MOVED|ASK) (\d+) (.*):(\d+)$/;
const MAX_REDIRECTIONS = 100;
const COMMAND_HELP =
  'Type a command, or press Tab to complete its name. "help set" describes a command, and "help @string" a group. "quit" exits.\n';

/** What the server remembers of a connection. */
class ConnectionState {
  database = 0;
  /** During a transaction, the database that a successful EXEC leaves selected. */
  transaction: { database: number } | null = null;
  /** Shard channels are counted separately. */
  readonly subscriptions = { plain: false, sharded: false };
  isResp3 = false;
  isMonitoring = false;
  printsPushes = process.stdout.isTTY;
}

/** A SELECT has failed. It ends a script, whose commands would change another database. */
export class WrongDatabase extends Error {}

export class CliSession {
  readonly options: CliOptions;
  address: Address;
  state = new ConnectionState();
  /** Whether the commands come from standard input. */
  readsLines = false;
  /** Whether the last attempt to connect has failed. */
  isUnreachable = false;
  private current: CliConnection | null = null;
  /** The database that a new connection selects. */
  private database: number;

  constructor(options: CliOptions, address: Address) {
    this.options = options;
    this.address = address;
    this.database = Number(options.flags['-n'] ?? 0);
  }

  get isConnected(): boolean {
    return this.current !== null;
  }

  get connection(): CliConnection {
    if (this.current === null) throw new Error('Error: not connected');
    return this.current;
  }

  get isSubscribed(): boolean {
    return this.state.subscriptions.plain || this.state.subscriptions.sharded;
  }

  /** @returns False if the server rejects the login, the database or the protocol. The connection then stays open. */
  async connect(): Promise<boolean> {
    const { flags } = this.options;
    this.disconnect();
    this.isUnreachable = true;
    this.current = await CliConnection.open(this.address, this.options);
    this.isUnreachable = false;
    const password = passwordOf(this.options);
    const user = flags['--user'] === undefined ? [] : [flags['--user']];
    const isRejected = password !== undefined && !(await this.prepare('AUTH', ...user, password));
    // Scripts often pass a password to a server that needs none. But a command must not run as another user.
    if (isRejected && (user.length > 0 || (await this.needsLogin()))) return false;
    if (!(await this.selectDatabase())) return false;
    if (flags['-3'] || (flags['--json'] && !flags['-2']))
      this.state.isResp3 = await this.prepare('HELLO 3');
    return this.state.isResp3 || !flags['-3'];
  }

  disconnect(): void {
    this.current?.socket.destroy();
    this.current = null;
    this.state = new ConnectionState();
  }

  /** Sends a request of the client's own, and reports its failure without the secret arguments. */
  private async prepare(request: string, ...secrets: readonly string[]): Promise<boolean> {
    const { type, words } = await this.connection.call(...request.split(' '), ...secrets);
    if (type === 'error') await printError(`${request} failed: ${words[0]}`);
    return type !== 'error';
  }

  private async needsLogin(): Promise<boolean> {
    const { type, words } = await this.connection.call('PING');
    return type === 'error' && `${words[0]}`.startsWith('NOAUTH');
  }

  private async selectDatabase(): Promise<boolean> {
    const { database, state } = this;
    if (state.database !== database && (await this.prepare(`SELECT ${database}`)))
      state.database = database;
    return state.database === database;
  }

  /** Waits for the interval of `-i`. */
  async pause(): Promise<void> {
    const seconds = Number(this.options.flags['-i'] ?? 0);
    if (seconds > 0) await scheduler.wait(1000 * seconds);
  }

  /** @param count - Negative to repeat it forever. @throws {Error} When the connection fails, or for `-e`. */
  async run(request: readonly CliArgument[], count: number): Promise<void> {
    // Four short words are enough to recognize a command.
    const head = request
      .slice(0, 4)
      .map((word) => (typeof word === 'string' ? word.slice(0, 32).toLowerCase() : '-'));
    const [name = ''] = head;
    if (name === 'help' || name === '?')
      return void (await print(await this.help(request.slice(1).join(' '))));
    if (/^p?sync$/.test(name))
      throw new Error('valkey-ts cli does not support SYNC and PSYNC. Use --rdb.');
    if (!this.isConnected) await this.reconnect();
    const isMisplaced = !/^(auth|hello|select)$/.test(name) && !(await this.selectDatabase());
    // A script may log in later, and nothing runs until then.
    if (isMisplaced && !(await this.needsLogin()))
      throw new WrongDatabase('Error: the command was not sent');
    for (let i = 0; i !== count; i++) {
      let reply = await this.exchange(request, head);
      for (let hops = 1; await this.followRedirection(reply); hops++) {
        if (hops === MAX_REDIRECTIONS) throw new Error('Error: too many cluster redirections');
        reply = await this.exchange(request, head);
      }
      if (reply === null) return this.disconnect();
      await this.track(head, reply);
      if (name === 'select' && reply.type === 'error' && this.readsLines && !process.stdin.isTTY)
        throw new WrongDatabase('Error: the remaining commands were not sent');
      while (this.state.isMonitoring) await this.printReply();
      await this.pause();
    }
  }

  private async help(topic: string): Promise<string> {
    if (topic === '') return COMMAND_HELP;
    // Here, the request would be queued, or its reply would be mixed with messages.
    const isBusy = this.isSubscribed || this.state.transaction !== null;
    const session = isBusy ? new CliSession(this.options, this.address) : this;
    try {
      if (!session.isConnected) await session.reconnect();
      return await (await import('./help.js')).helpOn(topic, session.connection);
    } finally {
      if (isBusy) session.disconnect();
    }
  }

  private async reconnect(): Promise<void> {
    if (!(await this.connect())) throw new Error('Error: the command was not sent');
  }

  /** Prints the reply, and the messages that come before it. @returns Null after a successful SHUTDOWN. */
  private async exchange(
    request: readonly CliArgument[],
    head: readonly string[],
  ): Promise<CliReply | null> {
    const { connection, state } = this;
    const [name = ''] = head;
    const isSubscription = SUBSCRIPTION.test(name);
    let confirmations = Math.max(1, request.length - 1);
    state.printsPushes ||= isSubscription;
    connection.send(request);
    try {
      for (;;) {
        const expectsEvents = isSubscription || this.isSubscribed;
        const reply = await this.printReply(
          state.transaction === null && REPORTS.test(head.join(' ')),
        );
        const isEvent = (expectsEvents && this.trackEvent(reply)) || reply.type === 'push';
        if (!isEvent || (reply.words[0] === name && --confirmations === 0)) return reply;
      }
    } catch (error) {
      if (name === 'shutdown' && connection.failure !== null) return null;
      throw error;
    }
  }

  private async printReply(isReport = false): Promise<CliReply> {
    const { flags, format } = this.options;
    const reply = await this.connection.read(({ type }) => {
      if (type !== 'push') return new LAYOUTS[isReport ? 'raw' : format](flags['-d']);
      return this.state.printsPushes ? new LAYOUTS[format](flags['-d']) : undefined;
    });
    const { isPartlyPrinted, output, type, words } = reply;
    if (output === undefined || this.redirectionIn(reply) !== null) return reply;
    if (type === 'error' && flags['-e'] && !this.readsLines) throw new Error(words[0]);
    const namesKeys = type === 'push' && words[0] === 'invalidate' && words[1] !== '';
    if (namesKeys && format === 'numbered' && !isPartlyPrinted && !this.isSubscribed)
      await print(`-> invalidate: '${words.slice(1).join("', '")}'\n`);
    else await print(isReport && type !== 'push' ? output : `${output}\n`);
    return reply;
  }

  private redirectionIn(reply: CliReply | null): RegExpExecArray | null {
    return reply?.type === 'error' && this.options.flags['-c']
      ? REDIRECTION.exec(reply.words[0] ?? '')
      : null;
  }

  private async followRedirection(reply: CliReply | null): Promise<boolean> {
    const [, kind, slot, host, port] = this.redirectionIn(reply) ?? [];
    if (kind === undefined) return false;
    this.address = { host: host || this.address.host, port: Number(port) };
    if (this.readsLines)
      await print(`-> Redirected to slot [${slot}] located at ${this.address.host}:${port}\n`);
    await this.reconnect();
    if (kind === 'ASK') await this.prepare('ASKING');
    return true;
  }

  /** @returns Whether the reply is a Pub/Sub message or confirmation. */
  private trackEvent({ type, words: [kind = '', , count] }: CliReply): boolean {
    if (type !== (this.state.isResp3 ? 'push' : 'array')) return false;
    const match = SUBSCRIPTION.exec(kind);
    if (match !== null)
      this.state.subscriptions[match[1] === 's' ? 'sharded' : 'plain'] = count !== '0';
    return match !== null || kind.endsWith('message');
  }

  private async track([name, argument]: readonly string[], { type }: CliReply): Promise<void> {
    const { state } = this;
    const { database, transaction } = state;
    if (name === 'exec') state.transaction = null;
    if (type === 'error') return;
    if (name === 'auth' && transaction === null) await this.selectDatabase();
    else if (name === 'hello' && transaction === null) state.isResp3 = type === 'map';
    else if (name === 'select') (transaction ?? state).database = Number(argument);
    else if (name === 'monitor') state.isMonitoring = transaction === null;
    else if (name === 'multi') state.transaction = { database };
    else if (name === 'exec' && type === 'array') state.database = (transaction ?? state).database;
    else if (name === 'discard') state.transaction = null;
    else if (name === 'reset') this.state = new ConnectionState();
    if (name === 'select' || this.state.database !== database) this.database = this.state.database;
  }

  /**
   * Prints messages for as long as the connection is subscribed, or until `end` resolves.
   *
   * @param around - Wraps the printing of each message.
   */
  async followMessages(
    end?: Promise<unknown>,
    around = (show: () => Promise<unknown>): Promise<unknown> => show(),
  ): Promise<void> {
    if (!this.isSubscribed) return;
    const { connection } = this;
    let hasEnded = false;
    const stop = (): void => {
      hasEnded = true;
      connection.wake();
    };
    void end?.then(stop, stop);
    while (this.isSubscribed) {
      if (connection.replies.unreadBytes > 0)
        await around(async () => this.trackEvent(await this.printReply()));
      else if (hasEnded) return;
      else if (!connection.receive()) await connection.changed();
    }
  }
}
