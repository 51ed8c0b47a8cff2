/** One shard: its nodes, the network between them, and the newest state of its log. */
import type { ShardState } from '../../../../src/statemachine/api/shards.js';
import type { StateMachine } from '../../../../src/statemachine/state-machine.js';
import { Nemesis } from '../faults.js';
import { Invariants } from '../invariants.js';
import { Links } from '../links.js';
import { nodeConfig, TinySettings } from '../node-config.js';
import { stream } from '../profile.js';
import { SimNode } from '../sim-node.js';
import { keepUp, leaveBroken } from '../survivors.js';
import type { Wires } from '../wires.js';

const digestEvery = 40;
const matchEvery = 997;
/** One entry may store moved values and replace them, so that no check sees them as keys. */
const unseenBytes = 32 * 1024;

interface ShardPlans {
  readonly seed: number;
  readonly snapshotBytes: number;
  readonly loss: number;
  readonly shards: readonly {
    readonly size: number;
    readonly settings: Readonly<Record<string, string>>;
    readonly wallOffsetMs: number;
  }[];
}

export class SimShard {
  readonly name: string;
  readonly nodes: readonly SimNode[];
  readonly nemesis: Nemesis;
  /** The state after the last entry that any node has applied. */
  state: ShardState | null = null;
  machine: StateMachine | null = null;
  private settingsVersion = 0;
  /** Number of keys that were evicted until then. */
  evicted = 0;
  /** Number of times that a node has begun with a snapshot that has hidden keys. */
  loadsWithinSteps = 0;
  /** The nodes that are started again whenever they end. */
  private readonly supervised: SimNode[] = [];
  private newestIndex = 0;
  private readonly machines = new WeakSet<object>();
  readonly links: Links;
  private readonly invariants: Invariants;

  constructor(
    private readonly number: number,
    private readonly profile: ShardPlans,
    private readonly wires: Wires,
    private readonly onChange: (shard: SimShard, before: ShardState | null) => void,
    private readonly onSettings: (shard: SimShard) => void,
  ) {
    const { scheduler } = wires;
    const { seed, shards, snapshotBytes, loss } = profile;
    const { size, settings, wallOffsetMs } = shards[number]!;
    this.name = String.fromCharCode(97 + number);
    const watch: Links['watch'] = (packet) => this.checked(() => this.invariants.watch(packet));
    const links = new Links(scheduler, stream(seed, 10 + number), watch, false);
    this.links = Object.assign(links, { delayMaxMs: 2, loss, duplicate: loss });
    const ids = Array.from({ length: size }, (_, at) => `${this.name}${at + 1}`);
    this.nodes = ids.map((id, at) => {
      const others = ids.flatMap((other) => (other === id ? [] : [`${other}:1`]));
      const node: SimNode = new SimNode(id, {
        scheduler,
        network: links.network,
        rate: 1,
        diskMs: 1,
        random: stream(seed, 100 + 10 * number + at),
        config: () =>
          nodeConfig({
            id,
            isSpare: false,
            settings: new TinySettings({ settings, snapshotBytes }),
            ...(node.joins ? { initial: [], join: others } : { initial: ids, join: [] }),
          }),
        reaches: (from, to) => !links.isCut(from, to) && !links.isCut(to, from),
        onStep: () => this.checked(() => this.check(node)),
        clients: { wires, region: this.name },
      });
      node.wallOffsetMs = wallOffsetMs;
      return node;
    });
    this.invariants = new Invariants(this.nodes, digestEvery, matchEvery, unseenBytes);
    this.nemesis = new Nemesis(this.nodes, links, scheduler);
  }

  private checked(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.wires.scheduler.fail(error);
    }
  }

  private check(node: SimNode): void {
    this.invariants.check(node);
    this.observe(node);
  }

  /** A node may also apply entries between its events, when a promise continues. */
  refresh(): void {
    for (const node of this.nodes) this.observe(node);
  }

  private observe(node: SimNode): void {
    const machine = node.parts?.state.machine;
    if (machine === undefined) return;
    if (!this.machines.has(machine)) {
      this.machines.add(machine);
      if (machine.keyspace.slots.mayHide) this.loadsWithinSteps++;
    }
    if (machine.appliedIndex <= this.newestIndex) return;
    this.newestIndex = machine.appliedIndex;
    this.evicted = machine.keyspace.stats.evicted;
    const before = this.state;
    this.state = machine.shards.state;
    const isNew = machine !== this.machine || machine.settingsVersion !== this.settingsVersion;
    [this.machine, this.settingsVersion] = [machine, machine.settingsVersion];
    if (this.state !== before) this.onChange(this, before);
    if (isNew) this.onSettings(this);
  }

  heal(): void {
    const { nodes, links } = this;
    this.nemesis.end();
    links.loss = 0;
    leaveBroken(nodes, nodes, links, () => 0);
    this.supervised.push(...nodes);
    keepUp(this.supervised, this.wires.scheduler);
  }

  /** Ends all nodes for good. Returns an empty cluster of one node, which does not run yet. */
  replace(): SimShard {
    const { number, profile, wires, onChange, onSettings } = this;
    for (const node of this.supervised.splice(0)) node.crash(false);
    const shards = profile.shards.map((shard) => ({ ...shard, size: 1 as const }));
    return new SimShard(
      number,
      { ...profile, shards, seed: profile.seed + 1 },
      wires,
      onChange,
      onSettings,
    );
  }

  /** True if all members have applied the whole log. */
  get agrees(): boolean {
    const core = this.nemesis.leader?.core;
    if (!core?.readyToServe) return false;
    const hasAll = (node: SimNode) => node.core?.lastApplied === core.lastLogIndex;
    return core.configuration.members.every(({ id }) =>
      this.nodes.some((node) => node.id === id && hasAll(node)),
    );
  }

  checkDigests(): void {
    for (const node of this.nodes) {
      if (node.core !== null) this.wires.scheduler.traceText(this.invariants.checkDigest(node));
    }
  }

  describe(): string {
    const nodes = this.nodes.map(({ id, core }) => `${id} ${core?.role} ${core?.lastApplied}`);
    const moves = this.state?.moves.filter(({ isOver }) => !isOver);
    const shards = this.state?.shards.map(({ nodes }) => nodes.map(({ id }) => id).join());
    return `${nodes.join(', ')}: ${JSON.stringify({ ...this.state, moves, shards })}`;
  }
}
