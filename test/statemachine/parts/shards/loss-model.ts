/**
 * Runs backups, restores, recoveries, empty restarts, losses and repairs in every order, while
 * shards are added and removed and one slot moves. Like the manual, it assumes this:
 *
 * 1. The former cluster of a restored, emptied or lost shard never runs again.
 * 2. All nodes have `shard-name`.
 * 3. A repair hears of every running shard: another one knows it, it can call the restored shard,
 *    or the operator names it. `isCareless` drops this, and then only the end must be right.
 * 4. One repair runs at a time, and no further shard is damaged while a shard applies it.
 * 5. If all logs have forgotten a repair or a shard, the operator gives the highest fencing token.
 */
import {
  type Census,
  missingShards,
  ownershipOf,
  stepEndings,
  wasReplaced,
} from '../../../../src/statemachine/parts/shards/census.js';
import { servedSlots, swept } from '../../../../src/statemachine/parts/shards/giving.js';
import { assertOwnership } from '../../../../src/statemachine/parts/shards/invariants.js';
import { firstState, withShard } from '../../../../src/statemachine/parts/shards/membership.js';
import { restored } from '../../../../src/statemachine/parts/shards/repair.js';
import { rules } from '../../../../src/statemachine/parts/shards/rules.js';
import {
  Answer,
  heldSlots,
  isOpen,
  newsOf,
  openTakings,
  ownShard,
  ownSlots,
  type RuleFacts,
  type Ruling,
  type Shard,
  type ShardNews,
  type ShardState,
  shardOf,
  tokenEpoch,
} from '../../../../src/statemachine/parts/shards/shard-state.js';
import { type Explored, explore } from '../../../harness/explore.js';
import { facts } from './model.js';

/** The rules of the code, and what the model assumes of the code around them. */
export const realRules = {
  ...rules,
  restored,
  stepEndings,
  tokenEpoch,
  level: facts.level,
  obeysName: true,
  rejoins: true,
  confirmsCensus: true,
  tellsOthers: true,
};

type Damage = 'restore' | 'recover' | 'empty' | 'older' | 'loss';
type Budget = Partial<Record<'moves' | 'backups' | 'damages' | 'adds' | 'leaves' | 'slow', number>>;

export interface LossBounds extends Budget {
  readonly shards: number;
  /** The shard that has the slot at first. The heir is the one with the lowest number. */
  readonly owner?: number;
  /** The default is all kinds. */
  readonly kinds?: readonly Damage[];
  readonly isCareless?: boolean;
  /** Leaves out the checks at rest, whose faults could come first. */
  readonly isOnlySafety?: boolean;
  readonly mistake?: Partial<typeof realRules>;
}

interface ShardCluster {
  /** Null if the cluster is unassigned or has stopped. */
  state: ShardState | null;
  isRunning: boolean;
  hasKeys: boolean;
  /** The log of a later restore begins at a higher index. That of an empty cluster begins at 0. */
  logBegin: number;
  backup: { state: ShardState; hasKeys: boolean } | null;
}

interface World {
  at: ShardCluster[];
  /** The time, which passes with each damage. */
  now: number;
  steps: number;
  /** The last fencing token. Its log is null once that has ended. */
  token: { epoch: number; logBegin: number; log: number | null };
  hasRepaired: boolean;
  mayForgetRepair: boolean;
  /** News in flight, which is also an early answer to a repair; and a census that waits. */
  slowNews: ShardNews | null;
  slowRepair: { shard: number; census: Census } | null;
  fault: string | null;
  left: Budget;
}

type Step = readonly [string, (world: World) => unknown, (keyof Budget)?];

const slots = [[0, 0] as const];
const allKinds: readonly Damage[] = ['restore', 'recover', 'empty', 'older', 'loss'];
const newShard = (id: number) =>
  ({ id: `${id}`, cluster: `${id}`, repairs: 0, isRemoved: false }) as Shard;
const clusterWith = (state: ShardState): ShardCluster => ({
  state,
  isRunning: true,
  hasKeys: ownSlots(state).length > 0,
  logBegin: 0,
  backup: null,
});
const statesOf = ({ at }: World) => at.flatMap(({ state }) => state ?? []);
const isMember = (state: ShardState) => !state.isRestored && !ownShard(state).isRemoved;
const calls = (caller: ShardState, id: string) =>
  !caller.isRestored && caller.id !== id && shardOf(caller, id)?.isRemoved === false;

/** Applies a rule, and deletes old keys at once. model.ts explores slow deletions. */
function log({ at }: World, [next, answer]: Ruling): string {
  assertOwnership(next, 1);
  const cluster = at[Number(next.id)]!;
  cluster.hasKeys &&= next.leftovers.length === 0;
  const shards = [...next.shards].sort((one, other) => Number(one.id) - Number(other.id));
  cluster.state = { ...swept(next, slots), shards, moves: [] };
  return answer;
}

