/**
 * Runs one seed from the formation of the cluster to the last check. First there are faults and
 * clients. Then everything is healed, or only a majority while the rest stays broken, and there
 * must be progress. At the end come the last reads, equal digests, and the check of the histories
 * of all keys.
 */

import { agreedLimits } from '../../../src/agreed-limits.js';
import { oldestPeer } from '../../../src/levels.js';
import { nodeLimits } from '../../../src/node/limits.js';
import type { NodeConfig } from '../../../src/settings/node-config.js';
import { BulkClients } from './bulk-clients.js';
import { CachingClients } from './caching-clients.js';
import { ConnectionPool } from './connection.js';
import { DocumentClient } from './document-client.js';
import { SimFailure } from './failure.js';
import { type Covered, type Fault, Nemesis } from './faults.js';
import { FilterClient } from './filter-client.js';
import { FragmentingClient } from './fragmenting-client.js';
import { forbidRealTime } from './guard.js';
import { History } from './history.js';
import { Invariants } from './invariants.js';
import { LastReader } from './last-reader.js';
import { LevelOperator } from './level-operator.js';
import { Links } from './links.js';
import { nodeConfig, TinySettings } from './node-config.js';
import { OnceClient } from './once-client.js';
import {
  type Profile,
  profileOf,
  stream,
  useLimits,
  type WorkloadName,
  workloadNames,
} from './profile.js';
import { QueueWorkload } from './queues/queue-workload.js';
import { ReplacingClient } from './replacing-client.js';
import { type Command, ErrorReply, type Reply } from './resp.js';
import { Scheduler } from './scheduler.js';
import { SearchClient } from './search-client.js';
import { SimClient } from './sim-client.js';
import { SimNode } from './sim-node.js';
import { chooseSurvivors, keepUp, leaveBroken } from './survivors.js';
import { UserClients } from './user-clients.js';
import { Wires } from './wires.js';
import type { Recovered, Workload, WorkloadOptions } from './workload.js';

export interface Report extends Covered {
  readonly seed: number;
  readonly trace: string;
  readonly steps: number;
  readonly elections: number;
  readonly snapshots: number;
  readonly operations: number;
  readonly packets: number;
  /** The reads under leases of the processes that run in the end. */
  readonly leaseReads: number;
  readonly undecided: number;
  readonly virtualMs: number;
  /** The voters at the end; empty if there is no leader. */
  readonly voters: string;
}

export interface Variation {
  /** The numbers of the faults to leave out. */
  readonly without?: ReadonlySet<number>;
  readonly change?: (profile: Profile) => Profile;
}

/** Requirement 19 and 64: twenty of the longest election timeouts. */
const progressMs = 20 * 200;
/** A round trip of a link that is clogged for ever, and the disk. */
const slowAnswerMs = 80;
const agreementMs = 10_000;
const longestTtlMs = 1500;
const stepsMax = 1_000_000;
/**
 * The lag of the log time in ms: nodes learn timestamps when entries are committed, and later after
 * a start.
 */
const commitsMs = 120;
const failoverMs = 300;
const retryMs = 60;

/**
 * Runs a seed. Throws the error that a checker has found. Only one simulation may run in a process
 * at a time, because it replaces clocks and limits.
 */
export async function simulate(seed: number, variation: Variation = {}): Promise<Report> {
  const planned = profileOf(seed);
  const profile = variation.change?.(planned) ?? planned;
  const faults = profile.faults.filter(({ number }) => variation.without?.has(number) !== true);
  const restoreTime = forbidRealTime();
  const restoreLimits = useLimits(profile.limits);
  try {
    return await new Simulation(profile, faults).run();
  } finally {
    restoreLimits();
    restoreTime();
  }
}

export class Simulation implements Recovered {
  readonly scheduler = new Scheduler(stepsMax);
  readonly history = new History();
  /** Only the bytes of workers take time. So the histories of other clients allow few orders. */
  readonly wires = new Wires(this.scheduler, (from, to) => ([from, to].includes('app') ? 1 : 0));
  readonly pool = new ConnectionPool(this.wires);
  readonly nodes: SimNode[];
  readonly links: Links;
  readonly nemesis: Nemesis;
  readonly invariants: Invariants;
  private readonly workloads: readonly Workload[];
  /** What the workloads have counted. */
  private readonly counts: Record<string, number> = {};

