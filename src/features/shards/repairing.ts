/** Does the part of one shard in a repair. The rules are in statemachine/parts/shards/. */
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
  /** The slots that belong to other shards by now. Their keys are deleted here. */
  readonly droppedSlots: SlotRanges;
  /** Why the command must be sent again, after the other shards have got it; or null. */
  readonly waitsFor: string | null;
}

export interface PlannedRepair extends Omit<RepairResult, 'waitsFor'> {
  readonly id: string;
  readonly name: string;
  /** The slots that had left this shard, and return with its restored keys. */
  readonly keptSlots: SlotRanges;
  /** Set if the shards share their users, and only backups still have them. */
  readonly hasOldUsers?: true;
}

function changesOf(before: ShardNews, slots: SlotRanges) {
  const had = heldSlots(before);
  return { emptySlots: subtract(slots, had), droppedSlots: subtract(had, slots) };
}

/** Returns what `reclaim` can change in an intact shard, and news alone would not. */
function claimsOf({ owners, contested, shards }: ShardState): string {
  return JSON.stringify([owners, contested, shards.filter(({ isRemoved }) => isRemoved).length]);
}

export class Repairs {
  /** Monotonic time since which other shards can call this restored one, or null. */
  private listensSinceMs: number | null = null;

  constructor(private readonly parts: RepairParts) {}

  check(): void {
    const { log, group, clock } = this.parts;
    const listens = log.state?.isRestored === true && group.leader() !== null;
    this.listensSinceMs = listens ? (this.listensSinceMs ?? clock.monotonicMs()) : null;
  }

  /** Makes all checks of a repair, and returns what it would do in each shard. */
  async plan(request: CensusRequest): Promise<{ readonly shards: readonly PlannedRepair[] }> {
    const taker = new CensusTaker(this.parts, request);
    const census = await this.checkedCensus(taker);
    const hasOldUsers = await this.parts.orders.checkRepair(census, taker.places);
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
      // Shards whose addresses have changed at the same time cannot tell each other.
      for (const news of first.all.slice(1)) await log.learn(news);
      await orders.repair(first, taker.places);
      changes = await this.reclaim(await taker.confirmed(await this.endSteps(taker, first)));
    } catch (error) {
      if (expected(error).code !== 'TRYAGAIN') throw error;
      return { emptySlots: [], droppedSlots: [], waitsFor: expected(error).reason };
    }
    // The repair is over only when it would outlast another loss of any shard.
    for (const place of taker.places.values()) {
      const told = await peers
        .using(place, async (other) => {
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
    // A shard that was added after the backup is known only once it has called.
    for (this.check(); this.listensSinceMs !== null && !log.isStopped; ) {
      const leftMs = this.listensSinceMs + shardLimits.restoredListenMs - clock.monotonicMs();
      if (leftMs <= 0) break;
      await log.nextChange(Math.ceil(leftMs));
    }
    return taker.first();
  }

  /** The first round refuses the steps from damaged shards, and the second closes those to them. */
  private async endSteps(taker: CensusTaker, first: Census): Promise<Census> {
    const { log, peers } = this.parts;
    let census = await taker.again(first);
    for (let round = 0; round < 2 && stepEndings(census).length > 0; round++) {
      for (const { at, rule, details } of stepEndings(census)) {
        const place = taker.places.get(at);
        if (place === undefined) await log.apply(rule, details);
        else await peers.using(place, (other) => other.apply(rule, details));
      }
      census = await taker.again(census);
    }
    return census;
  }

  /** A shard in which nothing changes logs nothing, so it may still have older members. */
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
