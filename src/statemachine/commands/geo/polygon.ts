/**
 * Parses the area for GEOSEARCH BYPOLYGON. As in Valkey, edges are straight lines on a flat map.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import type { Args } from '../../../resp/args.js';
import { atan2 } from '../../lua/elementary.js';
import { integerAt } from '../../specs/spec-helpers.js';
import { type Area, type Bounds, degrees, distanceBetween, radians } from './distances.js';
import { positionAt } from './geo-arguments.js';
import type { Position } from './geo-hash.js';
import { cos, sin } from './trigonometry.js';

const { polygonVerticesMax } = agreedLimits;
export const tooManyVertices = `ERR a polygon has at most ${polygonVerticesMax} vertices`;

/** Parses a number of vertices and their positions, or returns an error text. */
export function verticesAt(args: Args, index: number): readonly Position[] | string {
  const count = integerAt(args, index);
  if (count === null) return 'ERR invalid number of vertices';
  if (count < 3 || index + 2 * count >= args.count) {
    return 'ERR GEOSEARCH BYPOLYGON must have at least 3 vertices';
  }
  if (count > polygonVerticesMax) return tooManyVertices;
  const vertices: Position[] = [];
  for (let nth = 0; nth < count; nth++) {
    const vertex = positionAt(args, index + 1 + 2 * nth);
    if (typeof vertex === 'string') return vertex;
    vertices.push(vertex);
  }
  return vertices;
}

/**
 * Returns the search area for a polygon. Its circle reaches from the polygon's center to the
 * farthest corner of its bounding box.
 */
export function areaOfPolygon(vertices: readonly Position[]): Area {
  const longitudes = vertices.map(({ longitude }) => longitude);
  const latitudes = vertices.map(({ latitude }) => latitude);
  const bounds: Bounds = {
    west: Math.min(...longitudes),
    east: Math.max(...longitudes),
    south: Math.min(...latitudes),
    north: Math.max(...latitudes),
  };
  const center = centerOf(vertices);
  const radius = Math.max(
    ...[bounds.west, bounds.east].flatMap((longitude) =>
      [bounds.south, bounds.north].map((latitude) =>
        distanceBetween(center, { longitude, latitude }),
      ),
    ),
  );
  const polygon = { vertices, bounds };
  return { center, halfWidth: radius, halfHeight: radius, isCircle: true, polygon };
}

/** Returns the centroid: the mean of the vertices as 3D vectors, projected onto the surface. */
function centerOf(vertices: readonly Position[]): Position {
  let [x, y, z] = [0, 0, 0];
  for (const { longitude, latitude } of vertices) {
    const [around, up] = [radians(longitude), radians(latitude)];
    x += cos(up) * cos(around);
    y += cos(up) * sin(around);
    z += sin(up);
  }
  const latitude = degrees(atan2(z, Math.sqrt(x * x + y * y)));
  return { longitude: degrees(atan2(y, x)), latitude };
}
