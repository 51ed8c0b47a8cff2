/**
 * Edits a paged document (see pages.ts). An edit rewrites the page that holds the value, and any
 * ancestor pages whose counts change. Every edit invalidates all existing JsonLocation objects. New
 * values must be packed, and must not point into keyspace memory.
 */
import { equalBytes } from '../../bytes/byte-ranges.js';
import type { DropNodes } from '../../keyspace/trees/item-tree.js';
import { setWordAt, wordAt } from '../../keyspace/trees/nodes.js';
import { ByteBuffer } from './byte-buffer.js';
import {
  addInteger,
  addStringHead,
  addStub,
  contentOf,
  HEAD_BYTES_MAX,
  headBytes,
  isStub,
  STUB_BYTES,
  stubAt,
  Tag,
  writeHead,
} from './packed.js';
import { PageWriter } from './page-writer.js';
import { type Document, type JsonLocation, type Page, REFERENCE_BYTES } from './pages.js';
import { Reader, type Step } from './reader.js';
import type { Work } from './work.js';

/** The steps of work that are charged for replacing or removing a value, plus one per page. */
const CHANGE_STEPS = 16;

/** Scratch buffers for the new entries, the page that contains them, and the page references. */
const entries = new ByteBuffer();
const content = new ByteBuffer();
const references = new ByteBuffer();

/**
 * Describes replacing a page's bytes from..to, which are entries of `container`, with `entries`.
 */
interface Splice {
  /** Null if the bytes are the root. */
  readonly container: JsonLocation | null;
  readonly page: Page;
  readonly from: number;
  readonly to: number;
  /** How many more entries the container has afterwards. */
  readonly added: number;
}

/** Receives each change before it is made (json-links.ts). */
export interface EditListener {
  /**
   * The change affects `location`, or its child at `step`. `=` means that the value is set. `-`
   * means that the member is removed or, in an array, that this and all later elements change.
   */
  editing(sign: '=' | '-', location: JsonLocation, step?: Step): void;
}

export class Editor extends Reader {
  private readonly writer: PageWriter;

  constructor(
    private readonly document: Document,
    work: Work,
    private readonly drop: DropNodes,
    private readonly listener: EditListener | null = null,
  ) {
    super(document, work);
    this.writer = new PageWriter(document.tree, work);
  }

  replace(location: JsonLocation, value: Uint8Array): void {
    this.listener?.editing('=', location);
    const { parent, page, at, end, rank, weight } = location;
    const isPacked = parent !== null && !isStub(parent.tag);
    this.dropPages(rank, weight);
    this.addValues(isPacked, entries.clear(), value, rank);
    this.splice({ container: parent, page, from: at, to: end, added: 0 }, isPacked);
  }

  /** The object must not have a member of this name. */
  addMember(object: JsonLocation, name: Uint8Array, value: Uint8Array): void {
    this.listener?.editing('=', object, name);
    const { page, at, rank } = this.gapFor(object, name);
    const isPacked = object.tag === Tag.object;
    entries.clear();
    if (!isPacked) addInteger(entries, stubAt(object.bytes, object.at).next);
    addStringHead(entries, name.length);
    entries.add(name);
    this.addValues(isPacked, entries, value, rank);
    this.splice({ container: object, page, from: at, to: at, added: 1 }, isPacked);
  }

  /** Inserts `count` values, which follow each other in these bytes. */
  insert(array: JsonLocation, index: number, values: Uint8Array, count: number): void {
    this.listener?.editing('-', array, index);
    const { page, at, rank } = this.element(array, index);
    const isPacked = array.tag === Tag.array;
    this.addValues(isPacked, entries.clear(), values, rank);
    this.splice({ container: array, page, from: at, to: at, added: count }, isPacked);
  }

  /**
   * Removes a member or element, and the elements that follow it in the same page, up to `countMax`
   * in total. Returns how many were removed.
   */
  remove(first: JsonLocation, countMax = 1): number {
    this.listener?.editing('-', first);
    const { parent, page, entryAt, rank } = first;
    const isPacked = !isStub(parent!.tag);
    let [last, count] = [first, 1];
    for (; count < countMax && last.end < page.end; count++) last = this.nextElement(last);
    const to = last.end;
    this.dropPages(rank, last.rank + last.weight - rank);
    entries.clear();
    this.splice({ container: parent, page, from: entryAt, to, added: -count }, isPacked);
    return count;
  }

  private dropPages(rank: number, count: number): void {
    this.work.add(CHANGE_STEPS + count);
    this.document.tree.removeRange(rank, count, this.drop);
  }

  /** Values in a packed container stay packed, until the whole container is split into pages. */
  private addValues(isPacked: boolean, out: ByteBuffer, values: Uint8Array, rank: number): void {
    if (isPacked) out.add(values);
    else this.writer.addValues(out, values, 0, values.length, rank);
  }

