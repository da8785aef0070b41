/** The shapes of a search: circles, boxes and polygons. */

import { type Bounds, LATITUDE_MAX, type Position } from '../../protocol/geohash.js';
import {
  angleOf,
  distance,
  isDoubtful,
  latitudeDistance,
  preciseDistance,
  toDegrees,
  toRadians,
} from './distance.js';
import { PRECISE } from './trigonometry.js';

export interface Shape {
  /** Distances are measured from here. */
  readonly centre: Position;
  /** About how far the shape extends from its centre, in metres. */
  readonly reachM: number;
  readonly bounds: Bounds;
  /** Whether it is a polygon whose mean lies beyond all geohashes. Valkey before 9.1.5 then searches a random area. */
  readonly isPolar?: boolean;
  /** Whether all positions of an area are certainly outside. */
  excludes(area: Bounds): boolean;
  /** The distance of a position from the centre, in metres; NaN when it is outside. */
  distanceInside(longitude: number, latitude: number): number;
}

/**
 * The bounds of a shape of this size. Its width is converted to degrees at its edge nearer to a pole, where it spans
 * the most. If that edge is beyond the pole, the result is negative, as in Valkey, and the search takes larger
 * geohashes.
 */
function boundsAround({ longitude, latitude }: Position, halfWidthM: number, halfHeightM: number) {
  const north = latitude + toDegrees(angleOf(halfHeightM));
  const south = latitude - toDegrees(angleOf(halfHeightM));
  const edge = latitude < 0 ? south : north;
  const across = toDegrees(angleOf(halfWidthM) / Math.cos(toRadians(edge)));
  return { west: longitude - across, south, east: longitude + across, north };
}

/** An angle in radians, enlarged by more than its rounding error. */
const withSlack = (angle: number) => angle * (1 + 1e-9) + 1e-14;

/** The latitudes and longitudes that a shape spans: a quick test that excludes most positions without trigonometry. */
class BoundingBox {
  private readonly centre: Position;
  private readonly longitude: number;
  private readonly latitude: number;
  private readonly northward: number;
  private readonly eastward: number;

  /** @param widthOf - The greatest difference of longitudes in radians, given the least cosine of a latitude. */
  constructor(centre: Position, heightM: number, widthOf: (leastCosine: number) => number) {
    this.centre = centre;
    this.longitude = toRadians(centre.longitude);
    this.latitude = toRadians(centre.latitude);
    this.northward = withSlack(angleOf(heightM));
    const furthest = Math.abs(this.latitude) + this.northward;
    this.eastward = furthest < Math.PI / 2 ? withSlack(widthOf(Math.cos(furthest))) : Infinity;
  }

  /** Whether a position is certainly outside the shape. */
  excludes(longitude: number, latitude: number): boolean {
    if (Math.abs(toRadians(latitude) - this.latitude) > this.northward) return true;
    const across = Math.abs(toRadians(longitude) - this.longitude);
    return Math.min(across, 2 * Math.PI - across) > this.eastward;
  }

  /** Like `excludes`, for the position of an area that is nearest to the centre. */
  excludesArea({ east, north, south, west }: Bounds): boolean {
    const { longitude, latitude } = this.centre;
    const nearest = Math.max(south, Math.min(north, latitude));
    if (west <= longitude && longitude <= east) return this.excludes(longitude, nearest);
    return this.excludes(west, nearest) && this.excludes(east, nearest);
  }
}

/** The sine of half the angle at the earth's centre that a distance spans, which is at most half a turn. */
const halfSine = (metres: number) => Math.sin(Math.min(angleOf(metres), Math.PI) / 2);

/** The angle whose half has this sine; Infinity when no angle does. */
const twiceArcSine = (sine: number) => (sine < 1 ? 2 * Math.asin(sine) : Infinity);

export function circle(centre: Position, radiusM: number): Shape {
  const { longitude, latitude } = centre;
  const sine = halfSine(radiusM);
  const boundingBox = new BoundingBox(centre, radiusM, (leastCosine) =>
    twiceArcSine(sine / Math.sqrt(leastCosine * Math.cos(toRadians(latitude)))),
  );
  return {
    centre,
    reachM: radiusM,
    bounds: boundsAround(centre, radiusM, radiusM),
    excludes: (area) => boundingBox.excludesArea(area),
    distanceInside: (otherLongitude, otherLatitude) => {
      if (boundingBox.excludes(otherLongitude, otherLatitude)) return NaN;
      const metres = distance(longitude, latitude, otherLongitude, otherLatitude);
      if (isDoubtful(metres, radiusM)) {
        const other = { longitude: otherLongitude, latitude: otherLatitude };
        return preciseDistance(centre, other) > radiusM ? NaN : metres;
      }
      return metres > radiusM ? NaN : metres;
    },
  };
}

