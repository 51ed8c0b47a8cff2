/** Evaluates a path against a document, and returns the matches in the same order as Redis. */

import { textOfBytes } from '../../bytes/latin1.js';
import { compare } from '../../keyspace/trees/nodes.js';
import { contentOf, numberAt, Tag } from './packed.js';
import type { JsonLocation } from './pages.js';
import type { Filter, Operator, Segment, Term } from './path-syntax.js';
import type { Reader } from './reader.js';
import { Regex } from './regex.js';

const lookupBytesPerStep = 8;

/** The steps charged per selected value, which also bounds a selection's memory. */
const KEPT_STEPS = 4;
/** The estimated memory per selected value, including what the command derives from it. */
const KEPT_BYTES = 400;

export const isNumber = ({ kind }: JsonLocation) => kind === 'integer' || kind === 'number';
export const isContainer = ({ kind }: JsonLocation) => kind === 'array' || kind === 'object';

/** Resolves a negative index. Like Redis, this clamps an index before the start to 0. */
function absolute(index: number, length: number): number {
  return index < 0 ? Math.max(0, length + index) : Math.min(index, length);
}

export class Selection {
  private regexes: Map<string, Regex | null> | null = null;
  /** Caches the results of filter terms that start with `$`, which are the same for every entry. */
  private fromRoot: Map<Term, readonly JsonLocation[]> | null = null;

  constructor(
    private readonly reader: Reader,
    private readonly root: JsonLocation,
  ) {}

  select(segments: readonly Segment[], from = this.root): JsonLocation[] {
    const { work } = this.reader;
    let locations = [from];
    for (let nth = 0; nth < segments.length && locations.length > 0; nth++) {
      const found: JsonLocation[] = [];
      const keep = (location: JsonLocation | null) => {
        work.add(location === null ? 1 : KEPT_STEPS);
        if (location === null) return;
        work.keep(KEPT_BYTES);
        found.push(location);
      };
      for (const location of locations) this.apply(segments[nth]!, location, keep);
      // The previous segment's matches are no longer needed, so release their memory charge.
      if (nth > 0) work.keep(-KEPT_BYTES * locations.length);
      locations = found;
    }
    return locations;
  }

  private apply(
    segment: Segment,
    location: JsonLocation,
    keep: (location: JsonLocation | null) => void,
  ): void {
    const { reader } = this;
    if (segment.is === 'names')
      for (const name of segment.names) keep(reader.child(location, name));
    else if (segment.is === 'all') reader.forEach(location, keep);
    else if (segment.is === 'filter') {
      reader.forEach(location, (entry) => this.holds(segment.filter, entry) && keep(entry));
    } else if (segment.is === 'descendants') this.keepContainers(location, keep);
    else if (location.kind !== 'array') return;
    else if (segment.is === 'indexes') {
      for (const index of segment.indexes)
        keep(reader.child(location, absolute(index, location.count)));
    } else if (segment.is === 'slice') {
      const { step } = segment;
      const end = absolute(segment.to, location.count);
      let last: JsonLocation | null = null;
      for (let index = absolute(segment.from, location.count); index < end; index += step) {
        last =
          last !== null && step === 1 ? reader.nextElement(last) : reader.element(location, index);
        keep(last);
      }
    }
  }

  /**
   * Implements `..`. Scalars are skipped, because the next segment can't match anything in them.
   */
  private keepContainers(location: JsonLocation, keep: (location: JsonLocation) => void): void {
    if (!isContainer(location)) return;
    keep(location);
    this.reader.forEach(location, (entry) => this.keepContainers(entry, keep));
  }

  private holds(filter: Filter, current: JsonLocation): boolean {
    this.reader.work.add(1);
    if (filter.is === 'exists') return this.valuesOf(filter.term, current).length > 0;
    if ('filters' in filter) {
      const holds = (inner: Filter) => this.holds(inner, current);
      return filter.is === 'or' ? filter.filters.some(holds) : filter.filters.every(holds);
    }
    const [left, right] = [
      this.valuesOf(filter.left, current),
      this.valuesOf(filter.right, current),
    ];
    const operator = filter.is === '!=' ? '==' : filter.is;
    const isAny = left.some((one) => right.some((other) => this.relates(one, operator, other)));
    return isAny !== (filter.is === '!=');
  }

