/** Parses the arguments of GEOSEARCH, GEORADIUS and their variants. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { SortedSetItems } from '../../keyspace/trees/sorted-set-items.js';
import { levelOfParser } from '../../specs/newer-options.js';
import { integerAt, notAnInteger, syntaxError } from '../../specs/spec-helpers.js';
import type { Area } from './distances.js';
import { boxAt, positionAt, radiusAt, type Size } from './geo-arguments.js';
import { type Position, positionOf } from './geo-hash.js';
import { areaOfPolygon, verticesAt } from './polygon.js';

const firstOptionAt = 5;

/** Describes how the syntax of one search command differs from the others. */
export interface SearchForm {
  /** The name as Redis shows it in errors. */
  readonly name: string;
  /** The position of the key to search. It is 2 for GEOSEARCHSTORE, whose destination is first. */
  readonly source: 1 | 2;
  /** How the centre is given. The GEORADIUS commands have it and the radius at fixed positions. */
  readonly center: 'options' | 'position' | 'member';
  /** True for the GEORADIUS commands that accept STORE and STOREDIST. */
  readonly mayStore: boolean;
}

export interface SearchOptions {
  /** The search area. It may be null if the key doesn't exist. */
  area: Area | null;
  /** The unit of distances, in metres. */
  unit: number;
  /** These three are set by WITHDIST, WITHHASH and WITHCOORD. */
  hasDistance: boolean;
  hasHash: boolean;
  hasPosition: boolean;
  order: 'none' | 'ascending' | 'descending';
  /** Maximum number of results; 0 means no limit. */
  count: number;
  /** True for the ANY option, which stops at the first matches instead of finding the nearest. */
  takesAny: boolean;
  /** The index of the destination key's argument, or 0 if the result goes to the client. */
  storeAt: number;
  storesDistance: boolean;
}

const noMember = 'ERR could not decode requested zset member';

/** Parses the options one after the other, so that errors have the same order as in Redis. */
class OptionReader {
  readonly options: SearchOptions;
  private center: Position | null = null;
  private size: Size | null = null;
  private vertices: readonly Position[] | null = null;
  /** These two are set by FROMMEMBER and FROMLONLAT. */
  private hasMember = false;
  private hasCenter = false;
  /** The position of the current option. The options start after the fixed arguments. */
  private at: number;

  constructor(
    private readonly args: Args,
    private readonly form: SearchForm,
    private readonly set: SortedSetItems | null,
    private readonly level: number,
  ) {
    this.at = { options: form.source + 1, position: 6, member: 5 }[form.center];
    this.options = {
      area: null,
      unit: 1,
      hasDistance: false,
      hasHash: false,
      hasPosition: false,
      order: 'none',
      count: 0,
      takesAny: false,
      storeAt: form.source === 2 ? 1 : 0,
      storesDistance: false,
    };
  }

  /** Returns an error text if the arguments are invalid. */
  read(): string | null {
    const { args } = this;
    const error = this.fixedArea();
    if (error !== null) return error;
    for (; this.at < args.count; this.at++) {
      const failure =
        this.commonOption() ?? (this.form.center === 'options' ? this.areaOption() : syntaxError);
      if (failure !== null && failure !== 'found') return failure;
    }
    return this.conflict();
  }

  /** Reads the centre and radius of a GEORADIUS command. */
  private fixedArea(): string | null {
    const { args, form, set } = this;
    if (form.center === 'options' || (form.center === 'member' && set === null)) return null;
    const center = form.center === 'position' ? positionAt(args, 2) : this.memberAt(2);
    if (typeof center === 'string') return center;
    this.center = center;
    return this.setSize(radiusAt(args, this.at - 2));
  }

  private memberAt(index: number): Position | string {
    const { args, set } = this;
    const score = set!.score(args.bytes, args.start(index), args.end(index));
    return Number.isNaN(score) ? noMember : positionOf(score);
  }

  private setSize(size: Size | string): string | null {
    if (typeof size === 'string') return size;
    this.size = size;
    this.options.unit = size.unit;
    return null;
  }

