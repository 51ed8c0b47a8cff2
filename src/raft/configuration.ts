/**
 * The rules for membership changes (dissertation chapter 4) and the history of configurations in
 * the log. A configuration is valid as soon as it is appended and is undone when its entry is
 * truncated. So the history keeps all configurations that a truncation may restore.
 */
import { invariant } from './invariant.js';
import type { Configuration, Entry, LogIndex, Member, NodeId, SnapshotMeta } from './types.js';

export const emptyConfiguration: Configuration = {
  voters: [],
  outgoing: [],
  learners: [],
  members: [],
};

export function isEmpty(configuration: Configuration): boolean {
  return configuration.voters.length === 0;
}

export function isJoint(configuration: Configuration): boolean {
  return configuration.outgoing.length > 0;
}

/** Returns true for voters of either half of a joint configuration. */
export function isVoter(configuration: Configuration, id: NodeId): boolean {
  return configuration.voters.includes(id) || configuration.outgoing.includes(id);
}

export function isMember(configuration: Configuration, id: NodeId): boolean {
  return isVoter(configuration, id) || configuration.learners.includes(id);
}

/** Returns the random ID of the node's data directory, or an empty string if none is recorded. */
export function incarnationOf(configuration: Configuration, id: NodeId): string {
  return configuration.members.find((member) => member.id === id)?.incarnation ?? '';
}

/** Returns every id in the configuration once, in a fixed order. */
export function idsOf(configuration: Configuration): NodeId[] {
  const { voters, outgoing, learners } = configuration;
  return [...new Set([...voters, ...outgoing, ...learners])].sort();
}

/**
 * Returns the configuration to append for a wanted one. This is the wanted one itself if at most
 * one voter differs (dissertation 4.1), otherwise a joint one. Null if the wanted one is illegal.
 */
export function planChange(current: Configuration, wanted: Configuration): Configuration | null {
  if (isJoint(current) || !isLegal(wanted)) return null;
  if (voterDifference(current.voters, wanted.voters) <= 1) return wanted;
  return {
    voters: wanted.voters,
    outgoing: current.voters,
    learners: wanted.learners,
    members: [...wanted.members, ...missingMembers(current, wanted)],
  };
}

/** Returns the configuration that ends a joint one. */
export function finalConfiguration(joint: Configuration): Configuration {
  const named = (id: NodeId) => joint.voters.includes(id) || joint.learners.includes(id);
  return {
    voters: joint.voters,
    outgoing: [],
    learners: joint.learners,
    members: joint.members.filter((member) => named(member.id)),
  };
}

function isLegal(wanted: Configuration): boolean {
  if (wanted.voters.length === 0 || wanted.outgoing.length > 0) return false;
  const ids = [...wanted.voters, ...wanted.learners];
  const unique = new Set(ids);
  if (unique.size !== ids.length || wanted.members.length !== ids.length) return false;
  const members = new Set(wanted.members.map((member) => member.id));
  return members.size === ids.length && ids.every((id) => members.has(id));
}

function voterDifference(current: readonly NodeId[], wanted: readonly NodeId[]): number {
  const added = wanted.filter((id) => !current.includes(id)).length;
  const removed = current.filter((id) => !wanted.includes(id)).length;
  return added + removed;
}

function missingMembers(current: Configuration, wanted: Configuration): Member[] {
  const wantedIds = new Set(wanted.members.map((member) => member.id));
  return current.members.filter(
    (member) => current.voters.includes(member.id) && !wantedIds.has(member.id),
  );
}

interface LoggedConfiguration {
  readonly index: LogIndex;
  readonly configuration: Configuration;
}

/** The configurations of the log, oldest first. The first one can no longer be undone. */
export class ConfigurationHistory {
  private history: LoggedConfiguration[];

  constructor(snapshot: SnapshotMeta | null, entries: readonly Entry[]) {
    this.history = [firstOf(snapshot)];
    for (const entry of entries) this.append(entry);
  }

  get latest(): Configuration {
    return this.history[this.history.length - 1]!.configuration;
  }

  get latestIndex(): LogIndex {
    return this.history[this.history.length - 1]!.index;
  }

  /**
   * Returns the newest configuration at or below an index, which must not be below the first one.
   */
  at(index: LogIndex): Configuration {
    for (let i = this.history.length - 1; i > 0; i--) {
      if (this.history[i]!.index <= index) return this.history[i]!.configuration;
    }
    return this.history[0]!.configuration;
  }

  append(entry: Entry): void {
    if (entry.configuration === null || entry.index <= this.latestIndex) return;
    this.history.push({ index: entry.index, configuration: entry.configuration });
  }

  truncateFrom(index: LogIndex): void {
    while (this.history.length > 1 && this.latestIndex >= index) this.history.pop();
    invariant(this.latestIndex < index, 'a committed configuration was truncated');
  }

  /** Removes configurations that a truncation can no longer restore after this commit. */
  committed(index: LogIndex): void {
    let keep = 0;
    while (keep + 1 < this.history.length && this.history[keep + 1]!.index <= index) keep++;
    if (keep > 0) this.history = this.history.slice(keep);
  }

  /**
   * Continues after a snapshot that replaced the log up to its index. Later configurations are kept
   * if the rest of the log is.
   */
  restore(snapshot: SnapshotMeta, keepsSuffix: boolean): void {
    const suffix = this.history.filter((one) => one.index > snapshot.lastIncludedIndex);
    this.history = keepsSuffix ? [firstOf(snapshot), ...suffix] : [firstOf(snapshot)];
  }
}

function firstOf(snapshot: SnapshotMeta | null): LoggedConfiguration {
  if (snapshot === null) return { index: 0, configuration: emptyConfiguration };
  return { index: snapshot.lastIncludedIndex, configuration: snapshot.configuration };
}
