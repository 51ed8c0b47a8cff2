/**
 * Requirement 64: at the end a majority is healed, and the other nodes stay broken in their present
 * state or a worse one. The newest configurations on all nodes determine what is a majority.
 */
import type { Configuration, NodeId } from '../../../src/raft/types.js';
import type { Links } from './links.js';
import type { Scheduler } from './scheduler.js';
import type { SimDisk } from './sim-disk.js';
import type { SimNode } from './sim-node.js';

type Stored = Pick<SimDisk['memory']['durable'], 'entries' | 'base' | 'snapshots'>;

/**
 * Returns a random set of nodes that is a majority in every configuration, or all nodes if there is
 * no smaller one.
 */
export function chooseSurvivors(
  nodes: readonly SimNode[],
  random: (bound: number) => number,
): readonly SimNode[] {
  const configurations = nodes.flatMap((node) => newestOn(node));
  for (let tries = 0; tries < 20; tries++) {
    const some = nodes.filter(() => random(3) > 0);
    if (some.length === nodes.length) continue;
    if (configurations.every((configuration) => isMajority(some, configuration))) return some;
  }
  return nodes;
}

/** Heals everything between the survivors and makes the faults of the others worse. */
export function leaveBroken(
  nodes: readonly SimNode[],
  survivors: readonly SimNode[],
  links: Links,
  random: (bound: number) => number,
): void {
  for (const one of survivors) {
    for (const other of nodes) {
      links.unclog(one.id, other.id);
      if (!survivors.includes(other)) continue;
      links.heal(one.id, other.id);
    }
  }
  for (const node of nodes) if (!survivors.includes(node)) breakForEver(node, nodes, links, random);
}

/** Restarts ended processes repeatedly, as a process supervisor does. */
export function keepUp(survivors: readonly SimNode[], scheduler: Scheduler): void {
  for (const node of survivors) {
    node.diskFull = false;
    node.disk.memory.failAt = Number.POSITIVE_INFINITY;
    node.disk.crashAfterSteps = Number.POSITIVE_INFINITY;
    node.disk.syncFailsIn = Number.POSITIVE_INFINITY;
    node.disk.delayMs = 3;
    node.disk.release();
    node.applyMs = 0;
    node.resume();
    node.start();
  }
  scheduler.after(100, () => keepUp(survivors, scheduler));
}

function breakForEver(
  node: SimNode,
  nodes: readonly SimNode[],
  links: Links,
  random: (bound: number) => number,
): void {
  const others = nodes.filter((one) => one !== node);
  switch (random(5)) {
    case 0:
      return node.crash(true);
    case 1:
      return node.pause();
    case 2:
      for (const { id } of others) links.cut(node.id, id);
      return;
    case 3:
      for (const { id } of others) links.cut(id, node.id);
      return;
    default:
      for (const { id } of others) {
        if (random(2) === 0) links.cut(node.id, id);
        else links.clog(id, node.id, 60);
      }
  }
}

/** Returns the newest configurations of the node, including those that may still be undone. */
function newestOn(node: SimNode): Configuration[] {
  const found = configurationsOf(node.disk.memory.state);
  // This one is being written, or is already on other nodes.
  if (node.core !== null) found.push(node.core.configuration);
  return found.slice(-3);
}

/** Returns the newest configuration that a power loss cannot undo, or null if there is none. */
export function lastDurable(node: SimNode): Configuration | null {
  return configurationsOf(node.disk.memory.durable).at(-1) ?? null;
}

function configurationsOf({ entries, base, snapshots }: Stored): Configuration[] {
  const found = [base, ...snapshots.map(({ meta }) => meta)].flatMap((meta) =>
    meta === null ? [] : [meta.configuration],
  );
  for (const { configuration } of entries) if (configuration !== null) found.push(configuration);
  return found;
}

/** Returns true if the nodes are a majority, even after the leader has promoted the learners. */
function isMajority(some: readonly SimNode[], configuration: Configuration): boolean {
  const { voters: now, outgoing, learners } = configuration;
  return [now, outgoing, [...now, ...learners]].every((voters) => {
    const there = voters.filter((id) => some.some((node) => isIt(node, id, configuration)));
    return voters.length === 0 || there.length * 2 > voters.length;
  });
}

function isIt(node: SimNode, id: NodeId, { members }: Configuration): boolean {
  const member = members.find((one) => one.id === id);
  return node.id === id && member?.incarnation === node.disk.incarnation && !node.disk.flipped;
}
