/**
 * The GEO field type. It stores positions such as `13.4,52.5`, and answers radius queries such as
 * `@location:[13 52 50 km]` by narrowing down the latitude and then checking the exact distance.
 */

import {
  angleOf,
  distanceBetween,
  distanceUnits,
  latitudeMax,
  longitudeMax,
  type Position,
} from '../../../statemachine/api/commands.js';
import type { KeyReader } from '../documents.js';
import { SearchError } from '../search-error.js';
import { Doubles } from '../store/pages.js';
import { SortedNumbers } from '../store/sorted-numbers.js';
import { type Arguments, badArgument, parseNumber } from '../syntax/arguments.js';
import type { QueryScanner } from '../syntax/query-scanner.js';
import { type Condition, nothing } from './condition.js';
import { Field, type FieldSettings, type SharedTerms } from './field.js';
import { Range } from './range.js';

const POSITION_BYTES_MAX = 128;
/** A margin for rounding errors in distances, in degrees. */
const TOLERANCE = 1e-6;

export class GeoField extends Field<readonly Position[]> {
  readonly type = 'GEO';
  /** These two columns only hold each row's first position. */
  private readonly latitudes = new SortedNumbers(this.settings.meter);
  private readonly longitudes = new Doubles(this.settings.meter);

  constructor(settings: FieldSettings, args: Arguments) {
    super(settings);
    this.readFlags(args, ['SORTABLE', 'UNF', 'NOINDEX', 'INDEXMISSING']);
  }

  read(key: KeyReader): Position[] | null {
    const positions = key.values(this.at, 'texts').map(positionOf);
    return positions.every((each) => each !== null) ? positions : null;
  }

  add(row: number, positions: readonly Position[], { postings }: SharedTerms): undefined {
    this.latitudes.set(row, positions[0]?.latitude ?? Number.NaN);
    this.longitudes.set(row, positions[0]?.longitude ?? Number.NaN);
    if (positions.length > 1) postings.add(row, this.mark);
  }

  override remove(row: number, last: number): void {
    this.latitudes.replaceRow(row, last);
    this.longitudes.replaceRow(row, last);
  }

  override parse(scanner: QueryScanner): Condition | null {
    if (!scanner.take(/: *\[/y)) return null;
    const center = { longitude: scanner.number(), latitude: scanner.number() };
    const [radius, unitName] = [scanner.number(), scanner.value()];
    scanner.expect(/\]/y);
    return this.within(center, radius, unitName);
  }

  within(center: Position, radius: number, unitName: string): Condition {
    const unit = distanceUnits.find(([name]) => name === unitName.toUpperCase());
    if (unit === undefined) throw new SearchError('Invalid GeoFilter unit: use m, km, ft or mi');
    if (!(radius > 0)) throw new SearchError('Invalid GeoFilter radius: it must be above 0');
    if (!(Math.abs(center.longitude) <= longitudeMax && Math.abs(center.latitude) <= 90)) {
      throw new SearchError('Invalid GeoFilter lat/lon: give the longitude and then the latitude');
    }
    return this.has('NOINDEX') ? nothing : this.circle(center, radius * unit[1]);
  }

  private circle(center: Position, metres: number): Condition {
    const { latitudes, longitudes } = this;
    const angle = angleOf(metres) + TOLERANCE;
    const [low, high] = [center.latitude - angle, center.latitude + angle];
    // Rounding can make the distance to the antipode NaN, so skip the distance check if the radius
    // covers the whole earth.
    const fits = (at: Position) =>
      at.latitude >= low &&
      at.latitude <= high &&
      (angle >= 180 || distanceBetween(center, at) <= metres);
    return new Range(latitudes, this.mark, {
      low,
      high,
      fitsFirst: (row) => fits({ longitude: longitudes.get(row), latitude: latitudes.get(row) }),
      fitsAny: (key) => this.read(key)?.some(fits) === true,
    });
  }
}

/** Reads the arguments after GEOFILTER, which is the older form of a radius in FT.SEARCH. */
export function readGeoFilter(args: Arguments, fields: ReadonlyMap<string, Field>): Condition {
  const text = () => args.text('GEOFILTER');
  const field = fields.get(text());
  if (!(field instanceof GeoField)) throw badArgument('GEOFILTER', 'it needs a GEO field');
  const center = { longitude: parseNumber(text()), latitude: parseNumber(text()) };
  return field.within(center, parseNumber(text()), text());
}

function positionOf(text: string): Position | null {
  const found = text.length > POSITION_BYTES_MAX ? null : /^([^ ,]+)[ ,] *([^ ,]+)$/.exec(text);
  if (found === null) return null;
  const [longitude, latitude] = [parseNumber(found[1]!), parseNumber(found[2]!)];
  const isValid = Math.abs(longitude) <= longitudeMax && Math.abs(latitude) <= latitudeMax;
  return isValid ? { longitude, latitude } : null;
}
