/**
 * Runs a bulk job, which applies one action to many keys with the permissions of the user who
 * started it. The job scans for matching keys and changes them in small batches, one at a time and
 * with pauses, so that other clients aren't affected. Keys that changed after they were counted are
 * skipped. A job survives a leader change, but stops when its client closes: because the node
 * stops, the login that started it is no longer valid, or someone runs CLIENT KILL.
 */

import type { Group } from '../../../group/group.js';
import { limits } from '../../../limits.js';
import type { Clock } from '../../../ports.js';
import { Args } from '../../../resp/args.js';
import { denialText } from '../../../server/acl/denials.js';
import type { CheckedSpec } from '../../../server/acl/selector.js';
import type { User } from '../../../server/acl/user.js';
import type { CommandTable } from '../../../server/command-table.js';
import { type Faults, internalError } from '../../../server/faults.js';
import { ABSENT, type StreamedView } from '../../../statemachine/api/keys.js';
import { fullName } from '../../../statemachine/api/specs.js';
import type { KeyScan, KeyScanScheduler, KeyVisitor } from '../key-scans/key-scans.js';
import { keyOf } from '../key-scans/key-stats.js';
import { inspectionLimits } from '../limits.js';
import {
  byHashSlot,
  changeKeys,
  commandOf,
  type JobAction,
  type SeenKey,
  type Worker,
} from './key-changes.js';

/** Maximum pause after a batch. */
const jobRestMsMax = 10;
/** A batch is closed once the names of its keys exceed this size. */
const jobKeyBytesAtOnce = 64 * 1024;

export interface JobRequest {
  readonly action: JobAction;
  readonly database: number;
  readonly match: Uint8Array;
  readonly type: string | null;
  readonly ttlMs: number | null;
  /** The keyspace's change counter when the keys were counted. */
  readonly until: number;
}

export type JobState = 'counts' | 'works' | 'waits' | 'done' | 'stopped' | 'failed';

export interface JobParts {
  readonly group: Group;
  readonly clock: Clock;
  readonly keyScans: KeyScanScheduler;
  readonly table: CommandTable;
  readonly faults: Pick<Faults, 'report'>;
}

/** Delay before a batch that made no progress is tried again. */
const retryDelayMs = 100;

export class Job {
  state: JobState = 'counts';
  why: string | null = null;
  readonly startedAtMs: number;
  /** The counts of keys, which `Job` in ../shapes/jobs.ts describes. */
  keys = 0;
  done = 0;
  already = 0;
  spared = 0;
  refused = 0;
  notKnown = 0;
  private readonly begunMs: number;
  private endedMs: number | null = null;
  private isStopped = false;
  /** Keys whose batch had an unknown outcome. They are checked again later. */
  private readonly open: SeenKey[] = [];
  private readonly spec: CheckedSpec;
  /**
   * A copy of the user as of the job's start. The job fails when it reaches a key for which the
   * user has since lost permission.
   */
  private readonly initialUser: User;
  private readonly command = new Args();

  constructor(
    readonly id: string,
    readonly request: JobRequest,
    private readonly worker: Worker,
    private readonly parts: JobParts,
  ) {
    this.startedAtMs = parts.clock.wallMs();
    this.begunMs = parts.clock.monotonicMs();
    this.spec = parts.table.named(commandOf[request.action])!;
    this.initialUser = worker.client.user.copy();
  }

  get userName(): string {
    return this.worker.client.user.name;
  }

  get tookMs(): number {
    return (this.endedMs ?? this.parts.clock.monotonicMs()) - this.begunMs;
  }

  get hasEnded(): boolean {
    return this.endedMs !== null;
  }

  /** Stops the job after the current batch. */
  stop(): void {
    this.isStopped = true;
  }

  private get isOver(): boolean {
    const { isAuthenticated, isClosingOrClosed } = this.worker.client;
    return this.isStopped || isClosingOrClosed || !isAuthenticated;
  }

  /**
   * Called at each step of a scan. It also updates the activity time, because a client that scans
   * many keys is not idle.
   */
  private readonly isOverMeanwhile = (): boolean => {
    this.worker.client.markActive();
    return this.isOver;
  };

  /** Never rejects: an exception makes the job fail. */
  async run(): Promise<void> {
    try {
      await this.count();
      await this.changeFound();
      await this.changeOpen();
      if (this.why === null) this.state = this.isOver ? 'stopped' : 'done';
      if (!this.isStopped && this.isOver) {
        const { isAuthenticated } = this.worker.client;
        this.why = isAuthenticated ? 'its client was closed' : 'the login that began it has ended';
      }
    } catch (error) {
      this.parts.faults.report('a job', error);
      this.fail(internalError);
    } finally {
      this.endedMs = this.parts.clock.monotonicMs();
      this.worker.client.close();
    }
  }

  private async count(): Promise<void> {
    const scan = this.scan((keyspace, record) => {
      if (this.judge(keyspace, record) === 'meant') this.keys++;
    });
    await this.parts.keyScans.schedule(scan, this.isOverMeanwhile);
  }

  private scan(visit: KeyVisitor): KeyScan {
    const { database, match, type } = this.request;
    return this.parts.keyScans.begin({ user: this.initialUser, database, match, type }, visit);
  }

