/** The ACL check of a request. Denials are recorded in ACL LOG. Valkey: ACLCheckAllPerm. */
import {
  explainDenial,
  NO_CHANNEL_PERMISSION,
  NO_DATABASE_PERMISSION,
  NO_KEY_PERMISSION,
  noCommandPermission,
  noLongerPermitted,
} from '../../protocol/refusals/acl.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import type { Request } from '../../protocol/request.js';
import type { DenialContext } from '../acl/denial-log.js';
import type { Denial, Permissions } from '../acl/permissions.js';
import type { User } from '../acl/user.js';
import type { Denials } from '../clients/denials.js';
import type { Client } from '../clients/state/client.js';
import type { CommandEntry } from '../command-table/table.js';

export class Access {
  private readonly permissions: Permissions;
  private readonly denials: Pick<Denials, 'note'>;

  constructor(permissions: Permissions, denials: Pick<Denials, 'note'>) {
    this.permissions = permissions;
    this.denials = denials;
  }

  /** Whether the client's user has any ACL restriction. */
  isLimited({ login: { user } }: Client): boolean {
    return user !== null && !user.isUnlimited;
  }

  /**
   * A quick check for the fast path. True if the request is certainly permitted; otherwise `refuse` decides. The arity
   * must have been checked.
   */
  allowsAtOnce({ login: { user } }: Client, entry: CommandEntry, request: Request): boolean {
    return user === null || user.isUnlimited || this.permissions.allowsAtOnce(user, entry, request);
  }

  /** Why the client must not run a request; null when it may. */
  refuse(
    client: Client,
    entry: CommandEntry,
    request: Request,
    context?: DenialContext,
  ): Refusal | null {
    const denial = this.deny(client, entry, request, context);
    if (denial === null) return null;
    if (denial.reason === 'command') return noCommandPermission(client.login.name, entry.fullName);
    return REFUSALS[denial.reason];
  }

  /** As `refuse`, for a request of a transaction at EXEC: the ACL rules may have changed since it was queued. */
  refuseQueued(client: Client, entry: CommandEntry, request: Request): Refusal | null {
    const denial = this.deny(client, entry, request, 'multi');
    return denial === null ? null : noLongerPermitted(LOST_RIGHTS[denial.reason]);
  }

  /** Whether the client may run a request. A denial is not recorded in ACL LOG. */
  allows({ db, login: { user } }: Client, entry: CommandEntry, request: Request): boolean {
    if (user === null || user.isUnlimited) return true;
    return this.permissions.findDenial(user, entry, request, db.id) === null;
  }

  /** Why another user must not run a request in the client's database; null when it may. For ACL DRYRUN. */
  explain(user: User, entry: CommandEntry, request: Request, client: Client): string | null {
    const denial = this.permissions.findDenial(user, entry, request, databaseOf(client));
    if (denial === null) return null;
    const { argument, reason } = denial;
    const isOwnDatabase = reason === 'database' && argument === 0;
    const object = isOwnDatabase
      ? Buffer.from(`${databaseOf(client)}`)
      : objectOf(denial, entry, request);
    return explainDenial(user.name, reason, object.toString('latin1'));
  }

  /** Whether the client may run this request and read every key. */
  mayReadAll({ db, login: { user } }: Client, entry: CommandEntry, request: Request): boolean {
    if (user === null || user.isUnlimited) return true;
    return this.permissions.allowsReadingAll(user, entry, request, db.id);
  }

  private deny(
    client: Client,
    entry: CommandEntry,
    request: Request,
    context: DenialContext | undefined,
  ): Denial | null {
    const { user } = client.login;
    if (user === null || user.isUnlimited) return null;
    // The conditions of EXEC are tested before any queued SELECT runs.
    const database = entry.isExec ? client.db.id : databaseOf(client);
    const denial = this.permissions.findDenial(user, entry, request, database);
    if (denial === null) return null;
    const object = objectOf(denial, entry, request);
    // The log shows the client's line with this command, but not when EXEC or a script runs it.
    if (context === undefined) client.stats.lastCommand = entry.command;
    this.denials.note(client, { reason: denial.reason, object, context });
    return denial;
  }
}

/** The object of a denial: the command itself, or one of its arguments. */
function objectOf({ argument }: Denial, entry: CommandEntry, request: Request): Buffer {
  return argument === 0 ? Buffer.from(entry.fullName) : Buffer.from(request.argument(argument));
}

/** The database that the next request works on: a queued SELECT has not run yet. */
function databaseOf({ db, transaction }: Client): number {
  return transaction?.isOpen && transaction.selected >= 0 ? transaction.selected : db.id;
}

const REFUSALS = {
  database: NO_DATABASE_PERMISSION,
  key: NO_KEY_PERMISSION,
  channel: NO_CHANNEL_PERMISSION,
} as const;

const LOST_RIGHTS = {
  command: 'no permission to execute the command or subcommand',
  key: 'no permission to touch the specified keys',
  channel: 'no permission to access one of the channels used as arguments',
  database: 'no permission',
} as const;
