/** One of several linked clusters: its nodes, the network between them, and what they agree on. */
import * as features from '../../../../src/features/features.js';
import { isPending } from '../../../../src/features/links/lines.js';
import { digestOf, type PrefixDigest } from '../../../../src/features/links/prefix-digest.js';
import { prefixStatesIn } from '../../../../src/features/links/prefix-states.js';
import { decodePrefix } from '../../../../src/statemachine/bytes/prefixes.js';
import { type Home, versionSetting } from '../../../../src/statemachine/parts/links/homes.js';
import type { StateMachine } from '../../../../src/statemachine/state-machine.js';
import { Nemesis } from '../faults.js';
import { Invariants } from '../invariants.js';
import { Links } from '../links.js';
import { nodeConfig, TinySettings } from '../node-config.js';
import { stream } from '../profile.js';
import type { Scheduler } from '../scheduler.js';
import { SimNode } from '../sim-node.js';
import type { Wires } from '../wires.js';
import type { LinkedProfile } from './linked-profile.js';

/** States are hashed and logs compared seldom, as the other simulator does that often. */
const digestEvery = 50;
const matchEvery = 997;

export interface RegionOptions {
  readonly name: string;
  /** The number of this cluster, from 0 on. */
  readonly number: number;
  readonly profile: LinkedProfile;
  readonly scheduler: Scheduler;
  readonly wires: Wires;
  /** Called when the home of a prefix has changed in the log of this cluster. */
  readonly onHomes: () => void;
}

export class Region {
  readonly name: string;
  readonly nodes: readonly SimNode[];
  readonly network: Links;
  /** The homes after the last entry that any node has applied, also its own without links. */
  readonly homes = new Map<string, Home>();
  /** The prefixes whose links have not joined a line yet. */
  readonly pending = new Set<string>();
  /** Number of links that are removed. Their prefixes come through a cluster that may be behind. */
  detours = 0;
  /** Number of these links that are back. Keys may be older than what was read before. */
  endedDetours = 0;
  private version: string | null = null;
  private newestIndex = 0;
  private readonly invariants: Invariants;
  private readonly nemesis: Nemesis;

  constructor(private readonly options: RegionOptions) {
    const { name, number, profile, scheduler, wires } = options;
    const { seed } = profile;
    this.name = name;
    this.network = new Links(
      scheduler,
      stream(seed, 10 + number),
      (packet) => {
        this.checked(() => this.invariants.watch(packet));
      },
      false,
    );
    this.network.delayMaxMs = 2;
    const ids = Array.from({ length: profile.sizes[number]! }, (_, at) => `${name}${at + 1}`);
    this.nodes = ids.map(
      (id, at) =>
        new SimNode(id, {
          scheduler,
          network: this.network.network,
          random: stream(seed, 100 + 10 * number + at),
          config: () =>
            nodeConfig({
              id,
              initial: ids,
              join: [],
              isSpare: false,
              settings: new TinySettings({
                settings: profile.settings[number]!,
                snapshotBytes: profile.snapshotBytes,
              }),
            }),
          rate: 1,
          diskMs: 1,
          reaches: (from, to) => !this.network.isCut(from, to) && !this.network.isCut(to, from),
          onStep: (node) => this.checked(() => this.check(node)),
          clients: { wires, region: name },
        }),
    );
    this.invariants = new Invariants(this.nodes, digestEvery, matchEvery);
    this.nemesis = new Nemesis(this.nodes, this.network, scheduler);
  }

  private checked(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.options.scheduler.fail(error);
    }
  }

  private check(node: SimNode): void {
    this.invariants.check(node);
    const machine = node.parts?.state.machine;
    if (machine === undefined || machine.appliedIndex <= this.newestIndex) return;
    this.newestIndex = machine.appliedIndex;
    const version = machine.clusterSetting(versionSetting);
    if (version === this.version) return;
    this.version = version;
    this.homes.clear();
    this.pending.clear();
    for (const [prefix] of this.options.profile.prefixes) {
      const { home, past } = prefixStatesIn(machine)(prefix);
      const known = home === null || isPending(home) ? past.home : home;
      if (known !== undefined) this.homes.set(prefix, known);
      if (isPending(home)) this.pending.add(prefix);
    }
    this.options.onHomes();
  }

  /** The leader, if it is ready; otherwise null. */
  get leader(): SimNode | null {
    const { leader } = this.nemesis;
    return leader?.core?.readyToServe === true && !leader.paused ? leader : null;
  }

  /** The state of the leader, if it has applied its whole log. */
  get machine(): StateMachine | null {
    const { leader } = this;
    if (leader === null || leader.core!.lastApplied < leader.core!.lastLogIndex) return null;
    return leader.parts!.state.machine;
  }

  /** Describes the links of this cluster and its homes, to explain a failure. */
  describe(): string {
    const machine = this.nodes.map((node) => node.parts?.state.machine).find((each) => each);
    const settings = machine?.clusterSettings('link').map((pair) => pair.join('=')) ?? [];
    const statuses = this.nodes
      .flatMap(({ host }) => host?.server.use(features.links).linkClients.statuses ?? [])
      .map((status) => JSON.stringify(status));
    return [this.name, ...settings.sort(), ...statuses].join('\n  ');
  }

  /** Returns the digest of all keys under a prefix, or of one key if `prefix` is its name. */
  async digest(machine: StateMachine, prefix: string): Promise<PrefixDigest> {
    const clock = { monotonicMs: () => 0, nextIteration: (run: () => void) => run() };
    const group = { keyspace: () => machine.keyspace, untilKeys: async () => {} };
    const { signal } = new AbortController();
    return (await digestOf({ group, clock }, decodePrefix(prefix), signal))!;
  }

  /** Returns when each key under a prefix expires, in Unix ms; 0 means never. */
  deadlines({ keyspace }: StateMachine, prefix: string): ReadonlyMap<string, number> {
    const found = new Map<string, number>();
    for (let slot = 0; slot < keyspace.recordLimit; slot++) {
      if (!keyspace.isLive(slot)) continue;
      const start = keyspace.keyStart(slot);
      const bytes = keyspace.keyBuffer(slot).subarray(start, start + keyspace.keyLength(slot));
      const key = Buffer.from(bytes).toString();
      const dueMs = keyspace.dueMs(slot);
      if (key.startsWith(prefix)) found.set(key, dueMs === 0 ? 0 : dueMs + keyspace.wallAheadMs);
    }
    return found;
  }

  /** Ends the faults of the network, and from now on restarts processes that end. */
  heal(): void {
    this.options.scheduler.after(100, () => this.heal());
    for (const one of this.nodes) {
      for (const other of this.nodes) this.network.heal(one.id, other.id);
      one.resume();
      one.start();
    }
  }
}