  /**
   * Reads an option that all variants share. Returns 'found', an error text, or null if the
   * argument isn't such an option.
   */
  private commonOption(): string | null {
    const { args, at, options, form } = this;
    const left = args.count - at - 1;
    if (args.is(at, 'WITHDIST')) options.hasDistance = true;
    else if (args.is(at, 'WITHHASH')) options.hasHash = true;
    else if (args.is(at, 'WITHCOORD')) options.hasPosition = true;
    else if (args.is(at, 'ANY')) options.takesAny = true;
    else if (args.is(at, 'ASC')) options.order = 'ascending';
    else if (args.is(at, 'DESC')) options.order = 'descending';
    else if (args.is(at, 'COUNT') && left > 0) {
      const count = integerAt(args, ++this.at);
      if (count === null) return notAnInteger;
      if (count <= 0) return 'ERR COUNT must be > 0';
      options.count = count;
    } else if (form.mayStore && left > 0 && (args.is(at, 'STORE') || args.is(at, 'STOREDIST'))) {
      options.storeAt = ++this.at;
      options.storesDistance = args.is(at, 'STOREDIST');
    } else if (form.source === 2 && args.is(at, 'STOREDIST')) options.storesDistance = true;
    else return null;
    return 'found';
  }

  private areaOption(): string | null {
    const { args, at, set } = this;
    const left = args.count - at - 1;
    const isCircle = this.size?.isCircle;
    if (args.is(at, 'BYPOLYGON') && left > 1 && this.level >= Level.redis8Options)
      return this.polygon();
    if (this.vertices !== null) return syntaxError;
    if (args.is(at, 'FROMMEMBER') && left > 0 && !this.hasCenter) {
      this.at++;
      this.hasMember = true;
      if (set === null) return null;
      return this.setCenter(this.memberAt(at + 1));
    }
    if (args.is(at, 'FROMLONLAT') && left > 1 && !this.hasMember) {
      this.at += 2;
      this.hasCenter = true;
      return this.setCenter(positionAt(args, at + 1));
    }
    if (args.is(at, 'BYRADIUS') && left > 1 && isCircle !== false) {
      this.at += 2;
      return this.setSize(radiusAt(args, at + 1));
    }
    if (args.is(at, 'BYBOX') && left > 2 && isCircle !== true) {
      this.at += 3;
      return this.setSize(boxAt(args, at + 1));
    }
    return syntaxError;
  }

  private polygon(): string | null {
    if (this.hasMember || this.hasCenter || this.size !== null) return syntaxError;
    const vertices = verticesAt(this.args, this.at + 1);
    if (typeof vertices === 'string') return vertices;
    this.vertices = vertices;
    this.at += 1 + 2 * vertices.length;
    return null;
  }

  private setCenter(center: Position | string): string | null {
    if (typeof center === 'string') return center;
    this.center = center;
    return null;
  }

  private conflict(): string | null {
    const { options, form, center, size, vertices } = this;
    const { storeAt, hasDistance, hasHash, hasPosition, order, count, takesAny } = options;
    if (storeAt > 0 && (hasDistance || hasHash || hasPosition)) {
      const what = form.source === 2 ? 'GEOSEARCHSTORE' : 'STORE option in GEORADIUS';
      return `ERR ${what} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`;
    }
    if (form.center === 'options' && vertices === null) {
      // The log stores an opcode instead of the name, so argument 0 is empty in a logged command.
      const name = this.args.length(0) > 0 ? this.args.printed(0) : form.name;
      if (!this.hasMember && !this.hasCenter) {
        return `ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for ${name}`;
      }
      if (size === null)
        return `ERR exactly one of BYRADIUS and BYBOX can be specified for ${name}`;
    }
    if (takesAny && count === 0) return 'ERR the ANY argument requires COUNT argument';
    // COUNT without ANY means the nearest members, so it implies ascending order.
    if (count > 0 && order === 'none' && !takesAny) options.order = 'ascending';
    if (center !== null && size !== null) options.area = areaOf(center, size);
    if (vertices !== null && this.set !== null) options.area = areaOfPolygon(vertices);
    return null;
  }
}

function areaOf(center: Position, { width, height, isCircle, unit }: Size): Area {
  const [halfWidth, halfHeight] = [(width * unit) / 2, (height * unit) / 2];
  return { center, halfWidth, halfHeight, isCircle };
}

/** Returns an error text if the arguments are invalid. `set` is null if the key is missing. */
export function searchOptions(
  args: Args,
  form: SearchForm,
  set: SortedSetItems | null,
  level: number,
): SearchOptions | string {
  const reader = new OptionReader(args, form, set, level);
  return reader.read() ?? reader.options;
}

export const levelOfSearch = (form: SearchForm) =>
  levelOfParser((args, level) => searchOptions(args, form, null, level));

/** Returns the position of the key to which GEORADIUS writes its result, or 0 if there is none. */
export function storedAt(args: Args): number {
  let found = 0;
  for (let at = firstOptionAt; at < args.count - 1; at++) {
    if (args.is(at, 'STORE') || args.is(at, 'STOREDIST')) found = ++at;
  }
  return found;
}
