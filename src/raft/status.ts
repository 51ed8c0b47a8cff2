/**
 * The status of one core for operators, INFO and tests. It is too slow for frequently used paths.
 */
import type { Leader } from './leader.js';
import type { Progress } from './progress.js';
import type { CoreState } from './state.js';
import type { PeerStatus, RaftStatus } from './types.js';

export function statusOf(state: CoreState, leader: Leader | null): RaftStatus {
  const { log, configurations } = state;
  return {
    id: state.id,
    group: state.group,
    role: state.role,
    term: state.term,
    leader: state.leader,
    votedFor: state.votedFor,
    commitIndex: log.committed,
    lastApplied: log.applied,
    lastLogIndex: log.lastIndex,
    firstLogIndex: Math.min(log.firstOnDisk, log.firstIndex),
    snapshotIndex: log.snapshotIndex,
    uncommittedBytes: leader?.uncommittedBytes ?? 0,
    entryBytes: log.bytes / Math.max(1, log.lastIndex - log.beforeIndex),
    configuration: configurations.latest,
    committedConfiguration: configurations.at(log.committed),
    readyToServe: leader?.readyToServe ?? false,
    transferTarget: leader?.transfer.target ?? null,
    lastLeader: state.lastLeader,
    leaderContactTicksAgo:
      leader === null && Number.isFinite(state.leaderContactTick)
        ? state.timer.now - state.leaderContactTick
        : null,
    election: state.election?.status(state.timer.now) ?? null,
    peers: leader === null ? [] : peersOf(state, leader),
  };
}

function peersOf(state: CoreState, leader: Leader): PeerStatus[] {
  const { replicator } = leader;
  const staying = [...replicator.peers.values()].filter((peer) => !replicator.isLeaving(peer.id));
  return staying.map((progress) => peerStatus(state, progress));
}

function peerStatus(state: CoreState, progress: Progress): PeerStatus {
  const silentTicks = state.timer.now - progress.lastContactTick;
  return {
    id: progress.id,
    state: progress.state,
    matchIndex: progress.matchIndex,
    nextIndex: progress.nextIndex,
    inflightBytes: progress.inflights.bytes,
    recentlyActive: progress.hasAnswered && silentTicks < state.config.electionTicks,
    lastContactTicksAgo: silentTicks,
  };
}
