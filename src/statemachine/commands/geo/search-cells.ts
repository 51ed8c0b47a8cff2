/**
 * Chooses the geohash cells that cover a search area: the cell containing its centre, and any of
 * the eight neighbours that it reaches. Each cell corresponds to one contiguous range of scores.
 */
import { type Area, angleOf, type Bounds, radians } from './distances.js';
import { cellOf, edgeOf, interleave, latitudeMax, longitudeMax, scoreBits } from './geo-hash.js';
import { cos } from './trigonometry.js';

/** Half of the length of the equator in the Mercator projection, in metres. */
const mercatorMax = 20037726.37;

/** Limits of scores: `from` is included, `end` is not. */
export interface ScoreRange {
  readonly from: number;
  readonly end: number;
}

/** The directions in the order in which Redis returns members, if they are not sorted. */
const around: readonly (readonly [eastward: number, northward: number])[] = [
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

/**
 * Returns the precision, in bits per coordinate, at which 3 by 3 cells usually cover an area with
 * this radius. Each bit halves a cell's width, down to a score's own precision, `scoreBits`.
 * Counting from -1 makes a cell at the equator two to four times as wide as the radius.
 */
function bitsFor(metres: number, latitude: number): number {
  if (metres === 0) return scoreBits;
  let bits = -1;
  for (let size = metres; size < mercatorMax; size *= 2) bits++;
  // Towards the poles, the cells become narrower.
  const size = Math.abs(latitude);
  if (size > 66) bits--;
  if (size > 80) bits--;
  return Math.max(1, Math.min(scoreBits, bits));
}

function boundsOf({ center, halfWidth, halfHeight }: Area): Bounds {
  const { longitude, latitude } = center;
  const height = angleOf(halfHeight);
  const towardsPole = latitude < 0 ? latitude - height : latitude + height;
  const width = angleOf(halfWidth) / cos(radians(towardsPole));
  return {
    west: longitude - width,
    east: longitude + width,
    south: latitude - height,
    north: latitude + height,
  };
}

/** A cell of a grid with 2^bits rows and columns. */
class Cell {
  constructor(
    private readonly bits: number,
    private readonly column: number,
    private readonly row: number,
  ) {}

  static at({ center, polygon }: Area, bits: number): Cell {
    // The centre of a polygon may be nearer to a pole than the grid reaches.
    const inGrid = (nth: number) => (polygon ? Math.max(0, Math.min(nth, 2 ** bits - 1)) : nth);
    return new Cell(
      bits,
      inGrid(cellOf(center.longitude, longitudeMax, bits)),
      inGrid(cellOf(center.latitude, latitudeMax, bits)),
    );
  }

  /** Returns a neighbouring cell, wrapping around at the edges of the grid. */
  next(eastward: number, northward: number): Cell {
    const moved = (from: number, by: number) =>
      by === 0 ? from : (from + by + 2 ** this.bits) % 2 ** this.bits;
    return new Cell(this.bits, moved(this.column, eastward), moved(this.row, northward));
  }

  get bounds(): Bounds {
    const { bits, column, row } = this;
    return {
      west: edgeOf(column, longitudeMax, bits),
      east: edgeOf(column + 1, longitudeMax, bits),
      south: edgeOf(row, latitudeMax, bits),
      north: edgeOf(row + 1, latitudeMax, bits),
    };
  }

  get scores(): ScoreRange {
    const first = interleave(this.row, this.column);
    const size = 2 ** (2 * (scoreBits - this.bits));
    return { from: first * size, end: (first + 1) * size };
  }
}

/** Returns true if the cells around this one do not reach the edges of the area. */
function isTooSmall(cell: Cell, area: Bounds): boolean {
  return (
    cell.next(0, 1).bounds.north < area.north ||
    cell.next(0, -1).bounds.south > area.south ||
    cell.next(1, 0).bounds.east < area.east ||
    cell.next(-1, 0).bounds.west > area.west
  );
}

/** Returns the scores that members within the area can have. */
export function scoresWithin(area: Area): readonly ScoreRange[] {
  const { center, halfWidth, halfHeight, isCircle, polygon } = area;
  const radius = isCircle ? halfWidth : Math.sqrt(halfWidth * halfWidth + halfHeight * halfHeight);
  const bounds = polygon?.bounds ?? boundsOf(area);
  let bits = bitsFor(radius, center.latitude);
  const needsLarger = () => bits > 1 && isTooSmall(Cell.at(area, bits), bounds);
  if (needsLarger()) bits--;
  // The centre of a polygon may be far from the middle of its bounds, and even outside of them.
  while (polygon !== undefined && needsLarger()) bits--;
  const middle = Cell.at(area, bits);
  const inner = middle.bounds;
  const isNeeded = ([eastward, northward]: readonly [number, number]) =>
    bits < 2 ||
    !(
      (northward < 0 && inner.south < bounds.south) ||
      (northward > 0 && inner.north > bounds.north) ||
      (eastward < 0 && inner.west < bounds.west) ||
      (eastward > 0 && inner.east > bounds.east)
    );
  const ranges: ScoreRange[] = [];
  for (const [eastward, northward] of around.filter(isNeeded)) {
    const range = middle.next(eastward, northward).scores;
    // In a grid of few cells, the neighbours on both sides are the same.
    if (!ranges.some(({ from }) => from === range.from)) ranges.push(range);
  }
  return ranges;
}
