/**
 * Runs several shards in one simulation. Slots move while clients work and faults strike. Then
 * everything is healed, all moves must end, and the clients make their last checks. Runs
 * with full caches end with a disaster.
 */
import { agreedLimits } from '../../../../src/agreed-limits.js';
import {
  openTakings,
  runOf,
  type ShardState,
  tokenEpoch,
} from '../../../../src/statemachine/api/shards.js';
import { servedSlots } from '../../../../src/statemachine/parts/shards/giving.js';
import { hasSlot, overlaps } from '../../../../src/statemachine/parts/shards/slot-ranges.js';
import { SimFailure } from '../failure.js';
import { forbidRealTime } from '../guard.js';
import { History } from '../history.js';
import { stream, useLimits } from '../profile.js';
import { Scheduler } from '../scheduler.js';
import { Wires } from '../wires.js';
import { Disaster } from './disaster.js';
import { FullCache, usedRecords } from './full-cache.js';
import { MovingQueue } from './moving-queue.js';
import { Registers } from './registers.js';
import { RoutedClient, type World } from './routed-client.js';
import { ShardsOperator } from './shards-operator.js';
import { type ShardsFault, type ShardsProfile, shardsProfileOf } from './shards-profile.js';
import { SharedUsers } from './shared-users.js';
import { SimShard } from './sim-shard.js';
import { Twin } from './twins.js';

const stepsMax = 1_000_000;
const progressMs = 20_000;

/** Runs a seed, without some of its faults. Throws the error that a check has found. */
export async function simulateShards(
  seed: number,
  without: ReadonlySet<number> = new Set(),
  profile = shardsProfileOf(seed),
): Promise<Readonly<Record<string, number | string>>> {
  const faults = profile.faults.filter(({ number }) => !without.has(number));
  const restoreTime = forbidRealTime();
  const restoreLimits = useLimits(profile.limits);
  try {
    return await new ShardsSimulation(profile).run(faults);
  } finally {
    restoreLimits();
    restoreTime();
  }
}

class ShardsSimulation implements World {
  readonly history = new History();
  readonly wires: Wires;
  shards: readonly SimShard[];
  isEnding = false;
  private readonly scheduler = new Scheduler(stepsMax);
  private readonly operator: ShardsOperator;
  private readonly counts: Record<string, number> = {};
  /** The last owner of each slot, and the epoch of its fencing tokens. */
  private readonly tokens = new Map<number, { epoch: number; shard: SimShard }>();
  private clients = 0;
  private readonly users: SharedUsers | null;

  constructor(readonly profile: ShardsProfile) {
    const { seed, delayMs, isEvicting, hasLeasesEverywhere } = profile;
    const random = stream(seed, 61);
    this.wires = new Wires(this.scheduler, (from, to) =>
      from === 'clients' || to === 'clients' ? 0.2 : (delayMs * (1 + random(100))) / 100,
    );
    const newShard = (number: number, own: ShardsProfile) =>
      new SimShard(
        number,
        own,
        this.wires,
        (...all) => this.changed(...all),
        (shard) => this.users?.check(shard),
      );
    this.shards = profile.shards.map((_, number) => newShard(number, profile));
    const [{ settings, ...first }] = profile.shards as [ShardsProfile['shards'][number]];
    const guest = { ...first, size: 1 as const, settings: { ...settings, 'shard-name': '' } };
    this.users = profile.sharesUsers
      ? new SharedUsers(
          this,
          newShard(profile.shards.length, { ...profile, shards: [...profile.shards, guest] }),
        )
      : null;
    this.operator = new ShardsOperator(this, stream(seed, 62));
    if (isEvicting && hasLeasesEverywhere) this.history.evictedMsMax = agreedLimits.leaseMs;
  }

  newClient(): RoutedClient {
    return new RoutedClient(this, stream(this.profile.seed, 200 + this.clients++));
  }

  count(name: string, amount = 1): void {
    this.counts[name] = (this.counts[name] ?? 0) + amount;
  }

