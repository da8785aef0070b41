/** The state of one client. What belongs together in it has a class and a file of its own. */
import type { Database } from '../../../datatypes/keyspace/database.js';
import type { TableKey } from '../../../datatypes/keyspace/key-table.js';
import type { Arena } from '../../../datatypes/store/arena.js';
import type { Refusal } from '../../../protocol/refusals/refusal.js';
import type { RespVersion } from '../../../protocol/reply-values.js';
import type { ParserLimits } from '../../../protocol/request-parser.js';
import type { BlockedRequest } from './blocked-request.js';
import { ClientIdentity } from './identity.js';
import { ClientInput } from './input.js';
import { Login } from './login.js';
import { ClientModes } from './options.js';
import { ClientOutput } from './output.js';
import { ClientStats } from './stats.js';
import type { Subscriptions } from './subscriptions.js';
import type { TrackingState } from './tracking-state.js';
import type { Transaction } from './transaction.js';
import type { Transport } from './transport.js';

/** The ID of the server's own clients, which CLIENT LIST does not show. */
export const INTERNAL_CLIENT_ID = 0;

/** SCRIPT DEBUG: whether scripts are debugged on a copy of the data (YES) or on the data itself (SYNC). */
export type DebugMode = 'copy' | 'sync';

/** The source node of a slot migration (CLUSTER MIGRATESLOTS), as a client of the target. */
export interface SlotSource {
  /** A turn of it begins, or ends. */
  beginTurn(): void;
  endTurn(): void;
  /** A request failed that succeeded on the source: the data would diverge. */
  requestFailed(error: Refusal, command: string): void;
}

export type ClientKind = 'normal' | 'replica' | 'pubsub' | 'primary';

export class Client {
  readonly id: number;
  readonly transport: Transport | null;
  readonly input: ClientInput;
  readonly output: ClientOutput;
  readonly stats: ClientStats;
  readonly identity = new ClientIdentity();
  readonly login: Login;
  /** How large its requests may be: larger once it has authenticated. */
  readonly limits: ParserLimits;
  options = new ClientModes();

  db: Database;
  resp: RespVersion = 2;
  isMonitor = false;
  /** Whether it has come from one of the `priority-subnets`. */
  isPrioritized = false;
  /** The names of its watched keys and subscriptions, which clients share, in bytes; 0 before Valkey 9.2. */
  sharedNameBytes = 0;
  /** Whether it is a replica: it has sent SYNC or PSYNC. */
  isReplica = false;
  /** Whether it is this server's primary: its requests have run there, so none of them is refused. */
  isPrimary = false;
  /** Set while it is the source of a slot import. */
  slotSource: SlotSource | null = null;
  /** Whether it stands for the target of a slot export. */
  isSlotTarget = false;
  /** Whether it is this server's primary, or the source of a slot import. Valkey: mustObeyClient. */
  mustObey = false;
  /** Under `valkey-ts exec`: the addresses that it is told for the nodes of a cluster, by their ports. */
  nodeAddresses: ReadonlyMap<number, { readonly host: string; readonly port: number }> | null =
    null;
  /** Subscribed channels and patterns; null without any. */
  subscriptions: Subscriptions | null = null;
  /** CLIENT TRACKING; null when it is off. */
  tracking: TrackingState | null = null;
  /** Null before the first MULTI or WATCH. */
  transaction: Transaction | null = null;
  /** SCRIPT DEBUG for the next script; null when it is off. */
  debugMode: DebugMode | null = null;
  /**
   * Whether the connection closes after the next replies are sent. No more requests are read. With CLIENT REPLY OFF
   * there are no such replies, and the connection stays open until the peer closes it.
   */
  closing = false;
  /** Whether the connection is closed. */
  closed = false;
  /** Whether a blocking command, e.g. BLPOP, is waiting. Further requests wait too. */
  blocked = false;
  /** The blocked request, if the client waits for keys or acknowledgements. */
  waiting: BlockedRequest | null = null;
  /** A blocked request that runs again when the client resumes, for example after CLIENT PAUSE. */
  postponed: BlockedRequest | null = null;
  /** The keys of the last XREAD that blocked. */
  followedStreams: readonly TableKey[] | null = null;
  /** Whether a request waits for the end of CLIENT PAUSE. */
  paused = false;

  /** The client that called the script, if this is a script's client; otherwise this client. */
  origin: Client = this;

  constructor(parts: ClientParts) {
    this.id = parts.id;
    this.transport = parts.transport;
    this.input = new ClientInput(parts.holder.pool);
    this.output = new ClientOutput(parts.transport, parts.holder);
    this.stats = new ClientStats(parts.nowMs);
    this.login = new Login(parts.authenticated);
    this.limits = {
      maxBulkBytes: parts.maxBulkBytes,
      authenticated: parts.authenticated,
      isStream: false,
    };
    this.db = parts.db;
  }

  /** Whether a new request would have to wait, or would be ignored. */
  get isHeldUp(): boolean {
    return this.blocked || this.paused || this.input.end > 0 || this.closing || this.closed;
  }

  /** Whether a pinned version and the rules apply to it. They do not to a primary, the AOF, the console or the test API. */
  get isVersionChecked(): boolean {
    const { mustObey, transport } = this.origin;
    return !mustObey && transport !== null && !transport.isWebSocket && !transport.isInternal;
  }

  /** Whether it stands for a request of the REST API. */
  get isRest(): boolean {
    return this.transport?.refuseOverRest !== undefined;
  }

  get kind(): ClientKind {
    if (this.isPrimary) return 'primary';
    if (this.isReplica) return 'replica';
    return this.subscriptions === null ? 'normal' : 'pubsub';
  }
}

export interface ClientParts {
  readonly id: number;
  readonly transport: Transport | null;
  readonly db: Database;
  readonly nowMs: number;
  readonly authenticated: boolean;
  readonly maxBulkBytes: number;
  readonly holder: Arena;
}
