/** Finds the values in the pages of a document (pages.ts), and counts that as work. */
import { equalBytes } from '../../bytes/byte-ranges.js';
import { hashBytes } from '../../keyspace/records/key-hash.js';
import { wordAt } from '../../keyspace/trees/nodes.js';
import { contentOf, countOf, endOf, heightOf, numberAt, Tag, weightOf } from './packed.js';
import {
  HASH_SHIFT,
  hashOfName,
  JsonLocation,
  locationOf,
  type Page,
  type Pages,
  REFERENCE_BYTES,
} from './pages.js';
import type { Work } from './work.js';

/** One step from a container to a child: an array index, or a member name in UTF-8. */
export type Step = number | Uint8Array;

const PAGE_STEPS = 4;
const COPY_STEPS = 4;
/** The work charged per member for restoring a large object's insertion order. */
const ORDER_STEPS = 8;
/** inOrder() yields after processing this many members. */
const MEMBERS_AT_ONCE = 8192;
const endsStep = (nth: number) => (nth + 1) % MEMBERS_AT_ONCE === 0;

export class Reader {
  /** Number of elements before the leaf that leafFor() found. */
  private passed = 0;
  /** The names that stepsTo() copied most recently, indexed by their distance from the value. */
  private readonly copiedNames: Uint8Array[] = [];

  constructor(
    private readonly pages: Pages,
    readonly work: Work,
  ) {}

  private page(rank: number): Page {
    this.work.add(PAGE_STEPS);
    return this.pages.page(rank);
  }

  root(): JsonLocation {
    const page = this.page(0);
    return new JsonLocation(page, page.start, page.start, 1, null, -1);
  }

  /** Returns the value at the end of these steps, or null if there is none. */
  find(steps: readonly Step[]): JsonLocation | null {
    let location: JsonLocation | null = this.root();
    for (const step of steps) location = location === null ? null : this.child(location, step);
    return location;
  }

  /** Returns the steps from the root to a value. They stay valid when the document changes. */
  stepsTo(location: JsonLocation): Step[] {
    const steps: Step[] = [];
    for (let inner = location; inner.parent !== null; inner = inner.parent) {
      const step = inner.index < 0 ? this.copyOfName(inner, steps.length) : inner.index;
      this.work.add(COPY_STEPS);
      this.work.addBytes(typeof step === 'number' ? 0 : step.length);
      steps.push(step);
    }
    // Unlike an array that has grown, its copy has no unused capacity.
    return steps.reverse().slice();
  }

  /** Reuses the previous copy of a name if it is equal, because each copy takes about 200 bytes. */
  private copyOfName(member: JsonLocation, distance: number): Uint8Array {
    const [name, last] = [this.name(member), this.copiedNames[distance]];
    if (last?.length === name.length && equalBytes(name, 0, last, 0, name.length)) return last;
    const copy = name.slice();
    this.copiedNames[distance] = copy;
    return copy;
  }

  /** Returns null if there is no such entry, or if the value is of another kind. */
  child(container: JsonLocation, step: Step): JsonLocation | null {
    if (typeof step !== 'number') return this.member(container, step);
    const exists = container.kind === 'array' && step < container.count;
    return exists ? this.element(container, step) : null;
  }

  name({ bytes, nameAt, at }: JsonLocation): Uint8Array {
    return bytes.subarray(contentOf(bytes, nameAt), at);
  }

  /** Returns a string in its packed form. */
  packedString(location: JsonLocation): JsonLocation {
    if (location.tag !== Tag.stringStub) return location;
    const { bytes, start } = this.page(location.rank);
    return locationOf(bytes, start);
  }

  string(location: JsonLocation): Uint8Array {
    const { bytes, at, end } = this.packedString(location);
    return bytes.subarray(contentOf(bytes, at), end);
  }