  async run(faults: readonly ShardsFault[]) {
    const { scheduler, shards, operator, profile, history, users } = this;
    for (const { nodes } of shards) for (const node of nodes) node.start();
    await this.reach('leaders', () => shards.every(({ agrees }) => agrees));
    await this.reach('shards', this.begin([operator.join()]));
    if (users !== null) {
      await this.reach('news', () => this.knowEachOther);
      await this.reach('shared users', this.begin([users.prepare()]));
    }
    const [cache, disaster] = profile.isFull
      ? [new FullCache(this), new Disaster(this, stream(profile.seed, 63))]
      : [];
    if (cache !== undefined) {
      await this.reach('full caches', this.begin([cache.fill()]));
      await this.reach('news', () => this.knowEachOther);
      disaster!.planBackups();
    }
    const workloads = [
      new Registers(this),
      ...(users === null ? [new Twin(this, 'one'), cache ?? new Twin(this, 'two')] : []),
      ...(users !== null && cache !== undefined ? [cache] : []),
      new MovingQueue(this, profile.seed % 3 > 0),
    ];
    const hasEnded = this.begin([
      ...workloads.map((workload) => workload.run()),
      ...shards.map((shard) => operator.moveFrom(shard)),
      ...(users === null ? [] : [users.run(), users.visit()]),
    ]);
    operator.plan(faults);
    await scheduler.run(scheduler.now + profile.faultsMs);
    this.isEnding = true;
    for (const shard of shards) shard.heal();
    await this.reach('answer to the last commands', hasEnded);
    await this.reach('end of all moves', () => this.isSettled);
    await this.reach('last reads', this.begin(workloads.map((workload) => workload.finish())));
    await this.checkUsers();
    await this.reach('agreement', () => shards.every(({ agrees }) => agrees) && this.isSettled);
    for (const shard of shards) this.checkEnd(shard);
    history.check();
    if (disaster !== undefined) await this.survive(disaster);
    return {
      seed: profile.seed,
      trace: scheduler.traceHash,
      steps: scheduler.steps,
      virtualMs: scheduler.now,
      operations: history.operations.length,
      undecided: history.undecided,
      ...this.counts,
    };
  }

  private async survive(disaster: Disaster): Promise<void> {
    this.operator.dropAimedFaults();
    const hasEnded = await this.moveFor(20 + (this.profile.seed % 199));
    const before = this.shards;
    const next = await disaster.strike();
    this.users?.replaced(next);
    this.shards = next;
    for (const shard of this.shards) if (!before.includes(shard)) shard.heal();
    await this.reach('new leaders', () => hasEnded() && this.shards.every(({ agrees }) => agrees));
    await this.reach('repair', this.begin([disaster.repair()]));
    await this.reach('last orders', await this.moveFor(100));
    await this.reach('rest after the repair', () => this.isSettled);
    await this.reach('reads after the repair', this.begin([disaster.check()]));
    await this.checkUsers();
    await this.reach(
      'agreement',
      () => this.shards.every(({ agrees }) => agrees) && this.isSettled,
    );
    for (const shard of this.shards) this.checkKeys(shard);
  }

  /** Orders moves for some time. Returns a function that tells whether all orders are answered. */
  private async moveFor(ms: number): Promise<() => boolean> {
    this.isEnding = false;
    const hasEnded = this.begin([
      ...this.shards.map((shard) => this.operator.moveFrom(shard)),
      ...(this.users === null ? [] : [this.users.run()]),
    ]);
    await this.scheduler.run(this.scheduler.now + ms);
    this.isEnding = true;
    return hasEnded;
  }

  /** Returns a function that tells whether all of the work is done. */
  private begin(work: readonly Promise<void>[]): () => boolean {
    let isDone = false;
    Promise.all(work).then(
      () => {
        isDone = true;
      },
      (error: unknown) => this.scheduler.fail(error),
    );
    this.scheduler.settled();
    return () => isDone;
  }