class LossModel {
  readonly start: World;
  private readonly rules: typeof realRules;
  private readonly facts: RuleFacts;

  constructor(private readonly bounds: LossBounds) {
    const { shards: count, owner = 0, mistake } = bounds;
    const { moves = 0, backups = 0, damages = 0, adds = 0, leaves = 0, slow = 0 } = bounds;
    const left = { moves, backups, damages, adds, leaves, slow };
    this.rules = { ...realRules, ...mistake };
    this.facts = { ...facts, level: this.rules.level };
    const shards = Array.from({ length: count }, (_, id) => newShard(id));
    this.start = {
      at: shards.map(({ id }) =>
        clusterWith(firstState({ id, key: '', shards, owners: [[0, 0, 1, `${owner}`]] })),
      ),
      now: 0,
      steps: 0,
      token: { epoch: 1, logBegin: 0, log: owner },
      left,
      fault: null,
      hasRepaired: false,
      mayForgetRepair: false,
      slowNews: null,
      slowRepair: null,
    };
  }

  isProgress = (label: string) => label.startsWith('auto ');

  *steps(before: World): Iterable<readonly [string, World]> {
    const all = statesOf(before).flatMap((state) => [
      ...this.moveSteps(before, state),
      ...this.memberSteps(before, state),
      ...this.damageSteps(before, state),
      ...this.repairSteps(before, state),
    ]);
    for (const [label, change, used] of all) {
      if (used !== undefined && !before.left[used]) continue;
      const world = {
        ...before,
        at: before.at.map((cluster) => ({ ...cluster })),
        left: { ...before.left },
      };
      if (used !== undefined) world.left[used]!--;
      if (change(world) === false) continue;
      if (!world.left.damages) for (const cluster of world.at) cluster.backup = null;
      if (!this.bounds.isCareless) this.grantLock(world);
      yield [label, world];
    }
  }

  private serves({ state, isRunning }: ShardCluster): boolean {
    return state === null ? isRunning && !this.rules.obeysName : servedSlots(state).length > 0;
  }

  private grantLock(world: World): void {
    const nth = world.at.findIndex((cluster) => cluster.state !== null && this.serves(cluster));
    if (nth < 0) return;
    const [{ state, logBegin }, last] = [world.at[nth]!, world.token];
    const epoch = this.rules.tokenEpoch(state!, 0);
    const hasHigherIndex = last.log === nth || (last.log === null && logBegin > last.logBegin);
    if (epoch < last.epoch + Number(!hasHigherIndex)) world.fault ??= 'a fencing token falls';
    world.token = { epoch, logBegin, log: nth };
  }

  private *moveSteps(before: World, state: ShardState): Iterable<Step> {
    const { rules, facts } = this;
    const { id, giving } = state;
    for (const target of servedSlots(state).length > 0 ? statesOf(before) : []) {
      const give = (world: World) => {
        const orders = [{ name: '', to: target.id, slots, bytes: 0 }];
        const [planned] = rules.plan(state, { orders }, facts);
        const [begun] = rules.begin(planned, { step: ++world.steps, slotsMax: 1 }, facts);
        if (begun.giving === null) return false;
        log(world, rules.give(begun, begun.giving));
        return log(world, rules.expect(target, { ...begun.giving, from: id }, facts)) === Answer.ok;
      };
      yield [`${id} gives the slot to ${target.id}`, give, 'moves'];
    }
    // The last message of a source may arrive after its end.
    for (const [from, { step }] of Object.entries(state.taking).filter(([, each]) =>
      isOpen(each),
    )) {
      const take = (world: World) => {
        log(world, rules.take(state, { from, step, batches: 0 }, facts));
        world.at[Number(id)]!.hasKeys = true;
      };
      yield [`${id} takes the slot`, take];
    }
    const target = giving && before.at[Number(giving.to)]!.state;
    if (!target) return;
    const settle = (world: World) => {
      const { step } = giving;
      const answer = log(world, rules.settle(target, { from: id, step }));
      if (answer !== Answer.taken && answer !== Answer.refused) return false;
      return log(
        world,
        rules.close(state, { step, isTaken: answer === Answer.taken, bytes: 0 }, facts),
      );
    };
    yield [`auto ${id} settles its step`, settle];
  }

  private hear(world: World, id: string, news: ShardNews): void {
    const state = world.at[Number(id)]!.state!;
    log(world, this.rules[state.isRestored ? 'meet' : 'learn'](state, { news }, this.facts));
  }

