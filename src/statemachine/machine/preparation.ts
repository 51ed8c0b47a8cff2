/**
 * Scans the next entry for large values before it is applied, so that their memory can be
 * prefaulted (prefaulted-memory.ts). The result is only an estimate. A command that needs more
 * memory than predicted still works, but takes longer.
 */

import { Args } from '../../resp/args.js';
import { forEachQueued } from '../commands/transaction.js';
import { valueTypes } from '../commands/value-types.js';
import { databaseOf, opcodeOf, PayloadKind, PayloadReader } from '../entries/batch-format.js';
import type { Keyspace } from '../keyspace/keyspace.js';
import { ABSENT } from '../keyspace/keyspace-view.js';
import { BLOCK_BYTES_MAX } from '../keyspace/memory/size-classes.js';
import { SLAB_PAGE_BYTES } from '../keyspace/memory/slab.js';
import { hashKey } from '../keyspace/records/key-hash.js';
import { isTree } from '../keyspace/trees/collection.js';
import { machineLimits } from '../limits.js';
import { mayExceedArguments } from '../specs/apply-write.js';
import type { KeyspaceSpec, ReadContext } from '../specs/command-spec.js';
import { valueLengthOf } from '../specs/key-access.js';
import { execSpec, specByOpcode } from './logged-commands.js';

const always = () => true;
/** The commands for values that are trees. */
const treeCommands: ReadonlySet<KeyspaceSpec> = new Set(
  valueTypes.filter(({ code }) => isTree(code)).flatMap(({ commands }) => commands),
);
/** Space for the lengths and the hash in an item of a tree. */
const itemHeadBytes = 64;

/** Returns true if the command may produce a large value even from short arguments. */
function makesLong(opcode: number): boolean {
  const spec = specByOpcode(opcode);
  return spec === execSpec || mayExceedArguments(spec);
}

export class Preparation {
  private entry: Uint8Array | null = null;
  /** Number of pages needed for short values that are written together. */
  private pagesWanted = 0;
  /**
   * The memory requested for each key, by the key's hash. A thousand short commands may change one
   * large value, but only the first of them moves it to a new buffer, so one request is enough.
   * After a hash collision, a value just doesn't get prefaulted memory.
   */
  private readonly wanted = new Map<number, number>();
  private wantedBytes = 0;

  constructor(
    private readonly keyspace: Keyspace,
    /** Returns a context that records no use and changes nothing. */
    private readonly contextOf: (database: number) => ReadContext,
  ) {}

  /** Works for a few ms. Returns true once the entry can be applied. */
  prepare(data: Uint8Array): boolean {
    if (this.entry !== data) {
      // A small entry only needs a scan if it could change an existing value that exceeds a page.
      if (data.length < machineLimits.preparedBytesMin && !this.keyspace.memory.hasLargeValues)
        return true;
      this.entry = data;
      this.inspect(data);
    }
    if (this.pagesWanted === 0) return this.keyspace.memory.ready.step();
    this.pagesWanted--;
    this.keyspace.memory.pages.makeReady();
    return false;
  }

  /** Call after the entry has been applied. */
  end(): void {
    if (this.entry === null) return;
    this.entry = null;
    this.pagesWanted = 0;
    this.wanted.clear();
    this.wantedBytes = 0;
    this.keyspace.memory.ready.clear();
    this.keyspace.memory.pages.endReady();
  }

  private inspect(data: Uint8Array): void {
    const [reader, args] = [new PayloadReader(), new Args()];
    reader.open(data);
    if (reader.kind !== PayloadKind.batch) return;
    const wants = data.length < machineLimits.preparedBytesMin ? makesLong : always;
    for (let left = reader.count; left > 0; left--) {
      const code = reader.nextOf(wants, args);
      if (code === null) continue;
      const spec = specByOpcode(opcodeOf(code));
      if (spec !== execSpec) this.command(spec, args, databaseOf(code));
      else
        forEachQueued(args, (opcode, ...queued) => this.command(specByOpcode(opcode), ...queued));
    }
  }

  private command(spec: KeyspaceSpec, args: Args, database: number): void {
    if (spec.kind !== 'write') return;
    const { resultBytes, treeBytes, movesValue, keys } = spec;
    if (movesValue) {
      // The value needs new memory under its new name.
      this.want(ABSENT, args, 2, database, valueLengthOf(this.contextOf(database), args, 1));
    } else if (resultBytes !== undefined) {
      const context = this.contextOf(database);
      if (spec.check(args, context.level) !== null) return;
      this.expect(args, keys.first, database, resultBytes(context, args));
      this.pagesWanted += Math.floor((treeBytes?.(context, args) ?? 0) / SLAB_PAGE_BYTES);
    } else if (args.byteLength > BLOCK_BYTES_MAX) this.longArguments(spec, args, database);
  }

  /** Prepares for a command's large arguments. Each is taken as the value of the preceding key. */
  private longArguments(spec: KeyspaceSpec, args: Args, database: number): void {
    const { first, step } = spec.keys;
    if (first === 0) return;
    let shortBytes = 0;
    for (let index = first + 1; index < args.count; index++) {
      const length = args.length(index);
      // Even a large JSON document is stored in small blocks, so it counts as short values.
      if (length <= BLOCK_BYTES_MAX || spec.group === 'json') {
        shortBytes += length;
        continue;
      }
      if (treeCommands.has(spec)) {
        // Each large member gets its own buffer. That may also hold the preceding argument, because
        // a hash stores a field and its value together.
        const before = args.length(index - 1);
        this.wantBytes((before > BLOCK_BYTES_MAX ? 0 : before) + length + itemHeadBytes);
        continue;
      }
      const key = step > 1 ? index - ((index - first) % step) : first;
      if (key !== index) this.expect(args, key, database, length);
    }
    this.pagesWanted += Math.floor(shortBytes / SLAB_PAGE_BYTES);
  }

  /** Prepares for the key in argument `key` to get a value of `length` bytes. */
  private expect(args: Args, key: number, database: number, length: number): void {
    if (length <= BLOCK_BYTES_MAX) return;
    this.want(this.contextOf(database).peek(args, key), args, key, database, length);
  }

  /**
   * Requests the new memory that the key needs for `length` bytes, unless that was done already.
   */
  private want(record: number, args: Args, key: number, database: number, length: number): void {
    if (length <= BLOCK_BYTES_MAX) return;
    const hash = hashKey(args.bytes, args.start(key), args.end(key), database);
    const keyLength = args.length(key);
    if (keyLength + length <= (this.wanted.get(hash) ?? 0)) return;
    const bytes = this.keyspace.memory.freshBytes(record, keyLength, length);
    if (bytes > 0 && this.wantBytes(bytes)) this.wanted.set(hash, bytes);
  }

  /** Requests prefaulted memory. Returns false if the entry has already requested too much. */
  private wantBytes(bytes: number): boolean {
    const { maxmemory, capacity } = this.keyspace;
    const { ready } = this.keyspace.memory;
    // The keyspace cannot hold more than this at once.
    const totalBytesMax =
      maxmemory === 0
        ? machineLimits.readyBytesMax
        : Math.min(machineLimits.readyBytesMax, maxmemory);
    if (this.wantedBytes + bytes > totalBytesMax) return false;
    // In a full cache, further values must use the memory of the keys that they evict.
    const spare = capacity.freeMemoryBytes + capacity.overdraftBytes / 2;
    if (this.wantedBytes > 0 && this.wantedBytes + bytes > spare) return false;
    this.wantedBytes += bytes;
    ready.want(bytes);
    return true;
  }
}
