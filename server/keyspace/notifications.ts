/**
 * Keyspace notifications: each event is published to one or two channels, one named after the key and one after the
 * event, as `notify-keyspace-events` says.
 */
import type { EventClass } from '../../datatypes/command/call.js';
import type { Database } from '../../datatypes/keyspace/database.js';
import { copyBytes, ownText } from '../../protocol/bytes/byte-views.js';
import { EventChannel } from '../config/parameters/keyspace-events.js';
import type { ServerContext } from '../context/context.js';
import type { Pubsub } from '../pubsub/pubsub.js';

export class Notifications {
  private readonly context: ServerContext;
  private readonly pubsub: Pubsub;
  /** The names of events that were sent, in bytes. */
  private readonly names = new Map<string, Uint8Array>();
  /** The starts of the channel names, by database. */
  private readonly prefixes: { readonly keyspace: Uint8Array; readonly keyevent: Uint8Array }[] =
    [];

  constructor(context: ServerContext, pubsub: Pubsub) {
    this.context = context;
    this.pubsub = pubsub;
    context.config.onChange('notify-keyspace-events', () => this.settingChanged());
    this.settingChanged();
  }

  private settingChanged(): undefined {
    const { config, effects } = this.context;
    const asked = config.values.notifyKeyspaceEvents !== 0;
    effects.onEvent = asked ? (...event) => this.send(...event) : null;
  }

  private send(database: Database, eventClass: EventClass, event: string, key: Uint8Array): void {
    const { pubsub } = this;
    const { config } = this.context;
    const asked = config.values.notifyKeyspaceEvents;
    if ((asked & eventClass) === 0 || !pubsub.hasListeners) return;
    const name = this.nameOf(event);
    const { keyspace, keyevent } = this.prefixesOf(database);
    if (asked & EventChannel.keyspace) pubsub.publish(channel(keyspace, key), name);
    if (asked & EventChannel.keyevent) pubsub.publish(channel(keyevent, name), key);
  }

  private prefixesOf({ id }: Database): Notifications['prefixes'][number] {
    this.prefixes[id] ??= {
      keyspace: ownText(`__keyspace@${id}__:`),
      keyevent: ownText(`__keyevent@${id}__:`),
    };
    return this.prefixes[id];
  }

  private nameOf(event: string): Uint8Array {
    return this.names.getOrInsertComputed(event, bytesOfName);
  }
}

function channel(prefix: Uint8Array, about: Uint8Array): Uint8Array {
  const bytes = Buffer.allocUnsafe(prefix.length + about.length);
  copyBytes(prefix, 0, prefix.length, bytes, 0);
  copyBytes(about, 0, about.length, bytes, prefix.length);
  return bytes;
}

const bytesOfName = (event: string) => ownText(event, 'latin1');
