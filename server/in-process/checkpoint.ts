/** The state of a server at one moment, to which a reset can return. */
import { latin1 } from '../../protocol/bytes/bytes.js';
import type { Role } from '../acl/role.js';
import type { User } from '../acl/user.js';
import type { Settings } from '../config/config.js';
import type { Server } from '../server.js';
import type { InternalClient } from './internal-client.js';
import { Snapshot } from './snapshot.js';

/** @internal */
export interface Configuration {
  readonly settings: Settings;
  readonly users: readonly User[];
  readonly roles: readonly Role[];
}

/** @internal */
export function configurationOf({ acl, context }: Server): Configuration {
  const users = acl.users.all.map((user) => user.copy());
  return { settings: context.config.settings(), users, roles: acl.users.allRoles };
}

/** @internal */
export class Checkpoint {
  readonly configuration: Configuration;
  /** In ms since 1970. */
  readonly dateMs: number;
  private readonly data: Snapshot;
  private readonly scripts: readonly string[];

  constructor(server: Server, client: InternalClient) {
    const { clock, keyspace } = server.context;
    this.configuration = configurationOf(server);
    this.data = client.unchecked(() => Snapshot.take(client, keyspace.databases.length));
    this.dateMs = clock.now();
    this.scripts = server.scripts.cache.all.map(({ body }) => body);
  }

  /** Adds the data and scripts to a server, without keyspace notifications. Keys get the TTL that they had. */
  addTo({ context }: Server, client: InternalClient): void {
    const { clock, config } = context;
    const events = config.text('notify-keyspace-events');
    config.set([['notify-keyspace-events', '']]);
    clock.refresh();
    try {
      client.unchecked(() => {
        if (!context.isReplica) this.data.addTo(client, clock.now() - this.dateMs);
        for (const body of this.scripts) client.run('SCRIPT', 'LOAD', latin1(body));
      });
    } finally {
      config.set([['notify-keyspace-events', events]]);
    }
  }
}
