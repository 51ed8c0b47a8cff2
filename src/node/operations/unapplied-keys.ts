/**
 * Tracks the keys that are mentioned by a follower's unapplied entries. The follower can't tell
 * which of those entries are committed, so under a lease it only answers reads that none of them
 * can affect. Keys that the entries evict are an exception, which docs/known-limitations.md states.
 */

import type { RaftCore } from '../../raft/raft.js';
import type { Entry } from '../../raft/types.js';
import { Args } from '../../resp/args.js';
import { hashBytes } from '../../statemachine/api/bytes.js';
import { execOpcode, forEachQueued, specByOpcode } from '../../statemachine/api/commands.js';
import { opcodeOf, PayloadKind, PayloadReader } from '../../statemachine/api/entries.js';
import { ABSENT, type Keyspace } from '../../statemachine/api/keys.js';
import { keyPositions, type SpecBase } from '../../statemachine/api/specs.js';
import type { StateMachine } from '../../statemachine/state-machine.js';
import { nodeLimits } from '../limits.js';

const filterCells = 16_384;
const cellMask = filterCells - 1;
/** Only this many bytes at the end of a key are hashed. */
const hashedBytesMax = 256;

export class UnappliedKeys {
  /**
   * A Bloom filter with two cells per key. Each cell holds the index of the newest entry that set
   * it, so it becomes clear when that entry is applied. With one cell per key, too many unrelated
   * reads would need a round trip. It is allocated on first use, as only leases need it.
   */
  private filter = new Float64Array(0);
  /** The newest entry that may change any key, and the newest time in an entry. */
  private anyKeyIndex = 0;
  private newestStampMs = 0;
  private keyspace: Keyspace | null = null;
  /** No key expires, and no relayed prefix reaches its deadline, before this time. */
  private nextDueMs = 0;
  private term = -1;
  /** The last entry that was looked at, and the applied index at that time. */
  private scanned = 0;
  /** This is -1 unless the last check() succeeded. */
  private applied = -1;
  private readonly reader = new PayloadReader();
  private readonly args = new Args();

  /**
   * Scans the entries that have arrived since the last call. Returns false if their effects can't
   * be determined.
   */
  check(core: RaftCore, { appliedIndex, keyspace }: StateMachine): boolean {
    const last = core.lastLogIndex;
    const isSame = core.term === this.term && keyspace === this.keyspace;
    if (isSame && this.applied === appliedIndex && this.scanned === last) return true;
    this.applied = -1;
    // Each entry also does some background work, which can change keys that it doesn't mention.
    if (
      keyspace.expiry.isCorrecting ||
      keyspace.protections.isSweeping ||
      keyspace.expiry.hasLateTimers
    )
      return false;
    if (last - appliedIndex > nodeLimits.leaseUnappliedEntriesMax) return false;
    if (!isSame) {
      // Start over, because a new leader or a snapshot may have replaced the entries.
      [this.term, this.keyspace, this.filter] = [
        core.term,
        keyspace,
        new Float64Array(filterCells),
      ];
      [this.scanned, this.anyKeyIndex, this.newestStampMs] = [0, 0, 0];
    }
    for (this.scanned = Math.max(this.scanned, appliedIndex); this.scanned < last; this.scanned++) {
      const entry = core.entryAt(this.scanned + 1);
      if (entry === null) return false;
      if (entry.kind !== 'command') continue;
      this.note(entry);
      // Otherwise, the last entry would stay in memory, however large it is.
      this.reader.close();
      this.args.release();
    }
    this.applied = appliedIndex;
    this.nextDueMs = keyspace.expiry.nextDeadlineMs() || Number.POSITIVE_INFINITY;
    return true;
  }

  /**
   * Returns true if the read's reply can't be changed by any unapplied entry, or by anything that
   * expires up to the log time `logMs`. Call check() first.
   */
  isUnaffected(spec: SpecBase, args: Args, database: number, logMs: number): boolean {
    const untilMs = this.latestMs(logMs);
    const mayExpire = this.nextDueMs <= untilMs;
    if (this.scanned === this.applied && !mayExpire) return true;
    if (this.anyKeyIndex > this.applied || !hasKnownKeys(spec)) return false;
    const keyspace = this.keyspace!;
    for (const at of keyPositions(spec, args)) {
      if (this.isNamed(args, at)) return false;
      if (!mayExpire) continue;
      const { relayed, nowMs } = keyspace;
      if (relayed.hides(args, at, database, untilMs) && !relayed.hides(args, at, database, nowMs))
        return false;
      const record = keyspace.find(args.bytes, args.start(at), args.end(at), database);
      if (record !== ABSENT && keyspace.firstDueMs(record) <= untilMs) return false;
    }
    return true;
  }

  /**
   * False if an unapplied entry may change more than its keys, such as a user. Call check() first.
   */
  get changeOnlyNamedKeys(): boolean {
    return this.anyKeyIndex <= this.applied;
  }

  /**
   * Returns the latest log time that another node may have applied. An unapplied entry's stamp can
   * be later than this node's estimate, `logMs`, and may already have expired keys elsewhere.
   */
  private latestMs(logMs: number): number {
    return Math.max(logMs, this.newestStampMs);
  }

  private isNamed(args: Args, at: number): boolean {
    const { filter, applied } = this;
    const hash = hashOf(args, at);
    return filter[hash & cellMask]! > applied && filter[(hash >>> 16) & cellMask]! > applied;
  }

  /**
   * Records which keys an entry may change. A `touches` entry changes none, because it only reports
   * reads for eviction. An entry that is too large to scan counts as changing every key.
   */
  private note({ index, data }: Entry): void {
    const { reader, args, filter } = this;
    reader.open(data);
    this.newestStampMs = Math.max(this.newestStampMs, reader.stampMs);
    if (reader.kind === PayloadKind.pulse || reader.kind === PayloadKind.touches) return;
    if (reader.kind !== PayloadKind.batch || data.length > nodeLimits.leaseScannedBytesMax) {
      this.anyKeyIndex = index;
      return;
    }
    const noteCommand = (opcode: number, command: Args) => {
      const spec = specByOpcode(opcode);
      if (!hasKnownKeys(spec)) this.anyKeyIndex = index;
      else {
        for (const at of keyPositions(spec, command)) {
          const hash = hashOf(command, at);
          filter[hash & cellMask] = index;
          filter[(hash >>> 16) & cellMask] = index;
        }
      }
    };
    for (let left = reader.count; left > 0; left--) {
      const opcode = opcodeOf(reader.next(args));
      if (opcode === execOpcode) forEachQueued(args, noteCommand);
      else noteCommand(opcode, args);
    }
  }
}

/** Returns false if the command may read or change keys that keyPositions() does not find. */
function hasKnownKeys({ name, keys, group, container }: SpecBase): boolean {
  if (group === 'scripting' || name === 'exec' || container === 'tgcache') return false;
  return keys.first !== 0 && keys.patternAt === undefined;
}

/** The database is left out, because MOVE and COPY change the key in another one. */
function hashOf(args: Args, at: number): number {
  const end = args.end(at);
  return hashBytes(args.bytes, Math.max(args.start(at), end - hashedBytesMax), end);
}
