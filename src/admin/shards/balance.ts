/**
 * Plans which slots to migrate, in order to balance the shards or to empty one. Each shard gets a
 * target load, and slots move greedily from shards above their targets to shards below them. No
 * shard both gives and receives, so no key moves twice.
 */
import { type SlotRanges, unite } from '../../statemachine/api/slots.js';
import { eachSlot } from './slot-lists.js';

export interface MeasuredShard {
  readonly name: string;
  readonly slots: SlotRanges;
  /** The size of each of the 16,384 slots in this shard. */
  readonly bytes: readonly number[];
  /** 0 means no limit. */
  readonly maxmemory: number;
  readonly isEvicting?: boolean;
}

export interface PlannedMove {
  readonly from: string;
  readonly to: string;
  readonly slots: SlotRanges;
  readonly bytes: number;
}

/** Added to each slot's size, so that nearly empty shards get equal numbers of slots. */
const emptySlotBytes = 64;
/** A shard counts as balanced if it is within this fraction of its target load. */
const tolerance = 0.02;

const sum = (numbers: readonly number[]) => numbers.reduce((all, each) => all + each, 0);

/** A shard's load and target load (`goal`) while migrations are being planned. */
class Account {
  /** The slots that it can still give, from the highest down. */
  slots: number[];
  load: number;
  goal = 0;

  constructor(
    readonly shard: MeasuredShard,
    private readonly countsSlots: boolean,
  ) {
    this.slots = eachSlot(shard.slots).reverse();
    this.load = sum(this.slots.map(this.weightOf));
  }

  readonly weightOf = (slot: number) =>
    (this.countsSlots ? 0 : this.shard.bytes[slot]!) + emptySlotBytes;

  get surplus(): number {
    return this.load - this.goal;
  }
}

/**
 * If any shard is evicting, we balance by slot count. Such a shard is full however many slots it
 * has, so its size doesn't reflect its load.
 */
function accountsOf(shards: readonly MeasuredShard[]): Account[] {
  const countsSlots = shards.some(({ isEvicting }) => isEvicting);
  return shards.map((shard) => new Account(shard, countsSlots));
}

/** Returns the migrations that bring every shard close to its target load. */
export function planBalance(shards: readonly MeasuredShard[]): PlannedMove[] {
  const accounts = accountsOf(shards);
  // A slot can't be split, so a shard's target is at least the weight of its largest slot.
  const largestSlot = ({ slots, weightOf }: Account) => Math.max(0, ...slots.map(weightOf));
  setGoals(accounts, sum(accounts.map(({ load }) => load)), largestSlot);
  if (accounts.every(({ surplus, goal }) => Math.abs(surplus) <= tolerance * goal)) return [];
  const takers = accounts.filter(({ surplus }) => surplus < 0).reverse();
  const givers = accounts.filter(({ surplus }) => surplus > 0);
  return givers.flatMap((giver) =>
    takers.flatMap((taker) => moveOf(giver, taker, give(giver, taker))),
  );
}

/** Returns the moves that give all slots of one shard to the emptiest of the others. */
export function planEmptying(shards: readonly MeasuredShard[], name: string): PlannedMove[] {
  const accounts = accountsOf(shards);
  const giver = accounts.find(({ shard }) => shard.name === name)!;
  const takers = accounts.filter((account) => account !== giver).reverse();
  setGoals(takers, sum(accounts.map(({ load }) => load)), ({ load }) => load);
  const given = new Map(takers.map((taker) => [taker, give(giver, taker)]));
  for (const slot of giver.slots) {
    const taker = takers.reduce((one, other) => (one.surplus < other.surplus ? one : other));
    taker.load += giver.weightOf(slot);
    given.get(taker)!.push(slot);
  }
  return [...given].flatMap(([taker, slots]) => moveOf(giver, taker, slots));
}

/**
 * Sets the target loads, dividing the total in proportion to maxmemory, or equally if any shard has
 * no limit. No shard's target is less than `kept`, the load that it can't give away.
 */
function setGoals(accounts: readonly Account[], total: number, kept: (account: Account) => number) {
  const hasLimits = accounts.every(({ shard }) => shard.maxmemory > 0);
  const shareOf = ({ shard }: Account) => (hasLimits ? shard.maxmemory : 1);
  const shares = sum(accounts.map(shareOf));
  for (const account of accounts) account.goal = (total * shareOf(account)) / shares;
  const full = accounts.find((account) => kept(account) > account.goal);
  if (full === undefined) return;
  full.goal = kept(full);
  const others = accounts.filter((account) => account !== full);
  setGoals(others, total - full.goal, kept);
}

/** Transfers adjacent slots, skipping any that are too large to improve both shards' balance. */
function give(giver: Account, taker: Account): number[] {
  const given = new Set<number>();
  for (const slot of giver.slots) {
    const wanted = Math.min(giver.surplus, -taker.surplus);
    const weight = giver.weightOf(slot);
    // A slot that overshoots `wanted` still helps if it leaves a smaller gap than before. After a
    // slot that is too large, we stop looking if the gap is already well within the tolerance.
    if (weight < 2 * wanted) {
      given.add(slot);
      giver.load -= weight;
      taker.load += weight;
    } else if (wanted < (tolerance / 4) * taker.goal) break;
  }
  giver.slots = giver.slots.filter((slot) => !given.has(slot));
  return [...given];
}

function moveOf({ shard }: Account, taker: Account, given: readonly number[]): PlannedMove[] {
  if (given.length === 0) return [];
  const slots = unite(given.map((slot) => [slot, slot]));
  const bytes = sum(given.map((slot) => shard.bytes[slot]!));
  return [{ from: shard.name, to: taker.shard.name, slots, bytes }];
}