  private exchange(world: World, caller: string, called: string): void {
    this.hear(world, called, world.at[Number(caller)]!.state!);
    this.hear(world, caller, world.at[Number(called)]!.state!);
  }

  private *memberSteps(before: World, state: ShardState): Iterable<Step> {
    const { id, owners } = state;
    for (const other of statesOf(before).filter((other) => calls(state, other.id))) {
      const exchange = (world: World) => {
        this.exchange(world, id, other.id);
        const both = [id, other.id].map((each) => world.at[Number(each)]!);
        if (both.every((cluster) => this.serves(cluster)))
          world.fault = 'two owners that have talked';
      };
      yield [`auto ${id} calls ${other.id}`, exchange];
    }
    const { slowNews } = before;
    if (slowNews !== null && slowNews.id !== id) {
      const arrive = (world: World) =>
        this.hear(Object.assign(world, { slowNews: null }), id, slowNews);
      yield [`${id} gets the slow news`, arrive];
    }
    if (!isMember(state)) return;
    const added = newShard(before.at.length);
    const first = firstState({ id: added.id, key: '', owners, shards: [...state.shards, added] });
    yield [
      `${id} sends slow news`,
      (world) => Object.assign(world, { slowNews: newsOf(state) }),
      'slow',
    ];
    yield [`${added.id} is added at ${id}`, ({ at }) => at.push(clusterWith(first)), 'adds'];
    yield [`${id} leaves`, (world) => log(world, this.rules.leave(state)) === Answer.ok, 'leaves'];
  }

  private *damageSteps(before: World, state: ShardState): Iterable<Step> {
    if (!before.left.damages || before.slowRepair !== null) return;
    const nth = Number(state.id);
    const { backup, hasKeys } = before.at[nth]!;
    const now = before.now + 100;
    const from = (copy: NonNullable<ShardCluster['backup']>) => ({
      state: withShard(this.rules.restored(copy.state, this.facts), state.id, {
        cluster: `${nth}.${now}`,
      }),
      hasKeys: copy.hasKeys,
      logBegin: now,
    });
    const results: Record<Damage, Partial<ShardCluster> | null> = {
      restore: backup && from(backup),
      // A survivor that lags is like a backup, so this one has the whole log.
      recover: from({ state, hasKeys }),
      empty: { state: null, hasKeys: false, logBegin: 0 },
      older:
        nth === (this.bounds.owner ?? 0) ? { state: null, hasKeys: true, logBegin: now } : null,
      loss: { state: null, hasKeys: false, logBegin: 0, isRunning: false, backup: null },
    };
    for (const kind of this.bounds.kinds ?? allKinds) {
      const damage = (world: World) => {
        Object.assign(world.at[nth]!, results[kind]);
        Object.assign(world, { now, steps: now, mayForgetRepair: world.hasRepaired });
        if (world.token.log === nth) world.token = { ...world.token, log: null };
      };
      if (results[kind] !== null) yield [`${kind} of ${nth}`, damage, 'damages'];
    }
    const backUp = ({ at }: World) => Object.assign(at[nth]!, { backup: { state, hasKeys } });
    if (backup === null) yield [`backup of ${nth}`, backUp, 'backups'];
  }

  /** Returns null if the repair is refused, or has to wait. */
  private census(world: World, own: ShardState, named: readonly ShardState[]): Census | null {
    let all = [...new Set([own, ...named])];
    for (let count = 0; count < all.length; ) {
      count = all.length;
      all.push(...missingShards(all).flatMap(({ id }) => world.at[Number(id)]!.state ?? []));
    }
    all = all.filter((news) => !wasReplaced(news, all));
    const lost = missingShards(all).map(({ id }) => id);
    const isUnassigned = ({ state, isRunning }: ShardCluster) => state === null && isRunning;
    if (all[0] !== own || lost.some((id) => isUnassigned(world.at[Number(id)]!))) return null;
    const intact = all.filter(({ isRestored }) => !isRestored);
    const isUnknown = (id: number) => all.every((news) => shardOf(news, `${id}`) === null);
    const mayForget =
      intact.length === 0 ? world.mayForgetRepair : [...world.at.keys()].some(isUnknown);
    return { all: all.map(newsOf), lost, usedEpoch: mayForget ? world.token.epoch : 0 };
  }

