/** Why an entry is removed. The `lazyfree-lazy-` settings depend on it. */
import type { KeyspaceSettings } from './settings.js';

export const RemovalReason = {
  /** A command replaced its value, or removed the last element of a collection. */
  replaced: 0,
  /** DEL. */
  deleted: 1,
  /** UNLINK. */
  unlinked: 2,
  expired: 3,
  evicted: 4,
  /** A flush with SYNC: nothing is left for later. */
  flushed: 5,
} as const;
export type RemovalReason = (typeof RemovalReason)[keyof typeof RemovalReason];

/** Whether large values removed for this reason are freed in the background. */
export function isLazy(removal: RemovalReason, settings: KeyspaceSettings): boolean {
  switch (removal) {
    case RemovalReason.replaced:
      return settings.lazyfreeLazyServerDel;
    case RemovalReason.deleted:
      return settings.lazyfreeLazyUserDel;
    case RemovalReason.unlinked:
      return true;
    case RemovalReason.expired:
      return settings.lazyfreeLazyExpire;
    case RemovalReason.evicted:
      return settings.lazyfreeLazyEviction;
    case RemovalReason.flushed:
      return false;
  }
}
