/** One client's state of CLIENT TRACKING (client-side caching). */

import type { Client } from './client.js';
import type { Named, SortedNames } from './sorted-names.js';

/** The options of CLIENT TRACKING ON. */
export interface TrackingOptions {
  readonly broadcasts: boolean;
  readonly optIn: boolean;
  readonly optOut: boolean;
  readonly noLoop: boolean;
  /** The ID of the client that gets the invalidation messages; 0: the client itself. */
  readonly redirection: number;
}

export interface TrackingState extends TrackingOptions {
  /** The prefixes of the BCAST mode; none is the beginning of another. They stay when tracking is turned on again. */
  readonly prefixes: SortedNames<Prefix>;
  /** Whether the REDIRECT target was gone when the last invalidation was sent. */
  isBroken: boolean;
  /** Whether CLIENT CACHING was called for the next command. */
  cachingChosen: boolean;
}

/** A prefix, and the clients that get invalidation messages for all keys that begin with it. */
export interface Prefix extends Named {
  readonly clients: Set<Client>;
  /** Changed keys, one character a byte, each with the client that changed it last; null for the server itself. */
  changed: Map<string, Client | null>;
}

/** Memory that a client takes for each of its prefixes, in bytes; about. */
export const TRACKED_PREFIX_BYTES = 24;