  private *repairSteps(before: World, state: ShardState): Iterable<Step> {
    const { id, shards, owners } = state;
    const { slowRepair, slowNews, now } = before;
    if (slowRepair !== null) {
      const end = (world: World) =>
        this.reclaim(Object.assign(world, { slowRepair: null }), state, slowRepair.census);
      if (slowRepair.shard === Number(id)) yield [`auto the slow repair of ${id} ends`, end];
      return;
    }
    for (const shard of this.rules.rejoins ? shards : []) {
      const cluster = before.at[Number(shard.id)]!;
      if (cluster.state !== null || !cluster.isRunning) continue;
      const first = firstState({
        id: shard.id,
        key: '',
        shards,
        owners,
        held: cluster.hasKeys ? slots : [],
      });
      const next = withShard(first, shard.id, { cluster: `${shard.id}.${now}` });
      yield [`auto ${shard.id} rejoins at ${id}`, (world) => log(world, [next, ''])];
    }
    const others = statesOf(before).filter((other) => other !== state);
    const careless = this.bounds.isCareless ? this.census(before, state, []) : null;
    if (careless !== null)
      yield [`careless repair of ${id}`, (world) => this.repair(world, state, careless)];
    // A restored shard waits for calls, so the operator need not name those that make them.
    const callers = state.isRestored
      ? others.filter((other) => isMember(other) && calls(other, id))
      : [];
    const called = callers.reduce((own, news) => this.rules.meet(own, { news })[0], state);
    const census = this.census(
      before,
      called,
      others.filter((other) => !callers.includes(other)),
    );
    if (census === null) return;
    yield [`auto repair of ${id}`, (world) => this.repair(world, called, census)];
    const delay = (world: World) =>
      Object.assign(world, { slowRepair: { shard: Number(id), census } });
    yield [`a slow repair of ${id} begins`, delay, 'slow'];
    const late = census.all.find((news) => news.id === slowNews?.id && news.id !== id);
    if (late === undefined || now > 0) return;
    if (this.rules.confirmsCensus && ownershipOf(late) !== ownershipOf(slowNews!)) return;
    const all = census.all.map((news) => (news === late ? slowNews! : news));
    yield [
      `repair of ${id} with an early answer`,
      (world) => this.repair(world, state, { ...census, all }),
    ];
  }

  private repair(world: World, state: ShardState, census: Census): unknown {
    const [ending] = this.rules.stepEndings(census);
    if (ending === undefined) return this.reclaim(world, state, census);
    const other = world.at[Number(ending.at)]!.state!;
    return log(world, this.rules[ending.rule](other, ending.details as never, this.facts));
  }

  private reclaim(world: World, state: ShardState, census: Census): void {
    const cluster = world.at[Number(state.id)]!;
    const hadKeys = cluster.hasKeys;
    const answer = log(
      world,
      this.rules.reclaim(state, census, { ...this.facts, unixMs: world.now }),
    );
    if (answer !== Answer.ok) return;
    const hasGained = ownSlots(cluster.state!).length > heldSlots(state).length;
    const isKept = world.at.some(({ hasKeys, state }) => hasKeys && state !== null);
    if (!this.bounds.isCareless && (hasGained ? isKept : hadKeys && !isKept)) {
      // The keys of an intact source were current, but lack the writes of a later owner.
      const isRestorable =
        hadKeys ||
        world.at.some((each) => each.hasKeys && each.state !== null && !isMember(each.state));
      if (isRestorable) world.fault = 'the only copy of the keys is dropped';
    }
    // The news below would hide a second owner, because one of the two stops serving.
    world.fault = this.fault(world);
    // Clients begin to write.
    cluster.hasKeys ||= hasGained;
    world.hasRepaired ||= state.isRestored || hasGained;
    for (const { id } of this.rules.tellsOthers ? census.all.slice(1) : [])
      this.exchange(world, state.id, id);
  }

  fault({ at, fault }: World): string | null {
    const hasTwo = at.filter((cluster) => this.serves(cluster)).length > 1;
    return hasTwo && !this.bounds.isCareless ? 'two owners' : fault;
  }

  faultAtRest(world: World): string | null {
    if (this.bounds.isOnlySafety) return null;
    const states = statesOf(world);
    // Without any shard, the operator begins again with `shard enable`.
    if (states.every((state) => !state.isRestored && !isMember(state))) return null;
    const isBusy = (state: ShardState) =>
      state.isRestored ||
      (isMember(state) && (state.giving ?? state.contested ?? openTakings(state)[0]));
    if (states.some(isBusy)) return 'the repair never ends';
    const [owner, second] = states.filter((state) => servedSlots(state).length > 0);
    if (owner === undefined || second !== undefined) return owner ? 'two owners stay' : 'no owner';
    const isWrong = ({ owners }: ShardState) => owners[0]![3] !== owner.id;
    return states.filter(isMember).some(isWrong) ? 'a hint stays wrong' : null;
  }
}

export function exploreLosses(bounds: LossBounds): Explored {
  return explore(new LossModel(bounds));
}
