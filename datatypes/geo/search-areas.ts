/** Chooses the geohashes that a search examines: at most nine, which together cover the shape. */
import {
  type Bounds,
  boundsOf,
  type Geohash,
  geohashAt,
  neighbour,
  STEPS_MAX,
} from '../../protocol/geohash.js';
import type { Shape } from './shape.js';

/** Half the earth's circumference as web maps draw it, in metres. */
const HALF_EQUATOR_M = 20037726.37;
/** Latitudes, in degrees, from which on geohashes are much narrower than at the equator. */
const NORTHERN = 66;
const FAR_NORTHERN = 80;

/** The number of halvings at which a geohash and its neighbours cover a circle of this radius. */
function stepFor(radiusM: number, latitude: number): number {
  let step = -1;
  for (let metres = Math.max(radiusM, Number.MIN_VALUE); metres < HALF_EQUATOR_M; metres *= 2) {
    step++;
    if (step > 2 * STEPS_MAX) break;
  }
  if (Math.abs(latitude) > NORTHERN) step--;
  if (Math.abs(latitude) > FAR_NORTHERN) step--;
  return Math.max(1, Math.min(STEPS_MAX, step));
}

/** Whether the shape extends beyond the neighbours of the geohash at its centre. */
function reachesBeyond(middle: Geohash, shape: Bounds): boolean {
  return (
    boundsOf(neighbour(middle, 0, 1)).north < shape.north ||
    boundsOf(neighbour(middle, 0, -1)).south > shape.south ||
    boundsOf(neighbour(middle, 1, 0)).east < shape.east ||
    boundsOf(neighbour(middle, -1, 0)).west > shape.west
  );
}

/** The middle and its neighbours, as columns and rows from the middle, in the order of Valkey. */
const DIRECTIONS: readonly (readonly [number, number])[] = [
  [0, 0],
  [0, 1],
  [0, -1],
  [1, 0],
  [-1, 0],
  [1, 1],
  [-1, 1],
  [1, -1],
  [-1, -1],
];

/** The geohashes that may contain members inside a shape, each once, in the order in which they are searched. */
export function geohashesCovering(shape: Shape): Geohash[] {
  const { centre, bounds } = shape;
  let step = stepFor(shape.reachM, centre.latitude);
  let middle = geohashAt(centre.longitude, centre.latitude, step);
  if (step > 1 && reachesBeyond(middle, bounds)) {
    step--;
    middle = geohashAt(centre.longitude, centre.latitude, step);
  }
  const own = boundsOf(middle);
  const geohashes: Geohash[] = [];
  for (const [columns, rows] of DIRECTIONS) {
    // With only two columns and rows, every geohash is a neighbour on both sides, so none can be skipped.
    const isOutside =
      step >= 2 &&
      ((rows < 0 && own.south < bounds.south) ||
        (rows > 0 && own.north > bounds.north) ||
        (columns < 0 && own.west < bounds.west) ||
        (columns > 0 && own.east > bounds.east));
    if (!isOutside) geohashes.push(neighbour(middle, columns, rows));
  }
  // With two columns, the neighbours on both sides are the same.
  return geohashes.filter((geohash, i) => i === 0 || !isSame(geohash, geohashes[i - 1]));
}

function isSame(one: Geohash, other: Geohash | undefined): boolean {
  return one.column === other?.column && one.row === other.row;
}
