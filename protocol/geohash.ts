/**
 * Geohashes: rectangles of the earth, and the 52-bit scores that represent positions in a sorted set.
 *
 * The ranges of longitude and latitude are halved up to 26 times. The halves chosen make a column and a row number, and
 * their interleaved bits, the row's lowest first, make the score: a Morton number. So a geohash of fewer steps is one
 * range of scores, and positions near each other mostly have scores near each other. Latitudes end at 85.05° as in web
 * maps, which makes geohashes about square.
 *
 * As in Valkey, longitude 180 is one column after the last, and has a score above 2^52.
 * Sources: Morton, "A Computer Oriented Geodetic Data Base" (IBM, 1966); geohash.org.
 */

export const STEPS_MAX = 26;
const MIN_SHARE = 2 ** -STEPS_MAX;
/** Degrees. */
export const LONGITUDE_MAX = 180;
/** Degrees. */
export const LATITUDE_MAX = 85.05112878;

/** A rectangle, the result of `step` halvings. */
export interface Geohash {
  readonly column: number;
  readonly row: number;
  readonly step: number;
}

/** A position in degrees. */
export interface Position {
  readonly longitude: number;
  readonly latitude: number;
}

/** Degrees from `south` to `north` and `west` to `east`. */
export interface Bounds {
  readonly west: number;
  readonly south: number;
  readonly east: number;
  readonly north: number;
}

/** The index of the part that contains a value, when the range from -most to most is divided into equal `parts`. */
const partOf = (value: number, most: number, parts: number) =>
  Math.floor(((value + most) / (most + most)) * parts);

/** The lower bound of part `part`. @param share - 1 / parts, a power of two, so that the product is exact. */
const partStart = (part: number, most: number, share: number) =>
  -most + part * share * (most + most);

/** The geohash of a position, which must be within the limits. */
export function geohashAt(
  longitude: number,
  latitude: number,
  step = STEPS_MAX,
  latitudeMax = LATITUDE_MAX,
): Geohash {
  const parts = 1 << step;
  const column = partOf(longitude, LONGITUDE_MAX, parts);
  return { column, row: partOf(latitude, latitudeMax, parts), step };
}

/** The geohash a number of columns to the east and rows to the north. It wraps around the edges of the map. */
export function neighbour({ column, row, step }: Geohash, columns: number, rows: number): Geohash {
  const mask = (1 << step) - 1;
  return {
    column: columns === 0 ? column : (column + columns) & mask,
    row: rows === 0 ? row : (row + rows) & mask,
    step,
  };
}

export function boundsOf({ column, row, step }: Geohash): Bounds {
  const share = 1 / (1 << step);
  return {
    west: partStart(column, LONGITUDE_MAX, share),
    south: partStart(row, LATITUDE_MAX, share),
    east: partStart(column + 1, LONGITUDE_MAX, share),
    north: partStart(row + 1, LATITUDE_MAX, share),
  };
}

/** One of the four geohashes in another. They are numbered from 0, in the order of their scores. */
export function quarterOf({ column, row, step }: Geohash, i: number): Geohash {
  return { column: 2 * column + (i >> 1), row: 2 * row + (i & 1), step: step + 1 };
}

/** Spreads the lowest 16 bits: a zero precedes each. */
function spread(bits: number): number {
  let spaced = bits & 0xffff;
  spaced = (spaced | (spaced << 8)) & 0x00ff00ff;
  spaced = (spaced | (spaced << 4)) & 0x0f0f0f0f;
  spaced = (spaced | (spaced << 2)) & 0x33333333;
  return (spaced | (spaced << 1)) & 0x55555555;
}

/** The inverse of `spread`. */
function gather(spaced: number): number {
  let bits = spaced & 0x55555555;
  bits = (bits | (bits >>> 1)) & 0x33333333;
  bits = (bits | (bits >>> 2)) & 0x0f0f0f0f;
  bits = (bits | (bits >>> 4)) & 0x00ff00ff;
  return (bits | (bits >>> 8)) & 0xffff;
}

const interleave = (column: number, row: number) => ((spread(column) << 1) | spread(row)) >>> 0;

/** How many of the smallest geohashes lie along the side of one. */
const partsIn = (step: number) => 1 << (STEPS_MAX - step);

/** The lowest score in a geohash. */
export function firstScore({ column, row, step }: Geohash): number {
  const scale = partsIn(step);
  const [x, y] = [column * scale, row * scale];
  return interleave(x >>> 16, y >>> 16) * 2 ** 32 + interleave(x, y);
}

/** The number of scores in a geohash. */
export const scoreCount = ({ step }: Geohash): number => partsIn(step) * partsIn(step);

/** The geohash of a score, which may be any number, as ZADD accepts any. */
export function geohashOfScore(score: number): Geohash {
  let high = Math.floor(score / 2 ** 32);
  let low = score - high * 2 ** 32;
  if (!(score >= 0 && score < 2 ** 63)) {
    const bits = asUint64(score);
    high = Number(bits >> 32n);
    low = Number(bits & 0xffff_ffffn);
  }
  return {
    column: gather(high >>> 1) * 2 ** 16 + gather(low >>> 1),
    row: gather(high) * 2 ** 16 + gather(low),
    step: STEPS_MAX,
  };
}

/** Converts a double to uint64 as x86 processors do. For a double that does not fit, C leaves the result undefined. */
function asUint64(score: number): bigint {
  if (score < 0)
    return score < -(2 ** 63) ? 2n ** 63n : BigInt.asUintN(64, BigInt(Math.ceil(score)));
  return score < 2 ** 64 ? BigInt(score) : 0n;
}

/** The middle of part `part` after all halvings, clamped to the limits. */
function middleOf(part: number, most: number): number {
  const start = partStart(part, most, MIN_SHARE);
  const middle = (start + partStart(part + 1, most, MIN_SHARE)) / 2;
  return Math.max(-most, Math.min(most, middle));
}

/** The position of a score: the middle of its geohash. */
export function positionOfScore(score: number): Position {
  const { column, row } = geohashOfScore(score);
  return { longitude: middleOf(column, LONGITUDE_MAX), latitude: middleOf(row, LATITUDE_MAX) };
}

const ALPHABET = '0123456789bcdefghjkmnpqrstuvwxyz';
const TEXT_LENGTH = 11;

/** The geohash of a position as text: eleven characters, the last of which is always 0, as 52 bits fill only ten. */
export function geohashText({ longitude, latitude }: Position): string {
  // In standard geohashes, latitudes go from pole to pole.
  const score = firstScore(geohashAt(longitude, latitude, STEPS_MAX, 90));
  let text = '';
  let scale = 2 ** 52;
  for (let i = 1; i < TEXT_LENGTH; i++) {
    scale /= 32;
    text += ALPHABET.charAt(Math.floor(score / scale) % 32);
  }
  return `${text}0`;
}
