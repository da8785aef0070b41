/** `client-output-buffer-limit`: closes clients that do not read their replies. */
import type { OutputBufferLimit, OutputBufferLimits } from '../config/parameters/composite.js';
import type { ServerContext } from '../context/context.js';
import type { Clients } from './clients.js';
import { type Client, INTERNAL_CLIENT_ID } from './state/client.js';

/** For clients that never authenticated: nothing beyond the reply buffer. */
const UNAUTHENTICATED_LIMIT: OutputBufferLimit = { hardBytes: 1024, softBytes: 0, softSeconds: 0 };

export class OutputLimits {
  private readonly context: ServerContext;
  private readonly clients: Clients;

  constructor(context: ServerContext, clients: Clients) {
    this.context = context;
    this.clients = clients;
  }

  /**
   * Closes a client with too many bytes waiting to be sent.
   *
   * @param isCron - Whether nothing was written just now: the log then says "closed", not "scheduled to be closed".
   */
  check(client: Client, isCron = false): void {
    const { config } = this.context;
    const limit = limitFor(config.values.clientOutputBufferLimit, client);
    if (limit === null) {
      client.output.softLimitSinceMs = 0;
      return;
    }
    const bytes = this.clients.waitingOutput(client).listedBytes;
    if (exceedsOutputLimit(limit, bytes, client.output, this.context.steadyMs))
      this.close(client, isCron);
  }

  /** Closes a client that has exceeded its output limit. @param isCron - See `check`. */
  close(client: Client, isCron = false): void {
    if (client.closed) return;
    const { log, stats } = this.context;
    stats.outputBufferLimitDisconnections++;
    const fate = isCron ? 'closed' : 'scheduled to be closed ASAP';
    log.warning(
      `Client ${this.clients.describe(client)} ${fate} for overcoming of output buffer limits.`,
    );
    this.clients.closeNow(client);
  }
}

/**
 * Whether pending output is beyond the hard limit, or has been beyond the soft limit for its seconds. Valkey:
 * checkClientOutputBufferLimits.
 *
 * @param waiting - Keeps the time at which the soft limit was reached, from call to call; 0 while it is not.
 */
export function exceedsOutputLimit(
  { hardBytes, softBytes, softSeconds }: OutputBufferLimit,
  bytes: number,
  waiting: { softLimitSinceMs: number },
  nowMs: number,
): boolean {
  if (hardBytes > 0 && bytes >= hardBytes) return true;
  if (softBytes === 0 || bytes < softBytes) {
    waiting.softLimitSinceMs = 0;
    return false;
  }
  waiting.softLimitSinceMs ||= nowMs;
  // Whole seconds of the clock, as Valkey counts them.
  return Math.floor(nowMs / 1000) - Math.floor(waiting.softLimitSinceMs / 1000) > softSeconds;
}

/** Null for no limit: for a primary, whose replies are its own replication stream, and for the server's own clients. */
function limitFor(limits: OutputBufferLimits, client: Client): OutputBufferLimit | null {
  if (!client.limits.authenticated && !client.login.wasAuthenticated) return UNAUTHENTICATED_LIMIT;
  const { kind } = client;
  if (kind === 'primary' || client.id === INTERNAL_CLIENT_ID) return null;
  const limit = limits[kind];
  return limit.hardBytes === 0 && limit.softBytes === 0 ? null : limit;
}
