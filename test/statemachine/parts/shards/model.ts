/**
 * Runs the rules of shards in every order. A shard is one log, so each rule is one step.
 *
 * Each slot has three keys: a counter, a key that can be deleted, and a queue with one job. Clients
 * send to any shard at any time. After a change of the leader the old driver goes on as slowly as
 * it likes, or never, which covers late and lost messages. loss-model.ts has coarser moves, and
 * more kinds of losses.
 */

import { missingShards, stepEndings } from '../../../../src/statemachine/parts/shards/census.js';
import { servedSlots, swept } from '../../../../src/statemachine/parts/shards/giving.js';
import { firstState } from '../../../../src/statemachine/parts/shards/membership.js';
import { type Run, runOf } from '../../../../src/statemachine/parts/shards/owners.js';
import { restored } from '../../../../src/statemachine/parts/shards/repair.js';
import { rules } from '../../../../src/statemachine/parts/shards/rules.js';
import {
  Answer,
  type Giving,
  isOpen,
  newsOf,
  openTakings,
  ownShard,
  type Ruling,
  type ShardNews,
  type ShardState,
  shardOf,
} from '../../../../src/statemachine/parts/shards/shard-state.js';
import {
  overlaps,
  type SlotRanges,
} from '../../../../src/statemachine/parts/shards/slot-ranges.js';
import { store } from '../../../../src/statemachine/parts/shards/taking.js';
import { type Explored, explore } from '../../../harness/explore.js';

/** The rules of the code, and what the model assumes of the code around them. */
export const realRules = {
  ...rules,
  store,
  restored,
  writable: servedSlots,
  readable: servedSlots,
  checksWhenApplied: true,
  checksSweep: true,
  settles: true,
  awaitsJobs: true,
  storesMoved: true,
  looksForAnswerFirst: true,
  sendsLastChanges: true,
};

/** How often each thing may happen. */
type Budget = Partial<
  Record<
    | 'moves'
    | 'leaders'
    | 'cancels'
    | 'writes'
    | 'jobs'
    | 'late'
    | 'once'
    | 'oldNews'
    | 'restores'
    | 'losses'
    | 'leaves',
    number
  >
>;

export interface Bounds extends Budget {
  readonly shards: number;
  readonly slots?: number;
  /** Without it, a shard hears news only when that ends a step. */
  readonly hasNews?: boolean;
  readonly mistake?: Partial<typeof realRules>;
}

interface ShardCluster {
  state: ShardState;
  /** By slot. 0 stands for a missing key. */
  keys: number[][];
  handedOut: number | null;
  isLost: boolean;
}

interface Driver extends Giving {
  from: number;
  next: 'expect' | 'copy' | 'give' | 'read' | 'store' | 'take' | 'settle' | 'taken' | 'refused';
  /** What the driver believes the target to have, and what it has read after GIVE. */
  sent: number[] | null;
  read: number[] | null;
  isOld: boolean;
}

interface World {
  at: ShardCluster[];
  /** What clients were told. Null after a restore or a loss, which may lose writes. */
  truth: number[][] | null;
  drivers: Driver[];
  late: { what: 'write' | 'sweep'; shard: number; slot: number } | null;
  oldNews: ShardNews | null;
  backup: { shard: number; cluster: ShardCluster } | null;
  once: { numbers: { shard: number; stored: string | null }[]; runs: number; mayGoOn: boolean };
  left: Budget;
}

/** A label, a change, and what it uses up. Steps of the system itself begin with "auto". */
type Step = readonly [string, (world: World) => unknown, (keyof Budget)?];

const [counter, deletable, job] = [0, 1, 2];
export const facts = { level: 8, protection: '', unixMs: 0, evicted: 0, wallAheadMs: 0 };
const range = (count: number) => Array.from({ length: count }, (_, at) => at);
const has = (slots: SlotRanges, slot: number) => overlaps(slots, [[slot, slot]]);