  /** Applies a splice and propagates it to the root. If `isPacked`, no page has changed yet. */
  private splice(first: Splice, isPacked: boolean): void {
    let next: Splice | null = isPacked ? this.splicePacked(first) : first;
    while (next?.container) next = this.spliceLeaf(next, next.container);
    // The change has reached the document's root value, so overwrite page 0, which holds it.
    if (next !== null) this.writer.put(0, 'overwrite', entries.bytes, 0, entries.length);
    entries.clear();
    content.clear();
  }

  /** Rewrites the enclosing packed containers. Returns the splice for the page that holds them. */
  private splicePacked({ container, page, from, to, added }: Splice): Splice {
    const { bytes } = page;
    const around: { location: JsonLocation; length: number; count: number }[] = [];
    let growth = entries.length - (to - from);
    for (
      let location = container;
      location !== null && !isStub(location.tag);
      location = location.parent
    ) {
      const start = contentOf(bytes, location.at);
      const length = location.end - start + growth;
      const count = location.count + (location === container ? added : 0);
      around.push({ location, length, count });
      growth += headBytes(length, count) - (start - location.at);
    }
    const { parent, at, end, rank } = around.at(-1)!.location;
    let copied = at;
    content.clear();
    for (const { location, length, count } of around.reverse()) {
      content.add(bytes, copied, location.at);
      const out = content.reserve(HEAD_BYTES_MAX);
      content.length = writeHead(out, content.length, location.tag, length, count);
      copied = contentOf(bytes, location.at);
    }
    content.add(bytes, copied, from);
    content.add(entries.bytes, 0, entries.length);
    content.add(bytes, to, end);
    this.writer.addValue(entries.clear(), content.bytes, 0, rank);
    return { container: parent, page, from: at, to: end, added: 0 };
  }

  /** Sets `content` to a page, with `inserted` in place of the bytes from..to. */
  private edit(page: Page, from: number, to: number, inserted: ByteBuffer): void {
    // Earlier steps of this edit may have moved the page in memory. So look it up again, and
    // convert `from` and `to` to offsets in its current buffer.
    const { bytes, start, end } = this.document.page(page.rank);
    content.clear().add(bytes, start, start + from - page.start);
    content.add(inserted.bytes, 0, inserted.length);
    content.add(bytes, start + to - page.start, end);
  }

  /**
   * Rewrites one of a container's leaves and the pages above it. Returns the splice that updates
   * the container's stub, with the new stub in `entries`, or null if the stub is unchanged.
   */
  private spliceLeaf(
    { page: leaf, from, to, added }: Splice,
    container: JsonLocation,
  ): Splice | null {
    const holder = this.document.page(container.page.rank);
    const stub = stubAt(holder.bytes, holder.start + container.at - container.page.start);
    const isObject = stub.tag === Tag.objectStub;
    this.edit(leaf, from, to, entries);
    let [page, height] = [leaf, 0];
    for (; ; page = page.above, height++) {
      references.clear();
      if (content.length === 0) this.dropPages(page.rank, 1);
      else
        this.writer.split(references, content, { isObject, height, rank: page.rank }, 'overwrite');
      if (page.above === null) break;
      if (!this.editReference(page, page.above, isObject) && added === 0) return null;
    }
    const count = stub.count + added;
    entries.clear();
    if (count === 0) {
      const tag = isObject ? Tag.object : Tag.array;
      entries.length = writeHead(entries.reserve(HEAD_BYTES_MAX), 0, tag, 0, 0);
    } else {
      const top = this.writer.addTop(references, { isObject, height, rank: page.rank });
      if (added === 0 && top.weight === stub.weight && top.height === stub.height) return null;
      const next = stub.next + Math.max(0, added);
      addStub(entries, { tag: stub.tag, count, weight: top.weight, height: top.height, next });
    }
    const { parent, at } = container;
    return { container: parent, page: container.page, from: at, to: at + STUB_BYTES, added: 0 };
  }

  /**
   * Sets `content` to the parent page, with its reference to `page` replaced by `references`.
   * Returns false if that changes nothing.
   */
  private editReference(page: Page, above: Page, isObject: boolean): boolean {
    const { referenceAt } = page;
    const { bytes, start } = this.document.page(above.rank);
    const at = start + referenceAt - above.start;
    // Keep the reference's lowest hash, which is at offset 4, even if the page has lost its first
    // member.
    if (isObject && references.length > 0) setWordAt(references.bytes, 4, wordAt(bytes, at + 4));
    const isSingle = references.length === REFERENCE_BYTES;
    const isSame = isSingle && equalBytes(bytes, at, references.bytes, 0, REFERENCE_BYTES);
    this.edit(above, referenceAt, referenceAt + REFERENCE_BYTES, references);
    return !isSame;
  }
}