  constructor(
    readonly profile: Profile,
    private readonly faults: readonly Fault[],
  ) {
    const { seed } = profile;
    const { scheduler } = this;
    const watch: Links['watch'] = (packet) => this.checked(() => this.invariants.watch(packet));
    this.links = new Links(scheduler, stream(seed, 1), watch, profile.codec);
    this.setWeather(profile.loss, profile.duplicate, profile.delayMaxMs);
    this.nodes = this.makeNodes();
    if (profile.evicting && this.hasLeasesEverywhere)
      this.history.evictedMsMax = agreedLimits.leaseMs;
    this.invariants = new Invariants(this.nodes, 5, 97);
    this.nemesis = new Nemesis(this.nodes, this.links, scheduler);
    this.workloads = [
      ...this.makeClients(),
      ...profile.workloads.flatMap((name) => this.make(name)),
      ...(profile.olderNodes > 0 ? [new LevelOperator(this.optionsOf(299))] : []),
    ];
  }

  async run(): Promise<Report> {
    const { profile, scheduler, nemesis } = this;
    for (const node of this.nodes) node.start();
    nemesis.plan(this.faults);
    if (profile.wrongAtMs !== undefined)
      scheduler.after(profile.wrongAtMs, () =>
        this.invariants.wrongStates.damage(this.nodes, nemesis, profile.seed),
      );
    await scheduler.run(profile.faultsMs);
    nemesis.end();
    await this.recover();
    this.history.check();
    return this.report();
  }

  private setWeather(loss: number, duplicate: number, delayMaxMs: number): void {
    Object.assign(this.links, { loss, duplicate, delayMaxMs });
  }

  private makeNodes(): SimNode[] {
    const { voters, spares, seed, driftPpm, wildWalls, diskMs, olderNodes } = this.profile;
    const random = stream(seed, 2);
    return Array.from({ length: voters + spares }, (_, at) => {
      const node = new SimNode(`n${at + 1}`, {
        scheduler: this.scheduler,
        network: this.links.network,
        random: stream(seed, 100 + at),
        config: (id) => this.configOf(id),
        rate: 1 + (random(2 * driftPpm + 1) - driftPpm) / 1e6,
        diskMs,
        reaches: (from, to) => !this.links.isCut(from, to) && !this.links.isCut(to, from),
        onStep: (one) => this.checked(() => this.invariants.check(one)),
        onSnapshot: (one) => this.checked(() => this.invariants.checkDigest(one)),
        expectsMismatch: () => this.invariants.wrongStates.hasChangedState,
        clients: { wires: this.wires, region: 'nodes' },
      });
      if (at < olderNodes) Object.assign(node, { level: oldestPeer.level, wasOlder: true });
      if (wildWalls) node.wallOffsetMs = (random(1000) - 500) * 10_000;
      return node;
    });
  }