function log(cluster: ShardCluster, [state, answer]: Ruling): string {
  cluster.state = { ...state, moves: state.moves.filter(({ isOver }) => !isOver) };
  return answer;
}

function write(world: World, shard: number, slot: number, key: number, value: number): void {
  world.at[shard]!.keys[slot]![key] = value;
  if (world.truth !== null) world.truth[slot]![key] = value;
}

function increment(world: World, shard: number, slot: number): void {
  write(world, shard, slot, counter, world.at[shard]!.keys[slot]![counter]! + 1);
}

const copyOfCluster = (cluster: ShardCluster) => ({
  ...cluster,
  keys: cluster.keys.map((keys) => [...keys]),
});

function copyOf(world: World): World {
  const { at, truth, drivers, once, left } = world;
  return {
    ...world,
    at: at.map(copyOfCluster),
    truth: truth?.map((keys) => [...keys]) ?? null,
    drivers: drivers.map((driver) => ({ ...driver })),
    once: { ...once, numbers: once.numbers.map((number) => ({ ...number })) },
    left: { ...left },
  };
}

class ShardModel {
  readonly start: World;
  private readonly rules: typeof realRules;
  private readonly slots: number[];
  private readonly hasNews: boolean;

  constructor({ shards: count, slots = 1, hasNews = false, mistake, ...left }: Bounds) {
    [this.rules, this.slots, this.hasNews] = [{ ...realRules, ...mistake }, range(slots), hasNews];
    // The rules need no other facts, and shorter states are explored faster.
    const shards = range(count).map((id) => ({ id: `${id}`, repairs: 0, isRemoved: false }));
    const owners = this.slots.map((slot): Run => [slot, slot, 1, `${slot % count}`]);
    this.start = {
      at: shards.map(({ id }) => ({
        state: firstState({ id, key: '', shards: shards as never, owners }),
        keys: owners.map((run) => (run[3] === id ? [1, 1, 1] : [0, 0, 0])),
        handedOut: null,
        isLost: false,
      })),
      truth: owners.map(() => [1, 1, 1]),
      drivers: [],
      late: null,
      oldNews: null,
      backup: null,
      left,
      once: { numbers: [], runs: 0, mayGoOn: true },
    };
  }

  isProgress = (label: string) => label.startsWith('auto ');

  *steps(before: World): Iterable<readonly [string, World]> {
    const ofShards = before.at.flatMap(({ isLost }, shard) =>
      isLost
        ? []
        : [
            ...this.leaderSteps(before, shard),
            ...this.newsSteps(before, shard),
            ...this.repairSteps(before, shard),
            ...this.slots.flatMap((slot) => [...this.slotSteps(before, shard, slot)]),
          ],
    );
    const all = [...ofShards, ...this.driverSteps(before), ...this.lateSteps(before)];
    for (const [label, change, used] of all) {
      if (used !== undefined && !before.left[used]) continue;
      const world = copyOf(before);
      if (used !== undefined) world.left[used]!--;
      if (change(world) !== false) yield [label, world];
    }
  }

  private serves({ state, isLost }: ShardCluster, slot: number): boolean {
    return !isLost && has(this.rules.writable(state), slot);
  }

