/** Caches the list of shards with their slots and nodes. It is only a hint, and may be stale. */

import { monotonicMs } from '../clock.js';
import type { KnownShard } from '../connect/cluster-map.js';
import { isOutage } from '../connect/outcome.js';
import { nameOf } from '../connect/servers.js';
import { type Address, codeOf } from '../driver/driver.js';
import { TgcacheError } from '../errors.js';
import { pause } from '../waiting.js';
import { slotCount } from './hash-slots.js';

/** Retries for expectShards(), since one node may learn of shards a little later than another. */
const tries = { max: 5, pauseMs: 50 };
/** Shards exchange their slots this often, so one with an old list isn't asked again sooner. */
const recheckMs = 1000;

export class ShardDirectory {
  /** In the order of their ids. Empty for a cluster without shards. */
  shards: readonly KnownShard[] = [];
  /** Counts the changes of the shards and their slots. */
  version = 0;
  /** Called after each list of shards from the cluster, unless it was and still is unsharded. */
  readonly listeners = new Set<() => void>();
  /** False until the cluster has said whether it has shards, or that this user may not ask. */
  wasAnswered = false;
  private owners: string[] = [];
  private asking: Promise<void> | null = null;
  /** The error from the last failed refresh. */
  private problem: unknown = null;
  private recheckAtMs = Number.NEGATIVE_INFINITY;

  /** `ask` resolves with null if the node knows no slots yet, as while it is loading. */
  constructor(private readonly ask: () => Promise<readonly KnownShard[] | null>) {}

  get isSharded(): boolean {
    return this.shards.length > 0;
  }

  ownerOf(slot: number): string | undefined {
    return this.owners[slot];
  }

  find(id: string | null): KnownShard | undefined {
    return this.shards.find((shard) => shard.id === id);
  }

  shardAt(address: Address): KnownShard | undefined {
    const name = nameOf(address);
    return this.shards.find(({ nodes }) => nodes.some((node) => nameOf(node.address) === name));
  }

  learn(shards: readonly KnownShard[]): void {
    this.wasAnswered = true;
    if (shards.length === 0 && !this.isSharded) return;
    const layout = () => String(this.shards.map(({ id, slots }) => [id, slots]));
    const before = layout();
    this.shards = [...shards].sort((one, other) => (one.id < other.id ? -1 : 1));
    if (layout() !== before) {
      this.version++;
      this.owners = new Array(slotCount);
      for (const { id, slots } of shards) {
        for (let at = 0; at < slots.length; at += 2) {
          this.owners.fill(id, slots[at], slots[at + 1]! + 1);
        }
      }
    }
    for (const listener of this.listeners) listener();
  }

  /** Takes over every list that another directory gets, starting with its current one. */
  follow(other: ShardDirectory): void {
    const copy = () => this.learn(other.shards);
    other.listeners.add(copy);
    if (other.wasAnswered) copy();
  }

  /** Like refresh(), but it has the same result as `ask`, so that another directory can use it. */
  async fetch(): Promise<readonly KnownShard[] | null> {
    this.problem = null;
    await this.refresh();
    if (this.problem !== null) throw this.problem;
    return this.wasAnswered ? this.shards : null;
  }

  /** Fetches the list of shards again. If that fails, the old list is kept. */
  refresh(): Promise<void> {
    this.asking ??= this.ask()
      .then(
        (shards) => {
          if (shards !== null) this.learn(shards);
        },
        (error: unknown) => {
          this.problem = error;
          this.wasAnswered ||= codeOf(error) !== null && !isOutage(error as Error);
        },
      )
      .finally(() => {
        this.asking = null;
      });
    return this.asking;
  }

  /**
   * Refreshes the list if it doesn't name the shard that has just served this slot. A `connect()`
   * client follows MOVED by itself, and one from another copy of the library doesn't share its
   * list, so that may be the only sign of a migration. With an outdated list, loads would choose
   * guards in the wrong shard, and all their fills would be refused.
   */
  checkOwner(slot: number, shard: string): void {
    if (this.ownerOf(slot) === shard) return;
    if (this.find(shard) !== undefined && monotonicMs() < this.recheckAtMs) return;
    void this.refresh().then(() => {
      if (this.ownerOf(slot) !== shard) this.recheckAtMs = monotonicMs() + recheckMs;
    });
  }

  /** Asks unless the cluster has answered before. */
  async known(): Promise<void> {
    if (!this.wasAnswered) await this.refresh();
  }

  /** Call it when a reply has shown that there are shards. Rejects if they cannot be found. */
  async expectShards(): Promise<void> {
    for (let count = 0; !this.isSharded; count++) {
      if (count === tries.max) {
        const text = 'this cluster has shards, but they cannot be listed: the user needs +cluster';
        throw new TgcacheError('UNSUPPORTED', text, this.problem);
      }
      if (count > 0) await pause(tries.pauseMs);
      await this.refresh();
    }
  }
}