/** A box whose width is measured along each position's own latitude. */
export function box(centre: Position, widthM: number, heightM: number): Shape {
  const { longitude, latitude } = centre;
  const [halfWidth, halfHeight] = [widthM / 2, heightM / 2];
  const sine = halfSine(halfWidth);
  const boundingBox = new BoundingBox(centre, halfHeight, (leastCosine) =>
    twiceArcSine(sine / leastCosine),
  );
  return {
    centre,
    reachM: Math.sqrt(halfWidth * halfWidth + halfHeight * halfHeight),
    bounds: boundsAround(centre, halfWidth, halfHeight),
    excludes: (area) => boundingBox.excludesArea(area),
    distanceInside: (otherLongitude, otherLatitude) => {
      if (boundingBox.excludes(otherLongitude, otherLatitude)) return NaN;
      if (latitudeDistance(otherLatitude, latitude) > halfHeight) return NaN;
      let across = distance(otherLongitude, otherLatitude, longitude, otherLatitude);
      if (isDoubtful(across, halfWidth)) {
        const other = { longitude: otherLongitude, latitude: otherLatitude };
        across = preciseDistance(other, { longitude, latitude: otherLatitude });
      }
      if (across > halfWidth) return NaN;
      return distance(longitude, latitude, otherLongitude, otherLatitude);
    },
  };
}

/** A polygon in the plane of longitudes and latitudes. Its centre is the mean of its corners on the sphere, or else of its bounds. */
export function polygon(corners: readonly Position[]): Shape {
  const bounds = boundsOfCorners(corners);
  const mean = middleOf(corners);
  const isPolar = Math.abs(mean.latitude) > LATITUDE_MAX;
  const { east, north, south, west } = bounds;
  const centre = isPolar ? { longitude: (west + east) / 2, latitude: (south + north) / 2 } : mean;
  return {
    centre,
    isPolar,
    reachM: reachOf(centre, bounds),
    bounds,
    excludes: (area) =>
      area.east < west || area.west > east || area.north < south || area.south > north,
    distanceInside: (longitude, latitude) =>
      isInside(corners, longitude, latitude)
        ? distance(centre.longitude, centre.latitude, longitude, latitude)
        : NaN,
  };
}

/** The mean of the corners as points in space, projected to the sphere. */
function middleOf(corners: readonly Position[]): Position {
  let [x, y, z] = [0, 0, 0];
  for (const corner of corners) {
    const longitude = toRadians(corner.longitude);
    const latitude = toRadians(corner.latitude);
    x += PRECISE.cos(latitude) * PRECISE.cos(longitude);
    y += PRECISE.cos(latitude) * PRECISE.sin(longitude);
    z += PRECISE.sin(latitude);
  }
  const count = corners.length;
  [x, y, z] = [x / count, y / count, z / count];
  return {
    longitude: toDegrees(PRECISE.atan2(y, x)),
    latitude: toDegrees(PRECISE.atan2(z, Math.sqrt(x * x + y * y))),
  };
}

function boundsOfCorners(corners: readonly Position[]): Bounds {
  const bounds = { west: Infinity, south: Infinity, east: -Infinity, north: -Infinity };
  for (const { longitude, latitude } of corners) {
    bounds.west = Math.min(bounds.west, longitude);
    bounds.south = Math.min(bounds.south, latitude);
    bounds.east = Math.max(bounds.east, longitude);
    bounds.north = Math.max(bounds.north, latitude);
  }
  return bounds;
}

function reachOf({ longitude, latitude }: Position, { west, south, east, north }: Bounds): number {
  return Math.max(
    distance(longitude, latitude, west, south),
    distance(longitude, latitude, west, north),
    distance(longitude, latitude, east, south),
    distance(longitude, latitude, east, north),
  );
}

/** Whether a ray to the east crosses the polygon's edges an odd number of times. */
function isInside(corners: readonly Position[], longitude: number, latitude: number): boolean {
  let inside = false;
  let previous = corners[corners.length - 1];
  for (const corner of corners) {
    if (previous === undefined) break;
    if (corner.latitude > latitude !== previous.latitude > latitude) {
      const share = (latitude - corner.latitude) / (previous.latitude - corner.latitude);
      const crossing = (previous.longitude - corner.longitude) * share + corner.longitude;
      if (longitude < crossing) inside = !inside;
    }
    previous = corner;
  }
  return inside;
}
