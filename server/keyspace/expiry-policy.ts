/**
 * Decides whether expired keys are deleted, hidden or still visible. Usually they are deleted.
 *
 * Expired keys are only hidden on a replica, where the primary deletes them, and while clients are paused or
 * `import-mode` is on. They are still visible to clients that import data, and to requests of the append-only file: the
 * keys had not expired when these requests ran first. No key is evicted while clients are paused, data is loaded or a
 * slow script is unfinished.
 */
import { OnExpiry } from '../../datatypes/keyspace/expired-keys.js';
import type { Client } from '../clients/state/client.js';
import type { ServerContext } from '../context/context.js';
import type { Maxmemory } from './maxmemory.js';

/** A reason for not deleting expired keys in the background. */
export type ExpiryHold = 'loading' | 'pause' | 'restart' | 'script';

export class ExpiryPolicy {
  /** Whether the policy differs from client to client: `choose` must then be called before each command. */
  varies = false;

  private readonly context: ServerContext;
  private readonly maxmemory: Pick<Maxmemory, 'suspended'>;
  private readonly holds = new Set<ExpiryHold>();
  /** For all clients but those that import. */
  private usual: OnExpiry = OnExpiry.remove;
  /** Whether requests of the primary, or of the source of a slot migration, are running. */
  private isObeying = false;

  constructor(context: ServerContext, maxmemory: Pick<Maxmemory, 'suspended'>) {
    this.context = context;
    this.maxmemory = maxmemory;
    context.config.onChange('import-mode', () => this.update());
    this.update();
  }

  /** Sets the policy for what `client` is about to do. */
  choose(client: Client): void {
    const seesAll = this.isObeying || client.options.isImportSource;
    this.context.keyspace.onExpiry = seesAll ? OnExpiry.ignore : this.usual;
  }

  /** The primary's requests begin to run, or end: for them no key has expired that the primary has not deleted. */
  obey(isObeying: boolean): void {
    this.isObeying = isObeying;
    this.context.keyspace.onExpiry = isObeying ? OnExpiry.ignore : this.usual;
  }

  /** This server has become a primary, or a replica. */
  roleChanged(): void {
    this.update();
  }

  /** A reason to keep keys begins, or ends. */
  hold(reason: ExpiryHold, isHeld: boolean): void {
    if (isHeld) this.holds.add(reason);
    else this.holds.delete(reason);
    this.update();
  }

  private update(): undefined {
    const { config, keyspace } = this.context;
    const { holds } = this;
    this.varies = config.values.importMode;
    const isPaused = holds.has('pause') || holds.has('loading');
    const { isReplica } = this.context;
    const hides = this.varies || isPaused || isReplica ? OnExpiry.hide : OnExpiry.remove;
    this.usual = holds.has('loading') ? OnExpiry.ignore : hides;
    this.obey(this.isObeying);
    keyspace.activeExpiry.suspended = this.varies || isReplica || holds.size > 0;
    this.maxmemory.suspended = holds.size > 0;
  }
}