  /**
   * Decides whether a key is to be changed (`meant`), has changed since the count (`spared`), is
   * off limits to the user (`refused`), or has no TTL to remove (`needless`).
   */
  private judge(
    keyspace: StreamedView,
    record: number,
  ): 'meant' | 'spared' | 'refused' | 'needless' {
    const { action, until } = this.request;
    if (!keyspace.versions.isUnchanged(record, until)) return 'spared';
    if (action === 'persist' && keyspace.dueMs(record) === 0) return 'needless';
    const start = keyspace.keyStart(record);
    const end = start + keyspace.keyLength(record);
    const { user } = this.worker.client;
    if (user.unrestricted) return 'meant';
    this.command.reset(keyspace.keyBuffer(record));
    // The empty argument stands in for the command name.
    this.command.push(start, start);
    this.command.push(start, end);
    const denial = user.check(this.spec, this.command);
    if (denial === null) return 'meant';
    const isLost = this.initialUser.check(this.spec, this.command) === null;
    if (isLost && !this.isOver) this.fail(denialText(denial, user.name, fullName(this.spec)));
    return 'refused';
  }

  private async changeFound(): Promise<void> {
    let found: SeenKey[] = [];
    let bytes = 0;
    const scan = this.scan((keyspace, record) => {
      const verdict = this.judge(keyspace, record);
      if (verdict === 'spared') this.spared++;
      else if (verdict === 'refused') this.refused++;
      if (verdict !== 'meant') return;
      found.push({ key: keyOf(keyspace, record), version: keyspace.version(record) });
      bytes += keyspace.keyLength(record);
      if (found.length === limits.jobKeysAtOnce || bytes > jobKeyBytesAtOnce) scan.rest();
    });
    while (!scan.isWhole && !this.isOver) {
      await this.parts.keyScans.schedule(scan, this.isOverMeanwhile);
      await this.change(found, false);
      found = [];
      bytes = 0;
      if (this.open.length > inspectionLimits.jobKeysOpenMax) await this.changeOpen();
    }
  }

  /**
   * Retries the keys whose outcome is unknown. This can't change a key twice, because the first
   * change would have given it a new version.
   */
  private async changeOpen(): Promise<void> {
    while (this.open.length > 0 && !this.isOver) {
      const some = this.open.splice(0, limits.jobKeysAtOnce);
      this.notKnown -= some.length;
      await this.change(some, true);
    }
  }

  /** In a shard, all keys of a transaction must have the same hash slot. */
  private async change(keys: readonly SeenKey[], wasOpen: boolean): Promise<void> {
    const isShard = this.parts.group.keyspace().slots.shard !== null;
    for (const some of isShard ? byHashSlot(keys) : [keys])
      await this.changeTogether(some, wasOpen);
  }

  /**
   * Changes the keys. It continues until the outcome of each key is known or the key is in `open`.
   */
  private async changeTogether(keys: readonly SeenKey[], wasOpen: boolean): Promise<void> {
    const { clock, group } = this.parts;
    const { action, ttlMs } = this.request;
    let left = keys;
    while (left.length > 0 && !this.isOver) {
      const before = left.length;
      const begunMs = clock.monotonicMs();
      const ending = await changeKeys(this.worker, left, action, ttlMs);
      this.state = ending.kind === 'later' ? 'waits' : 'works';
      if (ending.kind === 'done') {
        this.done += ending.changed;
        this.already += left.length - ending.changed;
        left = [];
      } else if (ending.kind === 'not-known') {
        this.notKnown += left.length;
        this.open.push(...left);
        left = [];
      } else if (ending.kind === 'outdated') {
        await group.catchUp();
        await group.untilKeys();
        left = left.filter((seen) => this.isUnchanged(seen, wasOpen));
      } else if (ending.kind === 'refused') {
        // After the login has ended, every command is refused.
        if (!this.isOver) this.fail(ending.why);
        return;
      }
      const tookMs = clock.monotonicMs() - begunMs;
      const restMs = left.length === before ? retryDelayMs : Math.min(tookMs, jobRestMsMax);
      await new Promise<void>((resolve) => clock.after(restMs, resolve));
    }
  }

  /**
   * Returns whether the key is unchanged, and counts it otherwise. `wasOpen` means that this job
   * may have changed it.
   */
  private isUnchanged({ key, version }: SeenKey, wasOpen: boolean): boolean {
    const keyspace = this.parts.group.keyspace();
    const record = keyspace.find(key, 0, key.length, this.request.database);
    if (record !== ABSENT && keyspace.version(record) === version) return true;
    if (wasOpen && this.isAlreadyChanged(keyspace, record)) this.done++;
    else if (record === ABSENT) this.already++;
    else this.spared++;
    return false;
  }

  private isAlreadyChanged(keyspace: StreamedView, record: number): boolean {
    const { action, ttlMs } = this.request;
    if (record === ABSENT) return action === 'delete';
    const dueMs = keyspace.dueMs(record);
    if (action === 'persist') return dueMs === 0;
    return action === 'expire' && dueMs !== 0 && dueMs <= keyspace.nowMs + ttlMs!;
  }

  private fail(why: string): void {
    this.why = why;
    this.state = 'failed';
    this.isStopped = true;
  }
}
