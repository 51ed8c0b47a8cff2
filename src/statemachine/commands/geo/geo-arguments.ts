/** Parses and formats the coordinates, distances and units of the GEO commands. */
import type { Args } from '../../../resp/args.js';
import { fixed } from '../../lua/numbers.js';
import { notAFloat, parseScore } from '../sorted-sets/scores.js';
import { latitudeMax, longitudeMax, type Position } from './geo-hash.js';

/** Each distance unit's name and its length in metres. */
export const distanceUnits: readonly (readonly [name: string, metres: number])[] = [
  ['M', 1],
  ['KM', 1000],
  ['FT', 0.3048],
  ['MI', 1609.34],
];

export function numberAt(args: Args, index: number): number {
  return parseScore(args.bytes, args.start(index), args.end(index));
}

/** Returns the unit in metres, or an error text. */
export function unitAt(args: Args, index: number): number | string {
  const unit = distanceUnits.find(([name]) => args.is(index, name));
  return unit?.[1] ?? 'ERR unsupported unit provided. please use M, KM, FT, MI';
}

/** Parses the longitude in an argument and the latitude in the next one. */
export function positionAt(args: Args, index: number): Position | string {
  const [longitude, latitude] = [numberAt(args, index), numberAt(args, index + 1)];
  if (Number.isNaN(longitude) || Number.isNaN(latitude)) return notAFloat;
  if (Math.abs(longitude) <= longitudeMax && Math.abs(latitude) <= latitudeMax) {
    return { longitude, latitude };
  }
  const shown = [longitude, latitude].map(sixDecimals).join();
  return `ERR invalid longitude,latitude pair ${shown}`;
}

function sixDecimals(value: number): string {
  const size = Number.isFinite(value) ? fixed(Math.abs(value), 6) : 'inf';
  return value < 0 || Object.is(value, -0) ? `-${size}` : size;
}

export interface Size {
  /** The full width and height in the given unit. For a circle, both are the diameter. */
  readonly width: number;
  readonly height: number;
  readonly isCircle: boolean;
  /** The unit in metres. */
  readonly unit: number;
}

/** Parses a radius and its unit. */
export function radiusAt(args: Args, index: number): Size | string {
  const radius = numberAt(args, index);
  if (Number.isNaN(radius)) return 'ERR need numeric radius';
  if (radius < 0) return 'ERR radius cannot be negative';
  const unit = unitAt(args, index + 1);
  return typeof unit === 'string'
    ? unit
    : { width: 2 * radius, height: 2 * radius, isCircle: true, unit };
}

/** Parses a width, a height and their unit. */
export function boxAt(args: Args, index: number): Size | string {
  const [width, height] = [numberAt(args, index), numberAt(args, index + 1)];
  if (Number.isNaN(width)) return 'ERR need numeric width';
  if (Number.isNaN(height)) return 'ERR need numeric height';
  if (width < 0 || height < 0) return 'ERR height or width cannot be negative';
  const unit = unitAt(args, index + 2);
  return typeof unit === 'string' ? unit : { width, height, isCircle: false, unit };
}

/** Formats a distance with four decimals, rounded to even, as Redis does. */
export function distanceText(distance: number): string {
  const scaled = distance * 10_000;
  let whole = Math.round(scaled);
  if (whole - scaled === 0.5 && whole % 2 !== 0) whole--;
  const digits = String(whole).padStart(5, '0');
  return `${digits.slice(0, -4)}.${digits.slice(-4)}`;
}

/** Formats a longitude or latitude with all decimals that Redis shows. */
export function coordinateText(value: number): string {
  const size = fixed(Math.abs(value), 17).replace(/\.?0+$/, '');
  return value < 0 && size !== '0' ? `-${size}` : size;
}
