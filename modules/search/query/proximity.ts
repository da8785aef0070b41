/** Finds where the operands of a conjunction stand near each other: phrases, SLOP and INORDER. */
import type { Proximity } from './filter.js';

/** The first and last position of a match. A position is that of a word in its field, plus `FIELD_STRIDE` per field. */
export type PositionRange = readonly [start: number, end: number];

export const FIELD_STRIDE = 2 ** 32;
/** No two fields are this near. */
const MAX_SLOP = FIELD_STRIDE / 2;

interface Cursor {
  readonly spans: readonly PositionRange[];
  at: number;
}

const startOf = ({ at, spans }: Cursor) => spans[at]?.[0] ?? Infinity;
const endOf = ({ at, spans }: Cursor) => spans[at]?.[1] ?? Infinity;
const nextStartOf = ({ at, spans }: Cursor) => spans[at + 1]?.[0] ?? Number.MAX_VALUE;

/**
 * The spans that have one span of each operand, none overlapping another. As in valkey-search, the slop is measured
 * between the beginnings of the operands, so the further words of a phrase count towards it.
 *
 * @param operands - The spans of each, in order.
 * @param placeOf - Gives the number by which the distance of a position is measured.
 */
export function nearSpans(
  operands: readonly (readonly PositionRange[])[],
  proximity: Proximity,
  placeOf = (position: number) => position,
): PositionRange[] {
  const cursors = operands.map((spans) => ({ spans, at: 0 }));
  const maxDistance = Math.min(proximity.slop, MAX_SLOP) + cursors.length - 1;
  const found: PositionRange[] = [];
  for (;;) {
    // If two words are at one position, the one that comes again sooner moves on.
    if (!proximity.isInOrder) {
      cursors.sort((a, b) => startOf(a) - startOf(b) || nextStartOf(b) - nextStartOf(a));
    }
    const [first, last] = [cursors[0] as Cursor, cursors.at(-1) as Cursor];
    const early = cursors.find(
      (one, i) => i > 0 && startOf(one) <= endOf(cursors[i - 1] as Cursor),
    );
    if (early === undefined && placeOf(startOf(last)) - placeOf(startOf(first)) <= maxDistance) {
      found.push([startOf(first), endOf(last)]);
    }
    const moved = early ?? first;
    if (++moved.at === moved.spans.length) return found;
  }
}
