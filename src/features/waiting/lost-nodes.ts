/**
 * Handles the blocked clients of nodes that the leader can't reach. At first, the leader just skips
 * them. After a while, it gives up on the node's process: the elements handed out to that process
 * are put back, and its clients are removed from the wait queue.
 */

import type { Group } from '../../group/group.js';
import { LogWriter } from '../../group/log-writer.js';
import { canAnswer } from '../../group/nodes.js';
import type { Clock } from '../../ports.js';
import type { SettingsAccess } from '../../settings/settings-access.js';
import { nodeOfProcess, settleSpec } from '../../statemachine/api/waiting.js';
import { lostOutcome } from './settlement.js';

export interface LostNodesParts {
  readonly nodeId: string;
  readonly group: Group;
  readonly clock: Clock;
  readonly settings: SettingsAccess;
}

/**
 * Number of election timeouts after which the leader takes back a lost node's elements. That is
 * safe, because a node that loses contact stops replying with elements after half a timeout.
 */
const lostElections = 1.5;

/** Each term as leader uses a new instance. */
export class LostNodes {
  /** True when this leader has applied all entries of earlier leaders. */
  isReady = false;
  private readying: Promise<boolean> | null = null;
  private readonly writer: LogWriter;
  /**
   * The IDs of the nodes that are disconnected, or are turning clients away (as with a hung disk).
   */
  private absent: readonly string[] = [];
  /** Monotonic time at which the node of a process was first found to be absent. */
  private readonly absentSince = new Map<string, number>();
  /** The processes whose SETTLE from giveUp() has been proposed, but not applied yet. */
  private readonly givingUp = new Set<string>();
  /** A log index at or after the last SETTLE that gave up on a process, under any leader. */
  private givenUpIndex = 0;

  constructor(private readonly parts: LostNodesParts) {
    this.writer = new LogWriter(parts.group, parts.clock);
  }

  /** Resolves to `isReady`. The callers continue in the order of their calls. */
  ready(): Promise<boolean> {
    const { group } = this.parts;
    this.readying ??= group.catchUp().then((isSure) => {
      if (isSure) this.givenUpIndex = Math.max(this.givenUpIndex, group.appliedIndex);
      else this.readying = null;
      return isSure;
    });
    return this.readying.then((isSure) => {
      this.isReady = isSure;
      return isSure;
    });
  }

  /**
   * Returns true if a node at this applied index has seen everything that was handed out to its
   * clients before the leader gave up on it. The state keeps no trace of those hand-outs, so if the
   * node reported the same waits again too early, the leader would serve them twice.
   */
  isInformed(owner: string, appliedIndex: number): boolean {
    return appliedIndex >= this.givenUpIndex && !this.givingUp.has(owner);
  }

  /** Returns true if the clients of this process must not be served now. */
  isAbsent(owner: string): boolean {
    if (this.givingUp.has(owner)) return true;
    return this.absent.length > 0 && this.absent.includes(nodeOfProcess(owner));
  }

  /**
   * Call it regularly with the processes that have waiting clients. Returns true if a node that was
   * absent is connected again.
   */
  tick(waiting: Iterable<string>): boolean {
    const { nodeId, group, clock, settings } = this.parts;
    const owners = new Set(waiting);
    for (const { owner } of group.state.handedOut.all) owners.add(owner);
    const { absent, absentSince } = this;
    for (const owner of absentSince.keys()) if (!owners.has(owner)) absentSince.delete(owner);
    if (owners.size === 0 && absent.length === 0) return false;
    const nodes = group.nodes();
    this.absent = nodes.filter((node) => !node.self && !canAnswer(node)).map(({ id }) => id);
    const nowMs = clock.monotonicMs();
    const lostMs = lostElections * Number(settings.redisValue('election-timeout-ms'));
    for (const owner of owners) {
      const id = nodeOfProcess(owner);
      if (id === nodeId || nodes.some((node) => node.id === id && canAnswer(node))) {
        absentSince.delete(owner);
      } else if (!absentSince.has(owner)) absentSince.set(owner, nowMs);
      else if (nowMs - absentSince.get(owner)! > lostMs) this.giveUp(owner);
    }
    return absent.some((id) => !this.absent.includes(id));
  }

  /** Logs a SETTLE for all of the process's elements. If that fails, the next tick tries again. */
  private giveUp(owner: string): void {
    const { group, settings } = this.parts;
    if (this.givingUp.has(owner)) return;
    this.givingUp.add(owner);
    const done = () => {
      this.givingUp.delete(owner);
      this.givenUpIndex = group.appliedIndex;
    };
    const words = [lostOutcome(settings), owner];
    const database = 0;
    if (!this.writer.writeAsLeader(settleSpec, words, database, done)) this.givingUp.delete(owner);
  }
}
