/**
 * MIGRATE: sends keys to the target with RESTORE, and deletes those that it has accepted. Valkey: migrateCommand.
 *
 * Valkey blocks until the target has replied. Here the event loop goes on, and the command is suspended, with the
 * transaction or script around it: see `SuspendedCommands`. A write pause keeps the keys unchanged. Within a
 * transaction or script reads are paused too, as they would see half of it.
 */
import { EventClass } from '../../datatypes/command/call.js';
import type { Database } from '../../datatypes/keyspace/database.js';
import { NONE } from '../../datatypes/store/arena.js';
import { NEVER } from '../../datatypes/store/entry.js';
import { dumpValue } from '../../persistence/dump-commands.js';
import { INTERNAL_ERROR } from '../../protocol/refusals/common.js';
import {
  refusedByTarget,
  TARGET_LOST,
  TARGET_UNREACHABLE,
} from '../../protocol/refusals/migrate.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import { encodeRequest } from '../../protocol/request-writer.js';
import type { ClientCall } from '../clients/call.js';
import type { ClientPause } from '../clients/pause.js';
import type { Client } from '../clients/state/client.js';
import type { ServerContext } from '../context/context.js';
import type { Executor } from '../execution/executor.js';
import type { MigrateLink } from './link.js';
import { MigrateLinks } from './links.js';

/** What a MIGRATE request asks for. */
export interface MigrateOptions {
  readonly host: string;
  readonly port: string;
  /** The database on the other server. */
  readonly database: bigint;
  /** The timeout for any single read or write. */
  readonly timeoutMs: number;
  /** COPY: the keys stay here too. */
  readonly keepsKeys: boolean;
  readonly replaces: boolean;
  /** The arguments of AUTH: a password, or a user and a password; none to send no AUTH. */
  readonly credentials: readonly Uint8Array[];
  /** The keys of the request that exist. */
  readonly keys: readonly Uint8Array[];
}

/** The result of a transfer. */
interface Outcome {
  /** The keys that the other server has accepted. */
  readonly accepted: readonly Uint8Array[];
  readonly error: Refusal | null;
}

export interface MigrationsParts {
  readonly pause: Pick<ClientPause, 'begin' | 'end'>;
  readonly executor: Pick<Executor, 'suspended'>;
  /** `runFor` runs `work` in a turn of a client that has sent nothing new. */
  readonly turns: { runFor(client: Client, work: () => void): void };
  /** `resumeCaller` goes on with the script that called a command. Returns whether the script has ended. */
  readonly scripts: { resumeCaller(): boolean };
}

export class Migrations {
  readonly links: MigrateLinks;

  private readonly context: ServerContext;
  private readonly parts: MigrationsParts;
  private isStopped = false;

  constructor(context: ServerContext, parts: MigrationsParts) {
    this.context = context;
    this.parts = parts;
    this.links = new MigrateLinks(context);
  }

  /** Begins with the request of `call`, which gets its reply when it is over. */
  begin(call: ClientCall, order: MigrateOptions): void {
    const { executor, pause } = this.parts;
    const { db } = call;
    const { destinations } = this.context.effects;
    const client = call.client.origin;
    pause.begin('migrate', call.mayBlock ? 'write' : 'all');
    executor.suspended.suspend();
    void this.run(order, db).then((outcome) => {
      if (this.isStopped) return;
      this.end(client, (call) => {
        if (!order.keepsKeys) this.deleteKeys(db, outcome.accepted, destinations);
        if (outcome.error === null) call.reply.ok();
        else call.reply.error(outcome.error);
      });
    });
  }

  /** The server closes: a pending MIGRATE is never resumed. */
  stop(): void {
    this.isStopped = true;
    this.links.closeAll();
  }

  private async run(order: MigrateOptions, db: Database): Promise<Outcome> {
    try {
      // The target may have closed a cached connection, so a failure is retried once.
      return (
        (await this.send(order, db, true)) ?? (await this.send(order, db, false)) ?? UNREACHABLE
      );
    } catch (error) {
      this.context.unexpected('in MIGRATE', error);
      return { accepted: [], error: INTERNAL_ERROR };
    }
  }