  private *slotSteps(before: World, shard: number, slot: number): Iterable<Step> {
    const cluster = before.at[shard]!;
    const { state, keys, handedOut } = cluster;
    const where = `shard ${shard} slot ${slot}`;
    const delay = (what: 'write' | 'sweep') => (world: World) => {
      world.late = { what, shard, slot };
    };
    if (has(state.leftovers, slot)) {
      yield [`auto ${where} sweeps`, (world) => this.sweep(world.at[shard]!, slot)];
      yield [`${where} sends a slow sweep`, delay('sweep'), 'late'];
    }
    const setJob = (value: number | null, handed: number | null) => (world: World) => {
      world.at[shard]!.handedOut = handed;
      if (value !== null) write(world, shard, slot, job, value);
    };
    if (handedOut === slot) {
      yield [`auto ${where}: the job is done`, setJob(null, null)];
      yield [`${where}: the job returns`, setJob(1, null)];
    }
    if (!this.serves(cluster, slot)) return;
    yield [`${where} INCR`, (world) => increment(world, shard, slot), 'writes'];
    yield [`${where} DEL`, (world) => write(world, shard, slot, deletable, 0), 'writes'];
    yield [`${where} accepts a slow INCR`, delay('write'), 'late'];
    if (keys[slot]![job] === 1) yield [`${where} hands out the job`, setJob(0, slot), 'jobs'];
    for (const { id: to } of state.shards) {
      const name = String(before.left.moves);
      const orders = [{ name, to, slots: [[slot, slot] as const], bytes: 0 }];
      const plan = ({ at }: World) =>
        log(at[shard]!, this.rules.plan(state, { orders }, facts)) === Answer.ok;
      yield [`${where} is to move to ${to}`, plan, 'moves'];
    }
  }

  private sweep(cluster: ShardCluster, slot: number): void {
    if (this.rules.checksSweep && !has(cluster.state.leftovers, slot)) return;
    cluster.keys[slot] = [0, 0, 0];
    log(cluster, [swept(cluster.state, [[slot, slot]]), '']);
  }

  private *leaderSteps(before: World, from: number): Iterable<Step> {
    const { rules } = this;
    const { state } = before.at[from]!;
    const { giving } = state;
    const apply = (rule: () => Ruling) => (world: World) =>
      log(world.at[from]!, rule()) === Answer.ok;
    const stop = apply(() =>
      rules.stop(state, { name: null, outcome: 'cancelled', message: '' }, facts),
    );
    const drive = (world: World, next: Driver['next']) =>
      world.drivers.push({
        ...world.at[from]!.state.giving!,
        from,
        next,
        sent: null,
        read: null,
        isOld: false,
      });
    yield [`shard ${from} cancels`, stop, 'cancels'];
    if (!ownShard(state).isRemoved)
      yield [`shard ${from} leaves`, apply(() => rules.leave(state)), 'leaves'];
    if (before.drivers.some((driver) => driver.from === from && !driver.isOld)) return;
    const move = state.moves.find(({ outcome }) => outcome === null);
    if (giving !== null && rules.settles) {
      const abandon = apply(() => rules.abandon(state, giving));
      yield [`auto shard ${from} settles`, (world) => abandon(world) || drive(world, 'settle')];
    }
    if (giving !== null || move === undefined) return;
    const target = before.at[Number(move.to)]!;
    if (shardOf(state, move.to)!.isRemoved) yield [`auto shard ${from} gives up its move`, stop];
    // Attempts that fail at once would only count up the steps for ever.
    if (target.isLost || target.state.isRestored || ownShard(target.state).isRemoved) return;
    // The code takes the time for this, so a restored shard is above the steps that it has lost.
    const old = before.drivers.filter((driver) => driver.from === from).map(({ step }) => step);
    const step = 1 + Math.max(state.steps, target.state.taking[from]?.step ?? 0, ...old);
    const begin = apply(() => rules.begin(state, { step, slotsMax: 1 }, facts));
    yield [`auto shard ${from} begins`, (world) => begin(world) && drive(world, 'expect')];
  }

  private *driverSteps(before: World): Iterable<Step> {
    for (const [nth, { from, to, step, next, isOld }] of before.drivers.entries()) {
      const advance = (world: World) => {
        const driver = world.drivers[nth]!;
        const after = this.drive(world, driver);
        if (after === null) world.drivers.splice(nth, 1);
        else driver.next = after;
      };
      yield [`${isOld ? 'old' : 'auto'} driver ${from}>${to} step ${step}: ${next}`, advance];
      const depose = (world: World) => Object.assign(world.drivers[nth]!, { isOld: true });
      if (!isOld) yield [`shard ${from} gets a new leader`, depose, 'leaders'];
    }
  }

