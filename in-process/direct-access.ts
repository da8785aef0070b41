/**
 * Reads and changes the keyspace without commands, for copies of data that exists already. The server's role, limits and
 * renamed commands are therefore no obstacle.
 */
import { EventClass } from '../datatypes/command/call.js';
import type { Database } from '../datatypes/keyspace/database.js';
import { OnExpiry } from '../datatypes/keyspace/expired-keys.js';
import { type Keyspace, NO_SAMPLES } from '../datatypes/keyspace/keyspace.js';
import { NO_OBSERVER } from '../datatypes/keyspace/observer.js';
import type { Ref } from '../datatypes/store/arena.js';
import { dumpValue } from '../persistence/dump-commands.js';
import { formatOf } from '../persistence/values/formats.js';
import { Refusal } from '../protocol/refusals/refusal.js';
import { ReplyError } from '../protocol/reply-decoder.js';
import { ownError } from '../runtime/own-error.js';
import type { Server } from '../server/server.js';

/** @throws {Error} When it is called while a command runs, such as from a listener. */
export function checkIdle({ turns }: Server): void {
  if (turns.isServing) throw new Error('Cannot reach the data now: a command is being run');
}

/** Runs `work` at one instant of the server's clock. No client is served until it has ended. */
export function withData<T>(server: Server, work: () => T): T {
  checkIdle(server);
  try {
    return server.context.background.runNow(work);
  } catch (error) {
    throw error instanceof Refusal ? new ReplyError(error.message) : ownError(error);
  }
}

/** Runs `work` without keyspace events, statistics or new memos. Expired keys are hidden, but not deleted. */
export function unobserved<T>(keyspace: Keyspace, work: () => T): T {
  const { heavyReads, observer, onExpiry, stats } = keyspace;
  const { hits, memoHits, misses } = stats;
  keyspace.heavyReads = NO_SAMPLES;
  keyspace.observer = NO_OBSERVER;
  keyspace.onExpiry = OnExpiry.hide;
  try {
    return work();
  } finally {
    Object.assign(keyspace, { heavyReads, observer, onExpiry });
    Object.assign(stats, { hits, memoHits, misses });
  }
}

/** Reports a copied key as RESTORE does: to WATCH, tracking, modules and subscribers, and to these `Destination` bits. */
export function reportRestored(
  { context: { effects, keyspace }, lifecycle }: Server,
  database: Database,
  ref: Ref,
  destinations?: number,
): void {
  const { accessClock, entries } = keyspace;
  const key = entries.key(ref);
  effects.changed(database, key, 1);
  effects.notify(database, EventClass.generic, 'restore', key);
  if (!effects.propagates) return;
  if (formatOf(keyspace, ref).rdbVersion !== undefined) effects.usedNewerSyntax('verbatim');
  const expireAtMs = entries.hasExpiry(ref) ? database.expiryOf(ref) : 0;
  const access = accessClock.isLfu
    ? ['FREQ', `${accessClock.frequency(entries.access(ref))}`]
    : ['IDLETIME', `${accessClock.idleSeconds(entries.access(ref))}`];
  try {
    const request = [
      'RESTORE',
      key,
      `${expireAtMs}`,
      dumpValue(keyspace, ref),
      'REPLACE',
      'ABSTTL',
    ];
    effects.propagateBefore(database, [...request, ...access], destinations);
  } catch {
    // The key is in place, so the replicas need a full sync and the AOF a rewrite.
    lifecycle.propagationFailed();
  }
}
