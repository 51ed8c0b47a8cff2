/**
 * Tells the eviction policy which keys are being read. All nodes must evict the same keys, but
 * reads don't go through the log. So during each time window, every node collects the records that
 * its reads used (touches) and the evicted keys that they missed. Followers send these to the
 * leader, which logs them. Touches aren't collected while the keyspace is far from its limit.
 */
import { decodeTouchesMessage, encodeTouchesMessage } from '../../codec/application.js';
import type { ByteReader } from '../../codec/byte-cursor.js';
import type { Args } from '../../resp/args.js';
import {
  decodeTouches,
  encodeTouchEntry,
  encodeTouches,
  MissCollector,
  TouchCollector,
} from '../../statemachine/api/entries.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { Consensus } from '../consensus/consensus.js';

/**
 * Maximum length of a window. Shorter windows log more, and after longer ones a touch may arrive
 * too late.
 */
const windowTicksMax = 100;
/**
 * A window ends early once this fraction of the keys has been evicted. New keys start in a
 * probation queue, and are evicted from its end unless they have been used. That queue normally
 * holds a tenth of the keys, so this many evictions replace its contents about twice.
 */
const evictedShare = 0.2;

/**
 * Decides when a window ends. A touch that is logged too late is wasted, because its key may have
 * been evicted by then, especially if it was on probation. So a window ends after a fixed time or
 * after enough evictions, whichever comes first.
 */
export class TouchWindow {
  private ticks = 0;
  private evictedBefore = 0;

  /** Call it on every tick. Returns true at the end of a window. */
  tick(evicted: number, size: number): boolean {
    this.ticks++;
    const evictedNow = evicted - this.evictedBefore;
    if (this.ticks < windowTicksMax && evictedNow < Math.max(1, size * evictedShare)) return false;
    this.ticks = 0;
    this.evictedBefore = evicted;
    return true;
  }
}

const missChecksPerTick = 128;
const missChecksPerEviction = 2;
const savedMissChecksMax = 8192;

/**
 * A token bucket that limits how many misses are looked up among the evicted keys, so that a flood
 * of misses is only sampled. Evictions add tokens, because each may cause a miss worth finding.
 */
export class MissChecks {
  private left = savedMissChecksMax;
  private evictedBefore = 0;

  tick(evicted: number): void {
    const earned = missChecksPerEviction * Math.max(0, evicted - this.evictedBefore);
    this.left = Math.min(savedMissChecksMax, this.left + missChecksPerTick + earned);
    this.evictedBefore = evicted;
  }

  /** Uses up one token. Returns false if there is none, so the miss should be skipped. */
  take(): boolean {
    if (this.left === 0) return false;
    this.left--;
    return true;
  }
}

export interface TouchesOptions {
  readonly state: Pick<AppliedState, 'machine'>;
  readonly consensus: Pick<Consensus, 'isLeader'> & {
    log(encode: (stampMs: number, seed: number) => Uint8Array): unknown;
  };
  /** Touches are dropped while the disks are full, or reads would use up their reserve. */
  readonly space: { readonly isMajorityFull: boolean };
  /** The message may be lost, because touches only influence eviction. */
  readonly sendToLeader: (payload: Uint8Array) => void;
}

export class Touches {
  private readonly collector = new TouchCollector();
  private readonly misses = new MissCollector();
  private readonly missChecks = new MissChecks();
  private readonly window = new TouchWindow();

  constructor(private readonly options: TouchesOptions) {}

  /** Notes that a read on this node used the key in this record. */
  readonly note = (record: number): void => {
    this.collector.note(this.options.state.machine.keyspace, record);
  };

  /** Records that a read of this node missed the key in argument `index`. */
  readonly noteMiss = (args: Args, index: number, database: number): void => {
    const { keyspace } = this.options.state.machine;
    if (keyspace.uses.misses === null || !this.missChecks.take()) return;
    this.misses.note(keyspace.uses, keyspace.uses.hashOf(args, index, database));
  };

  tick(): void {
    const { keyspace } = this.options.state.machine;
    if (keyspace.isReleased) return;
    const { evicted } = keyspace.stats;
    this.missChecks.tick(evicted);
    const isOver = this.window.tick(evicted, keyspace.size);
    if (isOver || this.collector.isFull || this.misses.isFull) this.endWindow();
  }

  /** Logs the touches on the leader, or sends them to it. */
  private endWindow(): void {
    const { state, consensus } = this.options;
    const { keyspace } = state.machine;
    const records = this.collector.drain(keyspace);
    const missed = this.misses.drain(keyspace.uses);
    if (records.length + missed.length === 0) return;
    const touches = encodeTouches({ validAt: keyspace.changes, records, missed });
    if (consensus.isLeader) return this.log(touches);
    this.options.sendToLeader(encodeTouchesMessage(touches));
  }

  /**
   * Receives touches from a follower. They are validated here, so that damaged data is never
   * logged.
   */
  received(reader: ByteReader): void {
    if (!this.options.consensus.isLeader) return;
    const touches = decodeTouchesMessage(reader);
    decodeTouches(touches, 0, touches.length);
    this.log(touches);
  }

  private log(touches: Uint8Array): void {
    if (this.options.space.isMajorityFull) return;
    this.options.consensus.log((stamp, seed) => encodeTouchEntry(stamp, seed, touches));
  }
}
