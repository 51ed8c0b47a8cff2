/** A cluster of whole nodes in a scenario, and the faults of its network. */

import { onTestFinished, TestRunner } from 'vitest';
import type { Feature } from '../../../src/features/feature.js';
import { defaultClientPort, peerPortOffset } from '../../../src/settings/node-config.js';
import { Links } from '../sim/links.js';
import { stream } from '../sim/profile.js';
import { SimDisk } from '../sim/sim-disk.js';
import { type Scenario, scenario, testRegion, until, waitFor } from './scenario.js';
import { ScenarioNode } from './scenario-node.js';
import type { Given } from './test-node.js';

export interface ClusterOptions {
  /** The number of nodes. The default is three. */
  readonly nodes?: number;
  /** Flags and settings of all nodes, or of each by its id. */
  readonly set?: Given | ((id: string) => Given);
  /** The level of the version that the nodes run at first. The default is the newest. */
  readonly level?: number;
  /** Chooses other delays and random values. */
  readonly seed?: number;
  /** The features of the nodes. The default is all. */
  readonly features?: readonly Feature[];
}

/** The distance between the ports of two clusters. */
const portsPerCluster = 100;

export class Cluster {
  /** All nodes, including those that are down: n1, n2 and so on. */
  readonly nodes: ScenarioNode[] = [];
  /** The network between the nodes, with its delays and losses. */
  readonly links: Links;
  private readonly basePort: number;
  private readonly seed: number;

  constructor(
    readonly scenario: Scenario,
    private readonly options: ClusterOptions,
  ) {
    const { nodes = 3, seed = 1 } = options;
    let basePort = defaultClientPort;
    while (scenario.basePorts.has(basePort)) basePort += portsPerCluster;
    scenario.basePorts.add(basePort);
    [this.basePort, this.seed] = [basePort, seed];
    this.links = new Links(scenario.scheduler, stream(seed, -basePort), () => {}, true);
    const members = Array.from(
      { length: nodes },
      (_, at) => `n${at + 1}=127.0.0.1:${basePort + at + peerPortOffset}`,
    );
    for (let at = 0; at < nodes; at++) this.place({ 'initial-cluster': members.join(',') });
  }

  /** Prepares one more node without starting it. By default it will join the others. */
  place(given: Given = this.joining()): ScenarioNode {
    const { scenario, links, seed, nodes } = this;
    const { set, level } = this.options;
    const id = `n${nodes.length + 1}`;
    const node = new ScenarioNode(id, {
      features: this.options.features,
      scenario,
      links,
      seed,
      port: this.basePort + nodes.length,
      given: { ...(typeof set === 'function' ? set(id) : set), ...given },
    });
    if (level !== undefined) node.sim.level = level;
    nodes.push(node);
    return node;
  }

  /** Returns the flag with which a node joins this cluster. */
  joining(): Given {
    return { join: this.nodes.map(({ peerAddress }) => peerAddress).join(',') };
  }

  node(id: string): ScenarioNode {
    const found = this.nodes.find((node) => node.id === id);
    if (found === undefined) throw new Error(`there is no node ${id}`);
    return found;
  }

  get urls(): string[] {
    return this.nodes.map(({ url }) => url);
  }

  /** The leader of the newest term. Throws if there is none: await ready() after a fault. */
  get leader(): ScenarioNode {
    const { leaderOrNull } = this;
    if (leaderOrNull === null) throw new Error('the cluster has no leader');
    return leaderOrNull;
  }

  /** The running nodes other than the leader. */
  get followers(): ScenarioNode[] {
    const { leader } = this;
    return this.nodes.filter((node) => node !== leader && node.isRunning);
  }

  private get leaderOrNull(): ScenarioNode | null {
    const leaders = this.nodes.filter(({ sim }) => sim.core?.role === 'leader');
    return leaders.sort((a, b) => b.sim.core!.term - a.sim.core!.term)[0] ?? null;
  }

  /**
   * Waits until a leader serves, and all nodes that can hear it follow it and have applied what it
   * had committed. A leader that is paused or has no majority does not count. Returns the leader.
   */
  async ready(): Promise<ScenarioNode> {
    let [known, index]: [ScenarioNode | null, number] = [null, 0];
    await until(() => {
      const leader = this.leaderOrNull;
      const core = leader?.sim.core;
      if (leader === null || core?.readyToServe !== true) return false;
      const near = this.nodes.filter((node) => this.canTalk(leader, node));
      const voters = near.filter(({ id }) => core.configuration.voters.includes(id));
      if (2 * voters.length <= core.configuration.voters.length) return false;
      if (known !== leader) [known, index] = [leader, core.lastLogIndex];
      const follows = ({ sim, machine, parts }: ScenarioNode) =>
        sim.core?.leader === leader.id &&
        machine.appliedIndex >= index &&
        parts.sharedSettings.settingsKnown === 'current';
      return near.every(follows);
    });
    return known!;
  }