  /** Descends to the leaf that holds `key`, which is an array index or the hash of a name. */
  private leafFor(stub: JsonLocation, key: number): Page {
    const isArray = stub.tag === Tag.arrayStub;
    let page = this.page(stub.rank);
    let passed = 0;
    for (let level = heightOf(stub.bytes, stub.at); level > 0; level--) {
      const { bytes, end } = page;
      let [at, rank] = [page.start, page.rank + 1];
      for (; at + REFERENCE_BYTES < end; at += REFERENCE_BYTES) {
        const count = isArray ? wordAt(bytes, at + 4) : 0;
        if (key < (isArray ? passed + count : wordAt(bytes, at + REFERENCE_BYTES + 4))) break;
        passed += count;
        rank += wordAt(bytes, at);
      }
      const child = this.page(rank);
      child.above = page;
      child.referenceAt = at;
      page = child;
    }
    this.passed = passed;
    return page;
  }

  /** Returns an array element. An index equal to the length gives the position for appending. */
  element(array: JsonLocation, index: number): JsonLocation {
    const isPacked = array.tag === Tag.array;
    const page = isPacked ? array.page : this.leafFor(array, index);
    const { bytes } = page;
    let at = isPacked ? contentOf(bytes, array.at) : page.start;
    let rank = isPacked ? array.rank : page.rank + 1;
    const skipped = isPacked ? index : index - this.passed;
    for (let nth = 0; nth < skipped; nth++) {
      rank += weightOf(bytes, at);
      at = endOf(bytes, at);
    }
    this.work.add(1 + (skipped >>> 2));
    return new JsonLocation(page, at, at, rank, array, index);
  }

  /** Returns the element after this one, which must exist. */
  nextElement(element: JsonLocation): JsonLocation {
    const { page, end, parent, index } = element;
    if (end === page.end) return this.element(parent!, index + 1);
    this.work.add(1);
    return new JsonLocation(page, end, end, element.rank + element.weight, parent, index + 1);
  }

  private member(object: JsonLocation, name: Uint8Array): JsonLocation | null {
    const isPacked = object.tag === Tag.object;
    if (!isPacked && object.tag !== Tag.objectStub) return null;
    const { length } = name;
    const page = isPacked
      ? object.page
      : this.leafFor(object, hashBytes(name, 0, length) >>> HASH_SHIFT);
    const { bytes } = page;
    const start = isPacked ? contentOf(bytes, object.at) : page.start;
    const end = isPacked ? object.end : page.end;
    let rank = isPacked ? object.rank : page.rank + 1;
    this.work.addBytes(length + end - start);
    for (let entryAt = start; entryAt < end; ) {
      const nameAt = isPacked ? entryAt : endOf(bytes, entryAt);
      const at = endOf(bytes, nameAt);
      if (countOf(bytes, nameAt) === length && equalBytes(bytes, at - length, name, 0, length)) {
        return new JsonLocation(page, entryAt, at, rank, object, -1);
      }
      rank += weightOf(bytes, at);
      entryAt = endOf(bytes, at);
    }
    return null;
  }

  /**
   * Returns where a new member of an object belongs. A packed object gets it at the end. A paged
   * object is sorted by the hashes of its names, without their lowest `HASH_SHIFT` bits.
   */
  gapFor(object: JsonLocation, name: Uint8Array): JsonLocation {
    if (object.tag === Tag.object) {
      return new JsonLocation(object.page, object.end, object.end, object.rank, object, -1);
    }
    const hash = hashBytes(name, 0, name.length) >>> HASH_SHIFT;
    const page = this.leafFor(object, hash);
    const { bytes } = page;
    let [entryAt, rank] = [page.start, page.rank + 1];
    while (entryAt < page.end && hashOfName(bytes, endOf(bytes, entryAt)) <= hash) {
      const at = endOf(bytes, endOf(bytes, entryAt));
      rank += weightOf(bytes, at);
      entryAt = endOf(bytes, at);
    }
    return new JsonLocation(page, entryAt, entryAt, rank, object, -1);
  }