  private valuesOf(term: Term, current: JsonLocation): readonly JsonLocation[] {
    if (term.is === 'literal') return [term.value];
    if (term.is === '@') {
      const values = this.select(term.segments, current);
      // These values are dropped after one comparison, so release their memory charge.
      if (term.segments.length > 0) this.reader.work.keep(-KEPT_BYTES * values.length);
      return values;
    }
    this.fromRoot ??= new Map();
    const values = this.fromRoot.get(term) ?? this.select(term.segments);
    this.fromRoot.set(term, values);
    return values;
  }

  private relates(
    one: JsonLocation,
    operator: Exclude<Operator, '!='>,
    other: JsonLocation,
  ): boolean {
    const { reader } = this;
    if (operator === '==') return areEqual(reader, one, other, 'loose');
    if (operator === '=~') return this.matches(one, other);
    const order = orderOf(reader, one, other);
    if (operator === '<') return order < 0;
    if (operator === '<=') return order <= 0;
    return operator === '>' ? order > 0 : order >= 0;
  }

  /** A pattern with wrong syntax matches nothing, as in Redis. */
  private matches(string: JsonLocation, pattern: JsonLocation): boolean {
    const { reader } = this;
    reader.work.add(KEPT_STEPS);
    if (string.kind !== 'string' || pattern.kind !== 'string') return false;
    const source = reader.string(pattern);
    reader.work.add(Math.floor(source.length / lookupBytesPerStep));
    const name = textOfBytes(source, 0, source.length);
    this.regexes ??= new Map();
    if (!this.regexes.has(name)) this.regexes.set(name, Regex.compile(source, reader.work));
    return this.regexes.get(name)?.test(reader.string(string), reader.work) ?? false;
  }
}

/** Returns a negative number if `one` is less, 0 if they are equal, NaN if they have no order. */
function orderOf(reader: Reader, one: JsonLocation, other: JsonLocation): number {
  reader.work.add(1);
  const { kind } = one;
  if (isNumber(one) && isNumber(other)) {
    const [left, right] = [numberAt(one.bytes, one.at), numberAt(other.bytes, other.at)];
    return left < right ? -1 : Number(left > right);
  }
  if (kind !== other.kind || isContainer(one)) return Number.NaN;
  // Nulls and booleans consist of just their tag, and false has a lower tag than true.
  if (kind !== 'string') return one.tag - other.tag;
  reader.work.addBytes(Math.min(one.count, other.count));
  const [left, right] = [reader.packedString(one), reader.packedString(other)];
  const [start, otherStart] = [contentOf(left.bytes, left.at), contentOf(right.bytes, right.at)];
  return compare(left.bytes, start, left.end, right.bytes, otherStart, right.end);
}

/** The order of members does not matter. In a strict comparison, 1.0 differs from 1. */
export function areEqual(
  reader: Reader,
  one: JsonLocation,
  other: JsonLocation,
  comparison: 'strict' | 'loose',
): boolean {
  if (!isContainer(one)) {
    const isOtherKind =
      comparison === 'strict' && (one.tag === Tag.double) !== (other.tag === Tag.double);
    return orderOf(reader, one, other) === 0 && !isOtherKind;
  }
  reader.work.add(1);
  if (one.kind !== other.kind || one.count !== other.count) return false;
  let isEqual = true;
  let twin: JsonLocation | null = null;
  reader.forEach(other, (entry) => {
    if (!isEqual) return;
    if (entry.index > 0) twin = reader.nextElement(twin!);
    else twin = reader.child(one, entry.index === 0 ? 0 : reader.name(entry));
    isEqual = twin !== null && areEqual(reader, twin, entry, comparison);
  });
  return isEqual;
}
