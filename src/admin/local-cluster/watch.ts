/**
 * Prints what happens while `cluster start` runs in the foreground: nodes that exit, pause or come
 * back, and new leaders.
 */
import type { ChildProcess } from 'node:child_process';
import { leaderOf, type NodeStatus } from '../client/status.js';
import { clusterCommand } from '../own-command.js';
import { type NodeLocation, readClusterFile } from './cluster-file.js';
import type { LocalCluster } from './local-cluster.js';
import { lastLogLine, pidOf } from './node-process.js';

/** The maximum number of characters shown from a node's last log line. */
const longestLine = 300;

export class Watch {
  private readonly children = new Map<string, ChildProcess>();
  private readonly states = new Map<string, string>();
  private leader = '';

  constructor(private readonly cluster: LocalCluster) {}

  /** Registers a process that this one started, so that its exit code is known. */
  owns(location: NodeLocation, child: ChildProcess): void {
    this.children.set(location.id, child);
  }

  start(nodes: readonly NodeStatus[]): void {
    for (const node of nodes) this.states.set(node.node, condition(node));
    this.leader = leaderText(nodes);
  }

  /** Prints what has changed since the previous call. */
  look(nodes: readonly NodeStatus[]): void {
    for (const [at, location] of this.cluster.locations.entries()) {
      // The command that is removing the node reports on it, so we don't.
      if (this.cluster.isRemoved(location)) continue;
      const now = condition(nodes[at]!);
      this.forgetEnded(location);
      if (now === this.states.get(location.id)) continue;
      if (now === 'down' && this.isEnding(location.id)) continue;
      this.states.set(location.id, now);
      this.cluster.say(this.describe(location, now));
    }
    const leader = leaderText(nodes);
    if (leader === '' || leader === this.leader) return;
    this.leader = leader;
    this.cluster.say(leader);
  }

  /** Returns whether all nodes were stopped on purpose, with `cluster stop` in another terminal. */
  wasStopped(): boolean {
    if (this.cluster.running().length > 0) return false;
    const file = readClusterFile(this.cluster.dir);
    return file === null || file.state === 'stopped';
  }

  private describe(location: NodeLocation, now: string): string {
    const { id } = location;
    if (now === 'up') return `${id} is up`;
    if (now === 'removed') return this.cluster.removedError(location).message;
    const command = (word: string) => clusterCommand(this.cluster.dir, word, id);
    if (now === 'replaced') {
      return `a spare has replaced ${id}; to make ${id} a spare: ${command('restart')}`;
    }
    if (now === 'paused') return `${id} is paused; to resume it: ${command('resume')}`;
    const last = lastLogLine(location).slice(0, longestLine);
    return [
      `${id} exited${this.howEnded(id)}; its last log line: ${last}`,
      `  to start it again: ${command('restart')}`,
    ].join('\n');
  }

  /**
   * Returns true until our child's exit code is available. That happens shortly after the process
   * exits, so the event has to wait for the next check.
   */
  private isEnding(id: string): boolean {
    const child = this.children.get(id);
    return child !== undefined && child.exitCode === null && child.signalCode === null;
  }

  /** Forgets the old exit code once another command has restarted the node. */
  private forgetEnded(location: NodeLocation): void {
    if (!this.isEnding(location.id) && pidOf(location) !== null) this.children.delete(location.id);
  }

  private howEnded(id: string): string {
    const child = this.children.get(id);
    if (child?.signalCode) return ` (${child.signalCode})`;
    return child?.exitCode == null ? '' : ` (exit code ${child.exitCode})`;
  }
}

const events: readonly NodeStatus['role'][] = ['down', 'removed', 'replaced', 'paused'];

/** Maps all other roles to `up`, so that a slow reply isn't reported as an event. */
function condition({ role }: NodeStatus): string {
  return events.includes(role) ? role : 'up';
}

function leaderText(nodes: readonly NodeStatus[]): string {
  const leader = leaderOf(nodes);
  return leader === null ? '' : `${leader.node} is the leader in term ${leader.term}`;
}