  private canTalk(one: ScenarioNode, other: ScenarioNode): boolean {
    const works = ({ isRunning, sim }: ScenarioNode) => isRunning && !sim.paused;
    const isCut = this.links.isCut(one.id, other.id) || this.links.isCut(other.id, one.id);
    return works(one) && works(other) && !isCut;
  }

  /** Transfers the leadership, by default to the first follower. Returns the new leader. */
  async changeLeader(to?: ScenarioNode): Promise<ScenarioNode> {
    const leader = await this.ready();
    const target = to ?? this.followers[0]!;
    if (target === leader) return leader;
    this.scenario.story.tell(`the leadership is transferred to ${target.region}`);
    // After a fault the leader needs a moment to notice that the node is reachable again.
    await waitFor('the transfer', async () => {
      const outcome = await leader.sim.membership!.transferLeadership(target.id);
      if (outcome.kind !== 'done') throw new Error(JSON.stringify(outcome));
      return true;
    });
    return this.ready();
  }

  /** Waits until the running nodes have applied the same entries, and compares their states. */
  async equalDigest(): Promise<string> {
    const running = this.nodes.filter(({ isRunning }) => isRunning);
    const digests = await waitFor('equal applied indexes', async () => {
      const replies = await Promise.all(running.map((node) => node.command('TGCACHE', 'APPLIED')));
      const pairs = replies as [number, string][];
      return pairs.every(([index]) => index === pairs[0]![0]) ? pairs.map((pair) => pair[1]) : null;
    });
    if (new Set(digests).size > 1) throw new Error(`the digests differ: ${digests}`);
    return digests[0]!;
  }

  /** Loses everything that two nodes send each other, without telling them. */
  cut(one: ScenarioNode, other: ScenarioNode): void {
    this.scenario.story.tell(`${one.region} and ${other.region} are cut off from each other`);
    this.links.cut(one.id, other.id);
    this.links.cut(other.id, one.id);
  }

  /** Cuts a node off from all other nodes. Its clients still reach it. */
  isolate(node: ScenarioNode): void {
    for (const other of this.nodes) if (other !== node) this.cut(node, other);
  }

  /** Holds back everything between a node and the clients of the test, until heal(). */
  cutClients(node: ScenarioNode): void {
    this.scenario.story.tell(`${node.region} is cut off from its clients`);
    this.scenario.wires.cut(testRegion, node.region);
    this.scenario.wires.cut(node.region, testRegion);
  }

  /** Replaces the cluster by an empty one. If it keeps its id, it is as if all disks went back. */
  async rebuild(keepsId = false): Promise<void> {
    for (const node of this.nodes) {
      const { incarnation, scheduler, random } = node.disk;
      node.wipe();
      if (keepsId) node.sim.disk = new SimDisk(incarnation, scheduler, random);
    }
    await Promise.all(this.nodes.map((node) => node.start()));
    await this.ready();
    await until(() => this.nodes.every(({ group, sim }) => group.level === sim.level));
  }

  /** Ends all cuts. */
  heal(): void {
    const { story, wires } = this.scenario;
    story.tell('the network is healed');
    for (const one of this.nodes) {
      for (const other of this.nodes) this.links.heal(one.id, other.id);
      wires.heal(testRegion, one.region);
      wires.heal(one.region, testRegion);
    }
  }

  /** Ends the nodes and their clients, and after the last cluster the scenario. */
  end(): void {
    const { scenario } = this;
    for (const node of this.nodes) node.closeClients();
    for (const node of this.nodes) node.sim.crash(false);
    scenario.basePorts.delete(this.basePort);
    if (scenario.basePorts.size === 0) scenario.end();
  }
}

/**
 * Prepares a cluster without starting its nodes. It ends with the test that has asked for it, or
 * with the file if `beforeAll` has.
 */
export function placeCluster(options: ClusterOptions = {}): Cluster {
  const cluster = new Cluster(scenario(), options);
  if (TestRunner.getCurrentTest() !== undefined) onTestFinished(() => cluster.end());
  return cluster;
}

/** Starts a cluster, and resolves when all nodes follow n1 and have the first settings. */
export async function startCluster(options: ClusterOptions = {}): Promise<Cluster> {
  const cluster = placeCluster(options);
  await Promise.all(cluster.nodes.map((node) => node.start()));
  await cluster.changeLeader(cluster.nodes[0]);
  await until(() => cluster.nodes.every(({ group, sim }) => group.level === sim.level));
  // Until a node has logged its configuration, a restart with another one isn't an edit.
  await until(() => cluster.nodes.every(({ server }) => !server.editedSettings.isUndecided));
  await cluster.ready();
  return cluster;
}

/** Starts a cluster of one node, and returns the node. */
export async function startNode(set: Given = {}): Promise<ScenarioNode> {
  return (await startCluster({ nodes: 1, set })).leader;
}