  /** Visits the entries of an array or object in their order. Other values have none. */
  forEach(container: JsonLocation, visit: (entry: JsonLocation) => void): void {
    const { kind, count } = container;
    if (kind === 'array') {
      let element: JsonLocation | null = null;
      for (let index = 0; index < count; index++) {
        element = element === null ? this.element(container, 0) : this.nextElement(element);
        visit(element);
      }
    } else if (container.tag === Tag.object) {
      const { page, bytes, rank, end } = container;
      this.work.add(count);
      for (let entryAt = contentOf(bytes, container.at); entryAt < end; ) {
        const at = endOf(bytes, entryAt);
        visit(new JsonLocation(page, entryAt, at, rank, container, -1));
        entryAt = endOf(bytes, at);
      }
    } else if (kind === 'object') {
      for (const member of this.inOrder(container)) if (member !== null) visit(member);
    }
  }

  /**
   * Yields a paged object's members in insertion order. While it is still sorting them, it yields
   * null at intervals, so that the caller can pause.
   */
  *inOrder(object: JsonLocation): Generator<JsonLocation | null> {
    const { count } = object;
    this.work.add(ORDER_STEPS * count);
    const leaves: Page[] = [];
    // For each member: its leaf, its position there, and its rank.
    const found = new Int32Array(3 * count);
    const numbers = new Float64Array(count);
    let nth = 0;
    for (const page of this.leavesOf(this.page(object.rank), heightOf(object.bytes, object.at))) {
      const { bytes, start, end, rank: leafRank } = page;
      const leaf = leaves.push(page) - 1;
      for (let [entryAt, rank] = [start, leafRank + 1]; entryAt < end; ) {
        const at = endOf(bytes, endOf(bytes, entryAt));
        numbers[nth] = Number(numberAt(bytes, entryAt));
        found[3 * nth] = leaf;
        found[3 * nth + 1] = entryAt;
        found[3 * nth + 2] = rank;
        rank += weightOf(bytes, at);
        entryAt = endOf(bytes, at);
        if (endsStep(nth++)) yield null;
      }
    }
    for (const member of yield* orderOf(numbers)) {
      const page = leaves[found[3 * member]!]!;
      const entryAt = found[3 * member + 1]!;
      const at = endOf(page.bytes, endOf(page.bytes, entryAt));
      yield new JsonLocation(page, entryAt, at, found[3 * member + 2]!, object, -1);
    }
  }

  private *leavesOf(page: Page, level: number): Generator<Page> {
    if (level === 0) yield page;
    for (let [at, rank] = [page.start, page.rank + 1]; level > 0 && at < page.end; ) {
      const child = this.page(rank);
      child.above = page;
      child.referenceAt = at;
      yield* this.leavesOf(child, level - 1);
      rank += wordAt(page.bytes, at);
      at += REFERENCE_BYTES;
    }
  }
}

/** Returns the indexes of these integers in ascending order of value, using an LSD radix sort. */
function* orderOf(numbers: Float64Array): Generator<null, Int32Array> {
  const { length } = numbers;
  let [order, next] = [new Int32Array(length), new Int32Array(length)];
  let greatest = 0;
  for (let nth = 0; nth < length; nth++) {
    order[nth] = nth;
    greatest = Math.max(greatest, numbers[nth]!);
    if (endsStep(nth)) yield null;
  }
  const radix = 2 ** (32 - Math.clz32(length));
  for (let unit = 1; unit <= greatest; unit *= radix) {
    const digitOf = (nth: number) => (numbers[nth]! / unit) & (radix - 1);
    const starts = new Int32Array(radix + 1);
    for (let nth = 0; nth < length; nth++) {
      starts[digitOf(nth) + 1]!++;
      if (endsStep(nth)) yield null;
    }
    for (let digit = 1; digit < radix; digit++) {
      starts[digit]! += starts[digit - 1]!;
      if (endsStep(digit)) yield null;
    }
    for (let nth = 0; nth < length; nth++) {
      next[starts[digitOf(order[nth]!)]!++] = order[nth]!;
      if (endsStep(nth)) yield null;
    }
    [order, next] = [next, order];
  }
  return order;
}
