/**
 * Provides the operators' view of the log, which any node can serve. It combines this node's own
 * entries with what only the leader knows: which nodes have them on disk. Only the entries that are
 * shown are copied.
 */

import { limits } from '../limits.js';
import type { Configuration, Entry, LogIndex, RaftStatus } from '../raft/types.js';
import type { PeerRpc } from './peer-rpc.js';

/** Maximum time to wait for the leader's part of the log view. */
const logAnswerMsMax = 300;

/**
 * An entry that began a term or changed the members. There are few of them, so they are kept for a
 * long time.
 */
export interface LogMilestone {
  readonly entry: Entry;
  /** Unix time in milliseconds; null if unknown. */
  readonly atMs: number | null;
  /** The leader of the entry's term; null if no longer known. */
  readonly leader: string | null;
  /** The previous configuration, if the entry changed it. */
  readonly before: Configuration | null;
}

/** Details of an entry that was applied while the log was watched. */
export interface EntryNotes {
  /** Time from the arrival of the entry at this node until the node knew that it was committed. */
  readonly tookMs: number | null;
  /** The numbers of keys that expired and were evicted while the entry was applied. */
  readonly expired: number;
  readonly evicted: number;
}

export interface LogReport {
  readonly status: RaftStatus;
  /** The first index that is in memory. */
  readonly firstIndex: LogIndex;
  /** All entries up to this index are on the disk of this node. */
  readonly stableIndex: LogIndex;
  /**
   * Converts an entry's timestamp from the log's time to Unix ms. The offset between those clocks
   * can change, so `index` selects the one that applied to the entry.
   */
  unixMsOf(index: LogIndex, stampMs: number): number;
  /** Returns null if the entry is not in memory. */
  entryAt(index: LogIndex): Entry | null;
  /**
   * Prevents the entry's memory from being reused. Call this for an entry that will still be read
   * after this event loop iteration.
   */
  keep(entry: Entry): void;
  /** Returns the milestones, newest first. */
  milestones(): readonly LogMilestone[];
  notesOf(index: LogIndex): EntryNotes | null;
  /** The longest commit time among the last entries; null if unknown. */
  readonly slowestMs: number | null;
  /** Records notes on every entry for the next few seconds, because someone is viewing the log. */
  watch(): void;
}

/** How much of the log one node has on its disk. */
export interface LogDisk {
  readonly node: string;
  /** The node has all entries up to this index on disk; null if not known at the moment. */
  readonly through: LogIndex | null;
  /** Whether the leader receives replies of the node. */
  readonly answers: boolean;
}

export interface LeadersLog {
  readonly commitIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly disks: readonly LogDisk[];
  /** Commit times of the requested entries, in the order of the request. */
  readonly tookMs: readonly (number | null)[];
  readonly slowestMs: number | null;
}

declare module './peer-rpc.js' {
  interface RpcMethods {
    /** Takes the indexes of the entries whose commit times are wanted. */
    log: { params: readonly LogIndex[]; result: LeadersLog };
  }
}

interface LeadersLogParts {
  readonly report: { readonly log: LogReport | null };
}

/** Handles the RPC `log`. Returns undefined if this node is not the leader. */
export function leadersLog({ report }: LeadersLogParts, indexes: unknown): LeadersLog | undefined {
  const { log } = report;
  if (log === null || !isListOf(indexes, isIndex)) return undefined;
  const { id, role, commitIndex, lastLogIndex, peers } = log.status;
  if (role !== 'leader') return undefined;
  log.watch();
  return {
    commitIndex,
    lastIndex: lastLogIndex,
    disks: [
      { node: id, through: log.stableIndex, answers: true },
      ...peers.map((peer) => ({
        node: peer.id,
        // The index is 0 until a new leader has received a reply from this node.
        through: peer.matchIndex || null,
        answers: peer.recentlyActive,
      })),
    ],
    tookMs: indexes
      // One page of the view shows at most this many entries and milestones.
      .slice(0, limits.logPageMax + limits.logMilestonesMax)
      .map((index) => rounded(log.notesOf(index)?.tookMs ?? null)),
    slowestMs: rounded(log.slowestMs),
  };
}

const rounded = (ms: number | null) => (ms === null ? null : Math.round(ms * 100) / 100);

/** Resolves to null if there is no leader, or if it does not respond in time. */
export async function askLeadersLog(
  { peerRpc }: { readonly peerRpc: PeerRpc },
  indexes: readonly LogIndex[],
): Promise<LeadersLog | null> {
  const answer = await peerRpc.callLeader('log', indexes, logAnswerMsMax);
  return isLeadersLog(answer) ? answer : null;
}

type Fields = Readonly<Record<string, unknown>>;

const isIndex = (value: unknown): value is number => Number.isSafeInteger(value);
const isMs = (value: unknown) => value === null || typeof value === 'number';
const isObject = (value: unknown): value is Fields => typeof value === 'object' && value !== null;

function isListOf<T>(
  value: unknown,
  isElement: (each: unknown) => each is T,
): value is readonly T[] {
  return Array.isArray(value) && value.every(isElement);
}

function isDisk(value: unknown): value is LogDisk {
  if (!isObject(value)) return false;
  const { node, through, answers } = value;
  return (
    typeof node === 'string' &&
    (through === null || isIndex(through)) &&
    typeof answers === 'boolean'
  );
}

/** Checks a response of another node, which may run another version. */
function isLeadersLog(value: unknown): value is LeadersLog {
  if (!isObject(value)) return false;
  const { commitIndex, lastIndex, disks, tookMs, slowestMs } = value;
  const areIndexes = isIndex(commitIndex) && isIndex(lastIndex);
  const areTimes = Array.isArray(tookMs) && tookMs.every(isMs) && isMs(slowestMs);
  return areIndexes && areTimes && isListOf(disks, isDisk);
}
