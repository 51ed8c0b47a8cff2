/**
 * Runs this shard's part of a repair, which gives every slot exactly one owner again after shards
 * have been restored or lost. The README lists the steps, and the rules that decide the owners are
 * in statemachine/parts/shards/.
 */
import type { Server } from '../../server/server.js';
import {
  Answer,
  type Census,
  heldSlots,
  intersect,
  lastOwners,
  newsOf,
  ownShard,
  ownSlots,
  rules,
  type ShardNews,
  type ShardState,
  type SlotRanges,
  sharesUsers,
  slotsOf,
  stepEndings,
  subtract,
  verdicts,
} from '../../statemachine/api/shards.js';
import { type CensusParts, type CensusRequest, CensusTaker } from './census-taker.js';
import { shardLimits } from './limits.js';
import { expected, ShardError } from './shard-log.js';
import type { ShardName } from './shard-name.js';
import type { SharingExchange } from './sharing/sharing-exchange.js';
import type { SharingOrders } from './sharing/sharing-orders.js';

interface RepairParts extends CensusParts, Pick<Server, 'group' | 'clock'> {
  readonly shardName: ShardName;
  readonly orders: SharingOrders;
  readonly exchange: SharingExchange;
}

export interface RepairResult {
  /** The slots that this shard serves now, although it has none of their keys. */
  readonly emptySlots: SlotRanges;
  /** The slots that now belong to other shards. This shard deletes their keys. */
  readonly droppedSlots: SlotRanges;
  /**
   * Null if the repair is complete. Otherwise, the reason why the command must be sent to this
   * shard again after it has been sent to the others.
   */
  readonly waitsFor: string | null;
}

export interface PlannedRepair extends Omit<RepairResult, 'waitsFor'> {
  readonly id: string;
  readonly name: string;
  /**
   * The slots that had migrated away since the backup, and now come back with their restored keys.
   */
  readonly keptSlots: SlotRanges;
  /** Set if the shards share their users, and the only remaining copies come from backups. */
  readonly hasOldUsers?: true;
}

function changesOf(before: ShardNews, slots: SlotRanges) {
  const had = heldSlots(before);
  return { emptySlots: subtract(slots, had), droppedSlots: subtract(had, slots) };
}

/**
 * Serializes the slots' owners, the contested slots and the number of removed shards, to find out
 * whether `reclaim` would change an intact shard. Anything else that it changes, the shard can also
 * learn from the others' news.
 */
function claimsOf({ owners, contested, shards }: ShardState): string {
  return JSON.stringify([owners, contested, shards.filter(({ isRemoved }) => isRemoved).length]);
}

export class Repairs {
  /**
   * The monotonic time since which this restored shard has had a leader, so that other shards could
   * contact it. Null if it has no leader or isn't restored.
   */
  private listensSinceMs: number | null = null;

  constructor(private readonly parts: RepairParts) {}

  /** Updates `listensSinceMs`. */
  check(): void {
    const { log, group, clock } = this.parts;
    const listens = log.state?.isRestored === true && group.leader() !== null;
    this.listensSinceMs = listens ? (this.listensSinceMs ?? clock.monotonicMs()) : null;
  }

  /** A dry run: performs all of a repair's checks, and returns what it would do to each shard. */
  async plan(request: CensusRequest): Promise<{ readonly shards: readonly PlannedRepair[] }> {
    const taker = new CensusTaker(this.parts, request);
    const census = await this.checkedCensus(taker);
    const hasOldUsers = await this.parts.orders.checkRepair(census, taker.destinations);
    const [owners, last] = [verdicts(census).map(({ run }) => run), lastOwners(census)];
    const shards = census.all.map((news): PlannedRepair => {
      const { id, name } = ownShard(news);
      const slots = slotsOf(owners, id);
      const restored = news.isRestored ? intersect(slots, heldSlots(news)) : [];
      return {
        id,
        name,
        ...changesOf(news, slots),
        keptSlots: subtract(restored, slotsOf(last, id)),
        ...(hasOldUsers && { hasOldUsers }),
      };
    });
    return { shards };
  }

  async run(request: CensusRequest): Promise<RepairResult> {
    const { log, peers, orders, exchange } = this.parts;
    const taker = new CensusTaker(this.parts, request);
    const first = await this.checkedCensus(taker);
    let changes: ReturnType<typeof changesOf>;
    try {
      // Log the other shards' news, which includes their addresses. Otherwise, two shards whose
      // addresses changed at the same time couldn't find each other. The census starts with our own
      // news, which we skip.
      for (const news of first.all.slice(1)) await log.learn(news);
      await orders.repair(first, taker.destinations);
      changes = await this.reclaim(await taker.confirmed(await this.endSteps(taker, first)));
    } catch (error) {
      if (expected(error).code !== 'TRYAGAIN') throw error;
      return { emptySlots: [], droppedSlots: [], waitsFor: expected(error).reason };
    }
    // Exchange news with every shard, so that the repair survives if any of them is lost next.
    for (const destination of taker.destinations.values()) {
      const told = await peers
        .using(destination, async (other) => {
          await log.learn(await other.ask('news', newsOf(log.known())));
          if (sharesUsers(log.state)) await exchange.sync(other);
        })
        .catch(expected);
      if (told instanceof ShardError) return { ...changes, waitsFor: told.reason };
    }
    return { ...changes, waitsFor: null };
  }

  private async checkedCensus(taker: CensusTaker): Promise<Census> {
    const { log, clock, shardName } = this.parts;
    const state = await log.current();
    if (state.isRestored) shardName.check(ownShard(state).name);
    // A restored shard only learns about shards that were added after its backup when they contact
    // it.
    for (this.check(); this.listensSinceMs !== null && !log.isStopped; ) {
      const leftMs = this.listensSinceMs + shardLimits.restoredListenMs - clock.monotonicMs();
      if (leftMs <= 0) break;
      await log.nextChange(Math.ceil(leftMs));
    }
    return taker.first();
  }

  /**
   * Ends the migration steps that involve a restored or lost shard, and returns a new census. The
   * first round refuses steps from such shards, and the second round closes steps to them.
   */
  private async endSteps(taker: CensusTaker, first: Census): Promise<Census> {
    const { log, peers } = this.parts;
    let census = await taker.again(first);
    for (let round = 0; round < 2 && stepEndings(census).length > 0; round++) {
      for (const { at, rule, details } of stepEndings(census)) {
        const destination = taker.destinations.get(at);
        if (destination === undefined) await log.apply(rule, details);
        else await peers.using(destination, (other) => other.apply(rule, details));
      }
      census = await taker.again(census);
    }
    return census;
  }

  /** Applies the `reclaim` rule. An intact shard that wouldn't change doesn't log it. */
  private async reclaim(census: Census) {
    const { log, group } = this.parts;
    const before = log.known();
    const [next, answer] = rules.reclaim(before, census, group.state.shards.facts);
    if (answer !== Answer.ok) throw new ShardError(answer);
    if (before.isRestored || claimsOf(next) !== claimsOf(before))
      await log.apply('reclaim', census);
    return changesOf(before, ownSlots(next));
  }
}
