/**
 * Describes where an import writes: an unsharded cluster, or a set of shards. A shard's scans and
 * feeds miss keys that migrate, so an import needs the slots to stay put, and stops if they don't.
 */
import type { NodeFinder } from '../../admin/client/nodes.js';
import { CommandError } from '../../admin/command-error.js';
import { shardNameAt } from '../../admin/shards/one-shard.js';
import {
  findProblem,
  nodesOfShards,
  runningMoves,
  type ShardRow,
  shardStatus,
  statusWhen,
} from '../../admin/shards/shards.js';
import type { Word } from '../../resp/words.js';
import { HASH_SLOTS, type SlotRanges, slotOf, tagOfSlot } from '../../statemachine/api/slots.js';

/** A shard. An unsharded cluster counts as a single shard whose name is null. */
export interface DestinationShard {
  readonly name: string | null;
  readonly nodes: NodeFinder;
  readonly slots: SlotRanges;
}

function slotOfKey(key: Word): number {
  const bytes = typeof key === 'string' ? Buffer.from(key) : key;
  return slotOf(bytes, 0, bytes.length);
}

export class Destination {
  readonly shards: readonly DestinationShard[];
  private readonly owners = new Uint16Array(HASH_SLOTS);
  private readonly hashTags = new Map<number, string>();

  private constructor(
    private readonly nodes: NodeFinder,
    private readonly rows: readonly ShardRow[],
  ) {
    this.shards = this.isSharded
      ? rows.map((row) => ({ ...row, nodes: nodesOfShards(nodes, row) }))
      : [{ name: null, nodes, slots: [[0, HASH_SLOTS - 1]] }];
    for (const [at, { slots }] of this.shards.entries()) {
      for (const [first, last] of slots) this.owners.fill(at, first, last + 1);
    }
  }

  /** Throws CommandError if a shard is down, or slots are being moved. */
  static async find(nodes: NodeFinder): Promise<Destination> {
    if ((await shardNameAt(nodes)) === null) return new Destination(nodes, []);
    const { shards } = await statusWhen(nodes, (status) => findProblem(status.shards));
    if (runningMoves(shards).length > 0) {
      throw new CommandError(
        'slots are being moved between shards: wait for the migration to finish',
      );
    }
    const rows = shards.filter(({ isRemoved }) => !isRemoved);
    return new Destination(nodesOfShards(nodes, ...rows), rows);
  }

  get isSharded(): boolean {
    return this.rows.length > 0;
  }

  /** Returns the index in `shards` of the shard that owns this key. */
  ownerOf(key: Word): number {
    return this.isSharded ? this.owners[slotOfKey(key)]! : 0;
  }

  /** Returns a hash tag that puts another key in this key's slot, or '' if there are no shards. */
  readonly hashTagFor = (key: Word): string => {
    if (!this.isSharded) return '';
    const slot = slotOfKey(key);
    if (!this.hashTags.has(slot)) this.hashTags.set(slot, tagOfSlot(slot));
    return this.hashTags.get(slot)!;
  };

  /** Throws CommandError if a shard was added or a slot migration was started since `find`. */
  readonly checkUnchanged = async (): Promise<void> => {
    if (await this.isUnchanged()) return;
    throw new CommandError(
      'the shards have changed in the meantime. Once all slot migrations have finished, run ' +
        'the same command again',
    );
  };

  private async isUnchanged(): Promise<boolean> {
    if (!this.isSharded) return (await shardNameAt(this.nodes)) === null;
    const newestMove = ({ report }: ShardRow) => report!.moves.at(-1)?.name;
    const { shards } = await shardStatus(this.nodes);
    return shards.every((shard) => {
      const before = this.rows.find(({ id }) => id === shard.id);
      if (before === undefined || String(before.slots) !== String(shard.slots)) return false;
      return shard.report === null || newestMove(shard) === newestMove(before);
    });
  }
}