  /** Runs a check inside a node so that its error does not count as an error of the node. */
  private checked(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.scheduler.fail(error);
    }
  }

  private configOf(id: string): NodeConfig {
    const { voters, joinAsSpares } = this.profile;
    const first = this.nodes.slice(0, voters).map((node) => node.id);
    const isSpare = joinAsSpares && !first.includes(id);
    const joins = isSpare || this.nodes.find((node) => node.id === id)!.joins;
    const others = this.nodes.flatMap((node) => (node.id === id ? [] : [`${node.id}:1`]));
    return nodeConfig({
      id,
      initial: joins ? [] : first,
      join: joins ? others : [],
      isSpare,
      settings: new TinySettings(this.profile),
    });
  }

  private optionsOf(streamNumber: number): WorkloadOptions {
    const { scheduler, wires, history, nodes } = this;
    return { scheduler, wires, history, nodes, random: stream(this.profile.seed, streamNumber) };
  }

  private get hasLeasesEverywhere(): boolean {
    return this.profile.settings['read-consistency'] === 'lease-all';
  }

  private makeClients(): SimClient[] {
    const { clients, thinkMs, pipelineMax, patienceMs, evicting, settings } = this.profile;
    // Only nodes that get many reads have leases all the time.
    const readers = this.hasLeasesEverywhere ? 4 : 1;
    return Array.from({ length: clients === 0 ? 0 : clients + readers }, (_, at) => {
      const reads = at >= clients ? this.replicaReads : null;
      return new SimClient(
        {
          ...this.optionsOf(200 + at),
          thinkMs: at > clients ? 12 : thinkMs,
          pipelineMax,
          patienceMs,
          reads,
          evicting,
          evictPrefixes: settings['evict-prefixes']?.split(' ') ?? null,
          earliestExpiry: (ttlMs) => this.earliestExpiry(ttlMs),
          latestExpiry: (ttlMs) => this.latestExpiry(ttlMs),
        },
        String.fromCharCode(97 + at),
      );
    });
  }

  /** Returns no workload if its keys could be evicted. */
  private make(name: WorkloadName): Workload[] {
    const { profile } = this;
    const { evicting } = profile;
    const options = this.optionsOf(300 + workloadNames.indexOf(name));
    switch (name) {
      case 'once':
        return evicting ? [] : [new OnceClient(options)];
      case 'replacing':
        return evicting ? [] : [new ReplacingClient(options)];
      case 'queues':
        return evicting ? [] : [new QueueWorkload(options, profile)];
      case 'caches':
        return [new CachingClients(options, profile)];
      case 'fragments':
        return evicting ? [] : [new FragmentingClient(options)];
      case 'modules':
        return evicting ? [] : [new FilterClient(options), new DocumentClient(options)];
      case 'searches':
        return evicting ? [] : [new SearchClient(options)];
      case 'bulk':
        return [new BulkClients(options)];
      case 'users':
        return [new UserClients(options)];
    }
  }

  private get replicaReads(): 'linearizable' | 'local' | null {
    if (this.profile.settings['replica-reads'] !== 'local') return 'linearizable';
    return this.profile.evicting ? null : 'local';
  }

  /**
   * Returns the minimum lifetime of a key. It may be shorter than the TTL by the deviation of the
   * clocks and by the lag of the log time: a leader with a more accurate clock corrects this at
   * once, as does the first valid wall clock after a restart of all nodes. If wall clocks are wrong
   * by hours, the key may expire at any time.
   */
  private earliestExpiry(ttlMs: number): number {
    const { wildWalls, calm } = this.profile;
    if (wildWalls && !calm) return 0;
    return Math.max(0, ttlMs * 0.97 - (calm ? commitsMs : commitsMs + failoverMs));
  }

  /** read-after-end.ts has a stricter limit, as its links and disks are fast. */
  private latestExpiry(ttlMs: number): number | null {
    return this.profile.wildWalls ? null : ttlMs * 1.02 + commitsMs;
  }

  private async recover(): Promise<void> {
    const { profile, nodes, links, scheduler } = this;
    const random = stream(profile.seed, 3);
    const survivors = profile.healAll ? nodes : chooseSurvivors(nodes, random);
    this.setWeather(0, 0, 2);
    leaveBroken(nodes, survivors, links, random);
    keepUp(survivors, scheduler);
    for (const workload of this.workloads) workload.moveTo(survivors);
    const before = this.invariants.safety.highestCommit;
    const progress = () => {
      const ready = this.nemesis.leader?.core?.readyToServe === true;
      return ready && this.invariants.safety.highestCommit > before + 1;
    };
    await this.reach('progress', progressMs + this.catchUpMs, progress);
    for (const workload of this.workloads) workload.stop();
    if (profile.wrongAtMs !== undefined) {
      const outcome = () => this.invariants.wrongStates.outcome(nodes, this.nemesis.leader, before);
      await this.reach('repair', agreementMs + this.catchUpMs, () => outcome() !== null);
      this.counts[outcome()!] = 1;
    }
    // Jobs for the workers of a node return only when the leader has no connection to it.
    links.disconnectSilent(nodes);
    await this.readAll(survivors, false);
    for (const workload of this.workloads)
      Object.assign(this.counts, await workload.finish?.(this));
    if (survivors.length === nodes.length) await this.agree();
    // Operations in flight may still become writes whose whole TTL lies ahead.
    await scheduler.run(Math.max(scheduler.now, links.quietAt) + longestTtlMs * 1.1);
    // This does not read keys, as reads would log the time.
    const keysLeft = () => this.nemesis.leader?.parts?.state.machine.keyspace.stats.keysWithTtl;
    await this.reach('end of the keys that are due', progressMs, () => keysLeft() === 0);
    await this.readAll(survivors, true);
  }

  /**
   * The time for a node to catch up, which may need the whole log entry by entry over a slow link.
   */
  private get catchUpMs(): number {
    return (this.invariants.safety.highestCommit * slowAnswerMs) / nodeLimits.inflightAppendsMax;
  }

  waitFor(ms: number, isMet: () => boolean): Promise<boolean> {
    return this.scheduler.run(this.scheduler.now + ms, isMet);
  }

  async ask(command: Command): Promise<Reply> {
    let answer: Reply | undefined;
    const send = () => {
      if (answer !== undefined) return;
      const { leader } = this.nemesis;
      if (leader !== null) {
        this.pool.ask(leader, command, (reply) => {
          if (!(reply instanceof ErrorReply)) answer = reply;
        });
      }
      this.scheduler.after(retryMs, send);
    };
    send();
    const withinMs = progressMs + this.catchUpMs;
    await this.reach(`answer to ${command[0]}`, withinMs, () => answer !== undefined);
    return answer!;
  }

  private async reach(what: string, withinMs: number, reached: () => boolean): Promise<void> {
    if (await this.waitFor(withinMs, reached)) return;
    throw new SimFailure('liveness', `no ${what} within ${withinMs} ms: ${this.describe()}`);
  }

  private async readAll(survivors: readonly SimNode[], expired: boolean): Promise<void> {
    const reader = new LastReader({
      scheduler: this.scheduler,
      history: this.history,
      pool: this.pool,
      leader: () => this.nemesis.leader,
      evicting: this.profile.evicting,
      expired,
    });
    await this.reach('answer to the last reads', progressMs + survivors.length, () => reader.done);
  }

  /** Checks requirement 57: all members reach the same index with the same digest. */
  private async agree(): Promise<void> {
    const same = () => {
      const core = this.nemesis.leader?.core;
      if (core === undefined || core === null || !core.readyToServe) return false;
      const { members, outgoing } = core.configuration;
      const all = members.map(({ id }) => this.nodes.find((node) => node.id === id)!);
      const index = core.lastLogIndex;
      const equal = all.every((node) => node.core?.lastApplied === index);
      return equal && outgoing.length === 0;
    };
    await this.reach('agreement of all', agreementMs, same);
    for (const node of this.nodes) if (node.core !== null) this.invariants.checkDigest(node);
  }

  private describe(): string {
    return this.nodes
      .map(({ id, core, up, paused }) => {
        if (core === null) return `${id} ${up ? 'without log' : 'down'}`;
        const { role, term, commitIndex, lastLogIndex, lastApplied, configuration } = core;
        const { voters, learners } = configuration;
        return (
          `${id}${paused ? ' paused' : ''} ${role} t${term} ${lastApplied}/${commitIndex}/` +
          `${lastLogIndex} of ${voters.join('')}+${learners.join('')}`
        );
      })
      .join(', ');
  }

  private report(): Report {
    const { scheduler, invariants, history, links, nemesis, nodes } = this;
    for (const node of nodes) {
      // A spare may still be loading a snapshot, and has no keys until it is done.
      if (node.core === null || node.parts!.state.machine.keyspace.isReleased) continue;
      scheduler.traceText(invariants.checkDigest(node));
    }
    scheduler.trace(invariants.safety.highestCommit);
    return {
      seed: this.profile.seed,
      trace: scheduler.traceHash,
      steps: scheduler.steps,
      elections: invariants.elections,
      snapshots: nodes.reduce((sum, node) => sum + node.snapshots, 0),
      operations: history.operations.length,
      packets: links.packets,
      leaseReads: nodes.reduce((sum, { parts }) => sum + (parts?.report.leases().reads ?? 0), 0),
      undecided: history.undecided,
      virtualMs: scheduler.now,
      voters: (nemesis.leader?.core?.configuration.voters ?? []).join(),
      ...nemesis.covered,
      ...this.counts,
    };
  }
}