  private async reach(what: string, isReached: () => boolean): Promise<void> {
    if (await this.scheduler.run(this.scheduler.now + progressMs, isReached)) return;
    const details = this.shards.map((shard) => shard.describe()).join('\n');
    throw new SimFailure('liveness', `no ${what} within ${progressMs} ms`, details);
  }

  private async checkUsers(): Promise<void> {
    const { users } = this;
    if (users === null) return;
    await this.reach('equal users', () => users.areEqual);
    await this.reach('last change of users', this.begin([users.finish()]));
  }

  private get knowEachOther(): boolean {
    const { shards } = this;
    return shards.every(({ agrees, state }) => agrees && state?.shards.length === shards.length);
  }

  /** True if nothing is left of any move, and all shards name the same owners. */
  private get isSettled(): boolean {
    const states = this.shards.map(({ state }) => state!);
    const rests = (state: ShardState) =>
      state.giving === null &&
      state.leftovers.length + openTakings(state).length === 0 &&
      state.moves.every(({ isOver }) => isOver);
    return states.every(rests) && new Set(states.map(({ owners }) => String(owners))).size === 1;
  }

  private changed(shard: SimShard, before: ShardState | null): void {
    const state = shard.state!;
    for (const other of this.shards) {
      other.refresh();
      if (other === shard || other.state === null) continue;
      if (!overlaps(servedSlots(state), servedSlots(other.state))) continue;
      throw new SimFailure('one owner', `${shard.name} and ${other.name} serve the same slot`);
    }
    if (state.contested !== undefined)
      throw new SimFailure('one owner', `${shard.name} has heard of a second owner`);
    for (const slot of usedRecords.filter((each) => hasSlot(servedSlots(state), each))) {
      const [epoch, last] = [tokenEpoch(state, slot), this.tokens.get(slot)];
      if (last !== undefined && epoch < last.epoch + Number(last.shard !== shard)) {
        throw new SimFailure(
          'tokens',
          `the epoch of the slot ${slot} has not grown in ${shard.name}`,
        );
      }
      this.tokens.set(slot, { epoch, shard });
    }
    for (const [from, { phase, evicted, protection }] of Object.entries(state.taking)) {
      const isTaken = phase === 'taken' && before?.taking[from]?.phase === 'ready';
      if (isTaken && protection !== undefined && shard.evicted > evicted)
        this.count('evictingSteps');
    }
    const [{ giving }, earlier] = [state, before?.giving];
    if (giving?.isGiven && !earlier?.isGiven) {
      this.operator.given(shard, this.shards.find((other) => other.state?.id === giving.to)!);
    }
    if (!earlier || earlier.step === giving?.step) return;
    if (runOf(state.owners, earlier.slots[0]![0])[3] !== state.id) this.count('takenSteps');
    else this.count(earlier.isGiven ? 'returnedSteps' : 'abandonedSteps');
  }

  private checkKeys(shard: SimShard): void {
    const { owners, id } = shard.state!;
    const { keyspace } = shard.nemesis.leader!.parts!.state.machine;
    shard.checkDigests();
    for (let record = 0; record < keyspace.recordLimit; record++) {
      const slot = keyspace.hashSlotOf(record);
      if (slot < 0 || runOf(owners, slot)[3] === id) continue;
      throw new SimFailure('old keys', `${shard.name} still has a key of the slot ${slot}`);
    }
  }

  private checkEnd(shard: SimShard): void {
    this.checkKeys(shard);
    const { isEvicting, wildWalls } = this.profile;
    for (const { outcome, message, mayEvict } of shard.state!.moves) {
      this.count(`${outcome}Moves`);
      if (
        outcome !== 'failed' ||
        (message.includes('clocks') ? wildWalls : isEvicting && !mayEvict)
      )
        continue;
      throw new SimFailure('moves', `a move has failed: ${message}`);
    }
    this.count('evicted', shard.evicted);
    this.count('loadsWithinSteps', shard.loadsWithinSteps);
    for (const { parts } of shard.nodes)
      this.count('leaseReads', parts?.report.leases().reads ?? 0);
    for (const [name, amount] of Object.entries(shard.nemesis.covered)) this.count(name, amount);
  }
}