  /** Sends the keys. Returns null if `mayRetry`, and the connection failed before a key was answered. */
  private async send(
    order: MigrateOptions,
    db: Database,
    mayRetry: boolean,
  ): Promise<Outcome | null> {
    const { timeoutMs } = order;
    const link = await this.links.open(order.host, order.port, timeoutMs);
    if (link === null) return UNREACHABLE;
    const preamble = preambleFor(link, order);
    const { keys, requests } = this.encodeKeys(order, db);
    const all = Buffer.concat([...preamble, ...requests]);
    const answers = await link.send(all, preamble.length + keys.length, timeoutMs);
    const { failedWhile, isTimeout, lines } = answers;
    const replies = lines.slice(preamble.length);
    if (failedWhile !== null) {
      this.links.close(link);
      if (mayRetry && !isTimeout && replies.length === 0) return null;
    }
    const outcome = outcomeOf(keys, lines.slice(0, preamble.length), replies);
    link.database = outcome.error === null ? Number(order.database) : -1;
    if (outcome.error !== null || failedWhile === null) return outcome;
    return { ...outcome, error: TARGET_LOST[failedWhile] };
  }

  /** The requests that create the keys on the other server. Keys that have expired meanwhile are left out. */
  private encodeKeys({ keys, replaces }: MigrateOptions, db: Database) {
    const { clock, config, keyspace } = this.context;
    const name = config.values.clusterEnabled ? 'RESTORE-ASKING' : 'RESTORE';
    const sent: Uint8Array[] = [];
    const requests: Uint8Array[] = [];
    this.context.refreshClock();
    for (const key of keys) {
      const ref = db.peek(key, 0, key.length);
      if (ref === NONE) continue;
      const expireAtMs = keyspace.entries.expireAtMs(ref);
      const ttlMs = expireAtMs === NEVER ? 0 : Math.max(1, expireAtMs - clock.now());
      const options = replaces ? ['REPLACE'] : [];
      requests.push(encodeRequest([name, key, ttlMs, dumpValue(keyspace, ref), ...options]));
      sent.push(key);
    }
    return { keys: sent, requests };
  }

  /** Ends the command, in a turn of its client, and goes on with the script or transaction around it. */
  private end(client: Client, finish: (call: ClientCall) => void): void {
    const { executor, pause, scripts, turns } = this.parts;
    turns.runFor(client, () => {
      // Paused clients resume after this turn.
      pause.end('migrate');
      executor.suspended.resume(client, (call) => {
        finish(call);
        if (!call.isFromScript) return true;
        executor.suspended.endInner();
        return scripts.resumeCaller();
      });
    });
  }

  /** Deletes keys that the other server has. @param destinations - Where that is propagated to: `Destination` bits. */
  private deleteKeys(db: Database, keys: readonly Uint8Array[], destinations: number): void {
    const { effects } = this.context;
    if (keys.length === 0) return;
    for (const key of keys) {
      db.deleteEvenExpired(key, 0, key.length);
      effects.changed(db, key, 1);
      effects.notify(db, EventClass.generic, 'del', key);
    }
    effects.propagateBefore(db, ['DEL', ...keys], destinations);
  }
}

const UNREACHABLE: Outcome = { accepted: [], error: TARGET_UNREACHABLE };

/** AUTH, if it is asked for, and SELECT, unless the database is selected already. */
function preambleFor(link: MigrateLink, { credentials, database }: MigrateOptions): Uint8Array[] {
  const preamble: Uint8Array[] = [];
  if (credentials.length > 0) preamble.push(encodeRequest(['AUTH', ...credentials]));
  if (link.database !== Number(database)) preamble.push(encodeRequest(['SELECT', database]));
  return preamble;
}

/** When AUTH or SELECT failed, no key counts as accepted, whatever became of it. */
function outcomeOf(
  keys: readonly Uint8Array[],
  preambleReplies: readonly string[],
  replies: readonly string[],
): Outcome {
  const isError = (line: string) => line.startsWith('-');
  const failed = preambleReplies.find(isError);
  const error = replies.length === 0 ? undefined : (failed ?? replies.find(isError));
  const accepted = keys.filter((_, i) => {
    const reply = replies[i];
    return failed === undefined && reply !== undefined && !isError(reply);
  });
  return { accepted, error: error === undefined ? null : refusedByTarget(error.slice(1)) };
}
