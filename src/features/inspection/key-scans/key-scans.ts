/**
 * Scans a whole database without blocking the node, for requests such as a sorted page, folder
 * sizes or a count. A key keeps its record for as long as it exists, so a scan simply visits the
 * records in order. Every key that exists throughout the scan is visited exactly once, unless the
 * user may not read it. All scans share a few milliseconds per event loop iteration.
 */

import type { Group } from '../../../group/group.js';
import { limits } from '../../../limits.js';
import type { Clock } from '../../../ports.js';
import { ReadableKeys } from '../../../server/acl/readable-keys.js';
import type { User } from '../../../server/acl/user.js';
import type { CommandTable } from '../../../server/command-table.js';
import { globMatchesRange } from '../../../statemachine/api/bytes.js';
import type { StreamedView } from '../../../statemachine/api/keys.js';
import { typeNamed } from '../../../statemachine/api/values.js';
import { inspectionLimits } from '../limits.js';

/** Selects the keys to visit. */
export interface KeyScanFilter {
  /** The user who requested the scan. */
  readonly user: User;
  /** Null for all databases. */
  readonly database: number | null;
  /** A pattern like that of KEYS; null for all keys. */
  readonly match: Uint8Array | null;
  /** The name of a type as returned by TYPE; null for all types. */
  readonly type: string | null;
}

/** Called for each selected key. */
export type KeyVisitor = (keyspace: StreamedView, record: number) => void;

/** The ASCII code of `*`. */
const star = 42;
/** This many bytes of a key's name cost as much as visiting one more record. */
const bytesPerRecord = 1024;

/** One pass over all records. KeyScanScheduler.schedule() drives it. */
export class KeyScan {
  /** Number of keys that the user may read, selected or not. */
  looked = 0;
  /** True if all keys were visited. */
  isWhole = false;
  private rests = false;
  private readonly match: Uint8Array | null;
  /** The type's code, or null for all types. An unknown type gets -1, which matches no key. */
  private readonly type: number | null;

  constructor(
    private readonly wanted: Omit<KeyScanFilter, 'user'>,
    private readonly visit: KeyVisitor,
    private readonly readable: Pick<ReadableKeys, 'has'>,
    /** The next record to visit. */
    public record: number,
  ) {
    const { match, type } = wanted;
    this.match = match?.length === 1 && match[0] === star ? null : match;
    this.type = type === null ? null : (typeNamed(type)?.code ?? -1);
  }

  /** Called during the visit of a key to pause the scan until it is scheduled again. */
  rest(): void {
    this.rests = true;
  }

  /**
   * Visits up to `count` records, or fewer if their keys have long names. Returns true if the scan
   * is paused or complete.
   */
  step(keyspace: StreamedView, count: number): boolean {
    const { database } = this.wanted;
    this.rests = false;
    for (let left = count; left > 0 && this.record < keyspace.recordLimit && !this.rests; left--) {
      const record = this.record++;
      if (!(database === null ? keyspace.isLive(record) : keyspace.isLiveIn(record, database)))
        continue;
      left -= Math.floor(keyspace.keyLength(record) / bytesPerRecord);
      if (this.wants(keyspace, record)) this.visit(keyspace, record);
    }
    this.isWhole = this.record >= keyspace.recordLimit;
    return this.isWhole || this.rests;
  }

  private wants(keyspace: StreamedView, record: number): boolean {
    const bytes = keyspace.keyBuffer(record);
    const start = keyspace.keyStart(record);
    const end = start + keyspace.keyLength(record);
    if (!this.readable.has(bytes, start, end)) return false;
    this.looked++;
    if (this.type !== null && keyspace.typeOf(record) !== this.type) return false;
    return this.match === null || globMatchesRange(this.match, bytes, start, end);
  }
}

interface Waiting {
  readonly scan: KeyScan;
  readonly isOver: () => boolean;
  readonly resolve: (isStillNeeded: boolean) => void;
  readonly reject: (error: unknown) => void;
}

interface KeyScanSchedulerParts {
  readonly group: Pick<Group, 'keyspace' | 'untilKeys'>;
  readonly clock: Pick<Clock, 'monotonicMs' | 'nextIteration'>;
  readonly table: CommandTable;
}

export class KeyScanScheduler {
  private readonly waiting: Waiting[] = [];
  private readonly resume = () => this.run();

  constructor(private readonly parts: KeyScanSchedulerParts) {}

  get isFull(): boolean {
    return this.waiting.length >= inspectionLimits.keyScansMax;
  }

  /**
   * Creates a scan that starts at record `from`. It only visits keys on which the user may run
   * `permittedCommand`.
   */
  begin(wanted: KeyScanFilter, visit: KeyVisitor, permittedCommand = 'type', from = 0): KeyScan {
    const readable = new ReadableKeys(wanted.user, this.parts.table.named(permittedCommand)!);
    return new KeyScan(wanted, visit, readable, from);
  }

  /** Creates a scan of all keys in all databases, whatever any user may read. */
  beginForNode(visit: KeyVisitor): KeyScan {
    return new KeyScan({ database: null, match: null, type: null }, visit, { has: () => true }, 0);
  }

  /**
   * Continues a scan. Resolves to true when it is paused or complete, and to false if `isOver`
   * returned true because the result is no longer needed. Call group.catchUp() before to include
   * everything that was acknowledged. An exception during the scan rejects this promise alone.
   */
  schedule(scan: KeyScan, isOver: () => boolean): Promise<boolean> {
    return new Promise((resolve, reject) => {
      this.waiting.push({ scan, isOver, resolve, reject });
      if (this.waiting.length === 1) this.parts.clock.nextIteration(this.resume);
    });
  }

  /** Runs one step of the scan that has waited longest. */
  private run(): void {
    const { group } = this.parts;
    if (group.keyspace().isReleased) return void group.untilKeys().then(this.resume);
    const next = this.waiting.shift();
    if (next === undefined) return;
    try {
      if (next.isOver()) next.resolve(false);
      else if (this.step(next.scan)) next.resolve(true);
      else this.waiting.push(next);
    } catch (error) {
      next.reject(error);
    }
    if (this.waiting.length > 0) this.parts.clock.nextIteration(this.resume);
  }

  private step(scan: KeyScan): boolean {
    const { clock, group } = this.parts;
    const keyspace = group.keyspace();
    const until = clock.monotonicMs() + limits.keyScanStepMs;
    do {
      if (scan.step(keyspace, limits.keyScanRecordsBetweenChecks)) return true;
    } while (clock.monotonicMs() < until);
    return false;
  }
}
