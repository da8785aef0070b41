/** What the search modules of a cluster ask each other about an index, as JSON. */

import type { ClusterNode } from '../../../cluster/node.js';
import type { Refusal } from '../../../protocol/refusals/refusal.js';
import type { SlotRange } from '../../../protocol/slots.js';
import type { Emulated } from '../../built-in.js';
import type { PeerOutcome } from '../../peers.js';
import type { CorpusStatistics } from '../query/statistics.js';
import { failure } from '../syntax/arguments.js';
import type { CatalogEntry } from './catalog.js';
import type { WantedParts } from './shard-statistics.js';
import type { Share } from './shares.js';
import type { SplitKind } from './split-query.js';

/** The index comes whole: a node that has not heard of it learns of it, and one that has another refuses. */
export type IndexMessage = { readonly index: CatalogEntry } & (
  | {
      readonly type: 'query';
      readonly kind: SplitKind;
      /** The dialect of `words`. */
      readonly emulate: Emulated;
      readonly statistics?: CorpusStatistics;
      readonly wantedParts?: WantedParts | undefined;
      readonly alwaysRanks?: boolean | undefined;
      readonly addsScores: boolean;
      /** Whether the command is FT.PROFILE, which the caller's rights are checked for. */
      readonly isProfiled: boolean;
      /** The request's words after the name of the index. */
      readonly words: readonly string[];
      readonly share: Share;
      /** Set for the fetch of a cursor, which will ask for the later slots next. */
      readonly fetchedSlots?: SlotRange | undefined;
    }
  | { readonly type: 'info' }
  | {
      readonly type: 'delete';
      /** Only checks that the node could delete the documents. */
      readonly isTrial: boolean;
    }
);

/** The code of an error that counts as no answer. */
const ABSENT = 'UNAVAILABLE';

export function absent(reason: string): Refusal {
  return failure(`${ABSENT} ${reason}`);
}

/** The parts of an answer, or the reason why there is none. @throws {Refusal} What the other node has refused with. */
export function partsOf(outcome: PeerOutcome): readonly string[] | string {
  if ('parts' in outcome) return outcome.parts;
  if ('absence' in outcome) return outcome.absence;
  const { code, message } = outcome.refusal;
  if (code !== ABSENT) throw outcome.refusal;
  return message.slice(ABSENT.length + 1);
}

export const PARTIAL_HINT = '. SOMESHARDS allows a partial result';

export function noAnswer({ ip, ports }: ClusterNode, reason: string, hint = PARTIAL_HINT): Refusal {
  const address = `${ip.includes(':') ? `[${ip}]` : ip}:${ports.tcp || ports.tls}`;
  return failure(`ERR The shard at ${address} did not answer: ${reason}${hint}`);
}
