/** Distances on a sphere of the earth's size, and their units. */

import { toFixed } from '../../protocol/bytes/doubles.js';
import type { Position } from '../../protocol/geohash.js';
import { UNSUPPORTED_UNIT } from '../../protocol/refusals/geo.js';
import { oneOf, word } from '../../protocol/spec.js';
import type { Change } from '../../protocol/versions.js';
import type { Call } from '../command/call.js';
import { PRECISE, type Trigonometry } from './trigonometry.js';

const EARTH_RADIUS_M = 6372797.560856;
const RADIANS = Math.PI / 180;

export const toRadians = (degrees: number): number => degrees * RADIANS;
export const toDegrees = (radians: number): number => radians / RADIANS;

/** The angle at the earth's centre that a distance on the ground spans, in radians. */
export const angleOf = (metres: number): number => metres / EARTH_RADIUS_M;

/** Metres between two latitudes, in degrees. */
export function latitudeDistance(one: number, other: number): number {
  return EARTH_RADIUS_M * Math.abs(toRadians(other - one));
}

/**
 * The arcsine is steep near 1, where the last digit of its argument makes a difference of up to 20 cm on the ground.
 * Above this value, distances are computed precisely.
 */
const STEEP = 0.999;

/** Metres between two positions in degrees, by the haversine formula. */
export function distance(
  longitude: number,
  latitude: number,
  otherLongitude: number,
  otherLatitude: number,
  trigonometry: Trigonometry = Math,
): number {
  const { sin, cos, asin } = trigonometry;
  const eastward = sin((toRadians(otherLongitude) - toRadians(longitude)) / 2);
  if (eastward === 0) return latitudeDistance(latitude, otherLatitude);
  const one = toRadians(latitude);
  const other = toRadians(otherLatitude);
  const northward = sin((other - one) / 2);
  const square = northward * northward + cos(one) * cos(other) * eastward * eastward;
  if (square > STEEP && trigonometry !== PRECISE) {
    return distance(longitude, latitude, otherLongitude, otherLatitude, PRECISE);
  }
  return 2 * EARTH_RADIUS_M * asin(Math.sqrt(square));
}

/** As `distance`, exact to the last digit, but ten times as slow. */
export function preciseDistance(one: Position, other: Position): number {
  return distance(one.longitude, one.latitude, other.longitude, other.latitude, PRECISE);
}

/** As `preciseDistance`, with the last digits that Valkey before 9.1.4 has along a meridian. */
export function olderDistance(one: Position, other: Position): number {
  if (one.longitude !== other.longitude) return preciseDistance(one, other);
  return EARTH_RADIUS_M * Math.abs(toRadians(other.latitude) - toRadians(one.latitude));
}

/** More than the largest relative error of `distance`. */
const ERROR_MARGIN = 1e-12;

/** Whether only `preciseDistance` can tell on which side of a limit a distance is. */
export const isDoubtful = (metres: number, limitM: number): boolean =>
  Math.abs(metres - limitM) <= limitM * ERROR_MARGIN;

/** The unit in command specs. */
export const UNIT_ARGUMENT = oneOf('unit', [word('M'), word('KM'), word('FT'), word('MI')]);

export const UPPERCASE_UNITS: Change = {
  since: '7.0.0',
  form: {
    title: 'with an uppercase unit',
    matches: [/^(?=.?[A-Z])([kK]?[mM]|[fF][tT]|[mM][iI])$/, 'unit'],
    error: UNSUPPORTED_UNIT,
  },
};

const UNITS: readonly (readonly [string, number])[] = [
  ['m', 1],
  ['km', 1000],
  ['ft', 0.3048],
  ['mi', 1609.34],
];

/** Reads argument `i`, a unit. Returns its length in metres. @throws {Refusal} UNSUPPORTED_UNIT */
export function readUnit(call: Call, i: number): number {
  for (const [name, metres] of UNITS) if (call.is(i, name)) return metres;
  throw UNSUPPORTED_UNIT;
}

/** Rounding needs the precise distance when this near to the middle of two results, in units of the last decimal. */
const ROUNDING_MARGIN = 1e-3;

/**
 * Formats a distance for a reply, with four decimals.
 *
 * @param precise - Computes the precise distance in metres. Called only when rounding depends on it.
 */
export function formatDistance(metres: number, unitM: number, precise: () => number): string {
  const rough = (metres / unitM) * 10_000;
  const inDoubt = Math.abs(rough - Math.floor(rough) - 0.5) < ROUNDING_MARGIN;
  const tenThousandths = Math.round(inDoubt ? (precise() / unitM) * 10_000 : rough);
  return toFixed(tenThousandths / 10_000, 4);
}
