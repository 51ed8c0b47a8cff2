/**
 * Copies a large value to a migration's target in pieces, and remembers what the target has, so
 * that later changes can be sent without resending the whole value.
 */
import { createHash } from 'node:crypto';
import type { Keyspace } from '../../../statemachine/api/keys.js';
import type { MovedKeys, TreeChanges, TreeCopy } from '../../../statemachine/api/shards.js';
import { isTree } from '../../../statemachine/api/values.js';
import { shardLimits } from '../limits.js';

export interface CopyTools {
  readonly keyspace: Keyspace;
  readonly batch: MovedKeys;
  readonly trees: TreeChanges;
}

export class LargeValue {
  /**
   * The type, form and eviction marks of the target's copy, packed into one number. If they change,
   * the copy starts over. Null until the first piece is sent.
   */
  private shape: number | null = null;
  private tree: TreeCopy = [];
  /** For a string: the digest of each piece of the target's copy, and that copy's length. */
  private digests: string[] = [];
  private length = 0;
  /** The next piece to compare, and the key's version at the start of this pass over the string. */
  private nextPiece = 0;
  private version = 0;

  constructor(
    readonly database: number,
    readonly key: Buffer,
  ) {}

  /**
   * Adds some of the differences between the value and its copy to the batch. Returns `equal` if
   * none are left, and `unfinished` if it stopped early. `changed` means that it reached the end of
   * a string, but the string was modified during the pass and needs another one.
   */
  update(tools: CopyTools, record: number): 'equal' | 'changed' | 'unfinished' {
    const { keyspace, batch, trees } = tools;
    const protection = batch.openingMarks(record) | (batch.blessedBit(record) << 8);
    const shape = batch.shapeOf(record) | (protection << 16);
    if (shape !== this.shape) {
      batch.open(record);
      [this.shape, this.tree, this.digests, this.length, this.nextPiece] = [shape, [], [], 0, 0];
    }
    if (!isTree(keyspace.typeOf(record))) return this.updateString(tools, record);
    const { copy, isEqual } = trees.update(
      this.tree,
      batch.rootOf(record),
      batch.splicesOf(record),
    );
    this.tree = copy;
    return isEqual ? 'equal' : 'unfinished';
  }

  private updateString({ keyspace, batch }: CopyTools, record: number) {
    const { stringPieceBytes: size, comparedBytesAtOnce } = shardLimits;
    const [start, length] = [keyspace.valueStart(record), keyspace.valueLength(record)];
    const value = keyspace.valueBuffer(record).subarray(start, start + length);
    if (this.nextPiece === 0) this.version = keyspace.version(record);
    if (length !== this.length) {
      // Every range carries the string's total length, so an empty one just resizes the copy.
      batch.range(record, 0, value.subarray(0, 0));
      this.digests.splice(Math.floor(Math.min(length, this.length) / size));
      this.length = length;
    }
    for (let compared = 0; this.nextPiece * size < length; compared += size) {
      if (batch.isFull || compared >= comparedBytesAtOnce) return 'unfinished';
      const offset = this.nextPiece * size;
      const piece = value.subarray(offset, offset + size);
      const digest = createHash('sha256').update(piece).digest('base64');
      if (digest !== this.digests[this.nextPiece]) batch.range(record, offset, piece);
      this.digests[this.nextPiece++] = digest;
    }
    this.nextPiece = 0;
    return this.version === keyspace.version(record) ? 'equal' : 'changed';
  }
}