  /** Returns what the driver does next, or null if it ends. */
  private drive(world: World, driver: Driver): Driver['next'] | null {
    const { rules } = this;
    const { step, slots, epoch, next } = driver;
    const [source, target] = [world.at[driver.from]!, world.at[Number(driver.to)]!];
    const slot = slots[0]![0];
    const name = { from: `${driver.from}`, step };
    const send = (keys: number[], batches: number) => {
      if (log(target, rules.store(target.state, { ...name, batches }, facts)) !== Answer.ok)
        return false;
      for (const [key, value] of keys.entries()) {
        if (value !== (driver.sent?.[key] ?? 0)) target.keys[slot]![key] = value;
      }
      driver.sent = [...keys];
      return true;
    };
    const outcome = (answer: string) =>
      answer === Answer.taken ? 'taken' : answer === Answer.refused ? 'refused' : null;
    if (next === 'taken' || next === 'refused') {
      log(source, rules.close(source.state, { step, isTaken: next === 'taken', bytes: 0 }, facts));
      return null;
    }
    if (next === 'give')
      return log(source, rules.give(source.state, name)) === Answer.ok ? 'read' : null;
    if (next === 'read') {
      if (source.handedOut === slot && rules.awaitsJobs) return next;
      driver.read = rules.sendsLastChanges ? [...source.keys[slot]!] : driver.sent;
      return 'store';
    }
    if (target.isLost) return null;
    if (next === 'expect') {
      const answer = log(target, rules.expect(target.state, { ...name, slots, epoch }, facts));
      if (answer === Answer.busy) return source.state.giving?.step === step ? next : null;
      return answer === Answer.ok ? 'copy' : null;
    }
    if (next === 'copy') {
      if (!send(source.keys[slot]!, 0)) return null;
      log(target, rules.ready(target.state, { ...name, batches: 1 }, facts));
      return 'give';
    }
    if (next === 'store') return send(driver.read!, 1) ? 'take' : null;
    if (next === 'settle') return outcome(log(target, rules.settle(target.state, name)));
    return outcome(log(target, rules.take(target.state, { ...name, batches: 2 }, facts)));
  }

  private *newsSteps(before: World, shard: number): Iterable<Step> {
    const { state } = before.at[shard]!;
    const hear = (news: ShardNews) => (world: World) =>
      log(world.at[shard]!, this.rules.learn(state, { news }, facts));
    for (const [other, { state: theirs, isLost }] of before.at.entries()) {
      const isHeard = other !== shard && !isLost && (this.hasNews || isOpen(state.taking[other]));
      if (isHeard) yield [`auto shard ${shard} hears ${other}`, hear(theirs)];
    }
    const { oldNews } = before;
    yield [
      `shard ${shard} sends slow news`,
      (world) => Object.assign(world, { oldNews: newsOf(state) }),
      'oldNews',
    ];
    if (oldNews !== null && oldNews.id !== state.id)
      yield [`shard ${shard} hears old news`, hear(oldNews)];
  }

  private *repairSteps(before: World, shard: number): Iterable<Step> {
    const { rules } = this;
    const cluster = before.at[shard]!;
    const { state } = cluster;
    const replace = (next: ShardCluster) => (world: World) => {
      Object.assign(world, { truth: null, backup: null }).at[shard] = copyOfCluster(next);
      // Its drivers end, but their messages in flight may still arrive.
      const remains = ({ from, next }: Driver) => from !== shard || next === 'take';
      world.drivers = world.drivers.filter(remains);
      for (const driver of world.drivers) driver.isOld ||= driver.from === shard;
    };
    yield [
      `shard ${shard} is backed up`,
      (world) => Object.assign(world, { backup: { shard, cluster } }),
      'restores',
    ];
    yield [`shard ${shard} is lost`, replace({ ...cluster, isLost: true }), 'losses'];
    if (before.backup?.shard === shard) {
      const old = before.backup.cluster;
      yield [
        `shard ${shard} is restored`,
        replace({ ...old, state: { ...rules.restored(old.state, facts), moves: [] } }),
      ];
    }
    const all = before.at.flatMap((each) => (each.isLost ? [] : [each.state]));
    const census = { all, lost: missingShards(all).map(({ id }) => id), usedEpoch: 0 };
    if (!state.isRestored && census.lost.length === 0) return;
    const repair = ({ at }: World) => {
      const [ending] = stepEndings(census);
      if (ending === undefined) return log(at[shard]!, rules.reclaim(state, census, facts));
      const other = at[Number(ending.at)]!;
      return log(other, rules[ending.rule](other.state, ending.details as never, facts));
    };
    yield [`auto shard ${shard} is repaired`, repair];
  }

