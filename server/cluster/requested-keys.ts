/** The keys of one request, or of a whole transaction, as the question where to serve them needs them. */

import type { RequestKeys } from '../../cluster/routing.js';
import { RequestArguments } from '../../datatypes/command/arguments.js';
import type { Database } from '../../datatypes/keyspace/database.js';
import { keySlot } from '../../datatypes/keyspace/slots.js';
import { NONE } from '../../datatypes/store/arena.js';
import { parseSafeInteger } from '../../protocol/bytes/numbers.js';
import type { QueuedRequest } from '../clients/state/transaction.js';
import { findKeys, mayHaveKeys } from '../command-table/keys.js';

/** For reading the arguments of a request. */
class Arguments extends RequestArguments {}

interface RequestedKey {
  readonly bytes: Uint8Array;
  readonly database: Database;
}

export class RequestedKeys implements RequestKeys {
  areInSeveralDatabases = false;
  private readonly keys: RequestedKey[] = [];
  private readonly args = new Arguments();
  private readonly databases: readonly Database[];

  /** @param database - The selected one. A SELECT among the requests counts for those after it. */
  constructor(
    requests: readonly QueuedRequest[],
    database: Database,
    databases: readonly Database[],
  ) {
    this.databases = databases;
    let selected = database;
    for (const one of requests) {
      this.args.request = one.request;
      if (one.entry.fullName === 'select') selected = this.databaseIn(1) ?? selected;
      else if (mayHaveKeys(one.entry.command)) this.add(one, selected);
    }
  }

  private add({ entry, request }: QueuedRequest, database: Database): void {
    const { args } = this;
    const { command, fullName } = entry;
    for (const { index } of findKeys(command, args) ?? []) {
      this.keys.push({ bytes: request.argument(index), database });
    }
    // Valkey takes MOVE as a request for two databases even if it names the same one twice.
    const named =
      command.databases === undefined || command.databases === 'all' ? [] : command.databases(args);
    if (fullName === 'move' || named.some((index) => this.databaseIn(index) !== database)) {
      this.areInSeveralDatabases = true;
    }
  }

  /** The database whose number is argument `i`; undefined if there is none. */
  private databaseIn(i: number): Database | undefined {
    const { args, databases } = this;
    return databases[parseSafeInteger(args.buffer, args.start(i), args.end(i))];
  }

  /** Undefined without any keys, and null if they are in several slots. */
  get slot(): number | null | undefined {
    const [first, ...others] = this.keys.map(({ bytes }) => keySlot(bytes));
    return others.every((slot) => slot === first) ? first : null;
  }

  get existing(): number {
    const exists = ({ bytes, database }: RequestedKey) =>
      database.peek(bytes, 0, bytes.length) !== NONE;
    return this.keys.filter(exists).length;
  }

  get missing(): number {
    return this.keys.length - this.existing;
  }

  get areSeveral(): boolean {
    const [first] = this.keys;
    return this.keys.some(({ bytes }) => Buffer.compare(bytes, first?.bytes ?? bytes) !== 0);
  }
}
