/** Records ACL denials: in ACL LOG, and in the counters of INFO. */

import { GrowingBytes } from '../../protocol/bytes/growing-bytes.js';
import type { DenialContext, DenialLog } from '../acl/denial-log.js';
import type { ServerContext } from '../context/context.js';
import type { DenialReason } from '../metrics/stats.js';
import type { Clients } from './clients.js';
import { writeClient } from './description.js';
import type { Client } from './state/client.js';

export interface ClientDenial {
  readonly reason: DenialReason;
  /** The command, key, channel or database that was denied. It is copied. */
  readonly object: Uint8Array;
  /** Default: the client's user. */
  readonly username?: string;
  /** Default: `multi` while requests of a transaction are queued, else `toplevel`. */
  readonly context?: DenialContext | undefined;
}

const USUAL_LINE_BYTES = 512;

export class Denials {
  private readonly context: ServerContext;
  private readonly clients: Pick<Clients, 'usageOf'>;
  private readonly log: DenialLog;

  constructor(context: ServerContext, clients: Pick<Clients, 'usageOf'>, log: DenialLog) {
    this.context = context;
    this.clients = clients;
    this.log = log;
  }

  note(client: Client, { reason, object, username, context }: ClientDenial): void {
    this.context.stats.countDenial(reason);
    const line = new GrowingBytes(USUAL_LINE_BYTES);
    writeClient(line, client.origin, this.clients.usageOf(client.origin));
    this.log.add({
      reason,
      context: context ?? (client.transaction?.isOpen ? 'multi' : 'toplevel'),
      object,
      username: username ?? client.login.name,
      clientInfo: line.bytes.subarray(0, line.used),
    });
  }
}
