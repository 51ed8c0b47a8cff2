/** Computes distances on the earth's surface, and tests whether a position is in a search area. */
import type { Position } from './geo-hash.js';
import { asin, cos, sin } from './trigonometry.js';

/** The radius that Redis uses, in metres. */
const earthRadius = 6372797.560856;
const perDegree = Math.PI / 180;

export const radians = (degrees: number) => degrees * perDegree;
export const degrees = (angle: number) => angle / perDegree;
/** Converts a distance along a great circle to an angle in degrees. */
export const angleOf = (metres: number) => degrees(metres / earthRadius);

function latitudeDistance(one: number, other: number): number {
  return earthRadius * Math.abs(radians(other) - radians(one));
}

/** Returns the length of the great circle between two positions in metres (haversine formula). */
export function distanceBetween(one: Position, other: Position): number {
  const byLongitude = sin((radians(other.longitude) - radians(one.longitude)) / 2);
  if (byLongitude === 0) return latitudeDistance(one.latitude, other.latitude);
  const [first, second] = [radians(one.latitude), radians(other.latitude)];
  const byLatitude = sin((second - first) / 2);
  const square = byLatitude * byLatitude + cos(first) * cos(second) * byLongitude * byLongitude;
  return 2 * earthRadius * asin(Math.sqrt(square));
}

export interface Bounds {
  readonly west: number;
  readonly east: number;
  readonly south: number;
  readonly north: number;
}

export interface Area {
  readonly center: Position;
  /** Half of the width and the height in metres. For a circle, both are the radius. */
  readonly halfWidth: number;
  readonly halfHeight: number;
  readonly isCircle: boolean;
  /**
   * If set, the polygon is the search area. The fields above then describe a circle around it,
   * which is only used to choose the geohash cells to scan and to measure distances from.
   */
  readonly polygon?: { readonly vertices: readonly Position[]; readonly bounds: Bounds };
}

/** Tests by ray casting: a point is inside if a ray going east crosses an odd number of edges. */
function isInside(vertices: readonly Position[], { longitude, latitude }: Position): boolean {
  let isOdd = false;
  let before = vertices.at(-1)!;
  for (const vertex of vertices) {
    if (vertex.latitude > latitude !== before.latitude > latitude) {
      const across = (before.longitude - vertex.longitude) * (latitude - vertex.latitude);
      const crossing = across / (before.latitude - vertex.latitude) + vertex.longitude;
      if (longitude < crossing) isOdd = !isOdd;
    }
    before = vertex;
  }
  return isOdd;
}

/** Returns the distance of a position from the centre of an area, or null if it is outside. */
export function distanceWithin(area: Area, position: Position): number | null {
  const { center, halfWidth, halfHeight, isCircle, polygon } = area;
  if (polygon !== undefined) {
    return isInside(polygon.vertices, position) ? distanceBetween(center, position) : null;
  }
  // This cheap test excludes many positions. For a circle, it leaves a margin for rounding.
  const heightMax = isCircle ? halfHeight * (1 + 1e-12) : halfHeight;
  if (latitudeDistance(position.latitude, center.latitude) > heightMax) return null;
  if (isCircle) {
    const distance = distanceBetween(center, position);
    return distance > halfWidth ? null : distance;
  }
  const beside = { longitude: center.longitude, latitude: position.latitude };
  return distanceBetween(position, beside) > halfWidth ? null : distanceBetween(center, position);
}