  /** The client of ONCE repeats a number at one shard until it has an answer. */
  private *lateSteps({ late, once, at }: World): Iterable<Step> {
    const { rules } = this;
    const applyLate = (world: World) => {
      const { what, shard, slot } = late!;
      world.late = null;
      if (what === 'sweep') this.sweep(world.at[shard]!, slot);
      else if (this.serves(at[shard]!, slot) || !rules.checksWhenApplied)
        increment(world, shard, slot);
    };
    if (late !== null) yield [`the slow ${late.what} is applied`, applyLate];
    for (const shard of once.mayGoOn ? at.keys() : []) {
      const next = { ...once, numbers: [...once.numbers, { shard, stored: null }], mayGoOn: false };
      yield [
        `ONCE gets a number at shard ${shard}`,
        (world) => Object.assign(world, { once: next }),
        'once',
      ];
    }
    for (const [nth, { shard, stored }] of once.numbers.entries()) {
      const attempt = (world: World) => {
        const serves = this.serves(at[shard]!, 0);
        const known = serves || rules.looksForAnswerFirst ? stored : 'MOVED';
        const answer = known ?? (serves ? 'done' : 'MOVED');
        if (known === null && (serves || rules.storesMoved))
          world.once.numbers[nth]!.stored = answer;
        if (known === null && serves) {
          increment(world, shard, 0);
          world.once.runs++;
        }
        if (answer === 'MOVED' && nth === once.numbers.length - 1) world.once.mayGoOn = true;
      };
      yield [`an attempt of number ${nth} is applied`, attempt];
    }
  }

  fault({ at, truth, once }: World): string | null {
    if (once.runs > 1) return 'a write with ONCE ran twice';
    for (const slot of this.slots) {
      if (at.filter((cluster) => this.serves(cluster, slot)).length > 1) return 'two owners';
      for (const cluster of truth === null ? [] : at) {
        if (cluster.keys[slot]!.join() === truth![slot]!.join()) continue;
        if (this.serves(cluster, slot)) return 'the owner lacks a write';
        if (has(this.rules.readable(cluster.state), slot)) return 'a stale read';
      }
    }
    return null;
  }

  faultAtRest({ at }: World): string | null {
    const living = at.filter(({ isLost }) => !isLost);
    const isBusy = ({ state }: ShardCluster) =>
      state.giving !== null || openTakings(state).length + state.moves.length > 0;
    if (living.some(isBusy)) return 'a move never ends';
    for (const slot of this.slots) {
      const owner = living.find((cluster) => this.serves(cluster, slot));
      if (owner === undefined) return 'no owner';
      const others = living.filter((cluster) => cluster !== owner);
      if (others.some(({ keys }) => keys[slot]!.some(Boolean))) return 'old keys stay';
      const isWrong = ({ state }: ShardCluster) => runOf(state.owners, slot)[3] !== owner.state.id;
      if (this.hasNews && others.some(isWrong)) return 'a hint stays wrong';
    }
    return null;
  }
}

export function exploreShards(bounds: Bounds): Explored {
  return explore(new ShardModel(bounds));
}
