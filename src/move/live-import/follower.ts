/**
 * Keeps the cluster up to date with one source, normally by acting as its replica. One loop
 * receives the full copy (an RDB snapshot) and notes which keys change. A second loop loads the
 * snapshot into the cluster, and then copies the changed keys in rounds. A replication offset is
 * only acknowledged once the cluster has everything up to it.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { TlsError } from '../../admin/client/tls-options.js';
import { CommandError } from '../../admin/command-error.js';
import { sizeText } from '../../admin/operator.js';
import type { HostPort } from '../../net/host-port.js';
import { importFile } from '../files/import-file.js';
import { KeySender, type Send } from '../files/key-sender.js';
import { RdbContent } from '../import/rdb-content.js';
import { moveLimits } from '../limits.js';
import type { LossLedger } from '../losses/loss-ledger.js';
import { loseKey, loseModuleData } from '../losses/lost-keys.js';
import { RdbError } from '../rdb/rdb-reader.js';
import { Changes, type Position, type Scope } from '../source/changes.js';
import type { CommandKeys } from '../source/command-keys.js';
import { EventLink } from '../source/event-link.js';
import { NoReplication, ReplicaLink } from '../source/replica-link.js';
import type { Source } from '../source/source.js';
import { isUnknown, withRights } from '../source/source-reader.js';
import type { UnreportedChanges } from '../source/unreported-changes.js';
import type { KeyCopier } from './key-copier.js';
import type { LargeValues } from './large-values.js';
import type { SavedProgress } from './saved-progress.js';
import { isAboutIndexes } from './search-indexes.js';
import { Spool } from './spool.js';

/** The initial reconnect delay, which doubles after each failure. */
const pauseMs = 500;
const pauseMsMax = 8000;
/** A source drops replicas that are silent for a minute. */
const acknowledgeEveryMs = 1000;
const saveEveryMs = 1000;
/** How long the cluster may take to catch up after FAILOVER, while the source waits for a reply. */
const takeOverMs = 5000;
const keysAtOnce = 1000;
const valueBytesMax = 512 * 1024 * 1024;

export interface FollowerOptions {
  readonly source: Source;
  readonly scope: Scope;
  readonly keys: CommandKeys;
  readonly copier: KeyCopier;
  readonly large: LargeValues;
  /** Sends one of the commands that load the full copy into the cluster. */
  readonly send: Send;
  readonly progress: SavedProgress;
  /** The value for `Saved.cluster`. */
  readonly cluster: string;
  /** The position up to which the cluster has all changes. Null if all keys must be copied. */
  readonly from: Position | null;
  /**
   * Given the replication connection's local address, returns the address that the source should
   * connect to at FAILOVER. Null if the source must be followed through keyspace events instead.
   */
  readonly announce: ((localAddress: string) => Promise<HostPort>) | null;
  /** Returns the source's replication offset. Throws CommandError if it has become a replica. */
  readonly latestOffset: () => Promise<number>;
  /** Throws CommandError if the source may have lost changes before this position. */
  readonly checkHistory: (known: Position | null) => Promise<void>;
  readonly unreported: UnreportedChanges;
  /** Maximum number of bytes per second at which the snapshot is loaded. */
  readonly rate: number;
  /**
   * Called before the first key is written, with a summary of the snapshot if there is one. It can
   * throw CommandError to cancel the import.
   */
  readonly check: ((content: RdbContent | null) => Promise<void>) | null;
  /** Whether the cluster may have keys that the source lacks. */
  readonly hasOthers: boolean;
  readonly ledger: LossLedger;
  readonly onWarning: (message: string) => void;
}

interface FullCopy {
  readonly spool: Spool;
  readonly content: RdbContent;
  /** The replication offset at which the snapshot was taken. */
  readonly offset: number;
}

export class Follower {
  /** Collects the changes for the next round. Null until the source has first responded. */
  private changes: Changes | null = null;
  /** The changes that are being copied. */
  private round: Changes | null = null;
  private copy: FullCopy | null = null;
  private link: ReplicaLink | EventLink | null = null;
  private isStreaming = false;
  /** Starts as `options.from`, and advances with each round that is copied. */
  private applied: Position | null;
  private savedAtMs = 0;
  private copied = 0;
  /** When keys were last read or copied. */
  private activeAtMs = 0;
  /** Connection failures and full copies started since the last round that succeeded. */
  private failures = 0;
  private fullCopies = 0;
  private isStopped = false;
  private needsCheck: boolean;
  private hasOthers: boolean;
  private wake = () => {};
  private onSwitched = () => {};
  private readonly switched = new Promise<'switched'>((resolve) => {
    this.onSwitched = () => resolve('switched');
  });
  /** The address that was announced to the source for FAILOVER, or null if there is none. */
  address: HostPort | null = null;
  /** The current activity, for progress messages. */
  state = 'connecting';
  /** True once the latest full copy and the first round of changes have reached the cluster. */
  isComplete = false;

  constructor(private readonly options: FollowerOptions) {
    this.applied = options.from;
    this.needsCheck = options.check !== null;
    this.hasOthers = options.hasOthers;
  }

  /** Describes how far the cluster is behind the source, for progress messages. */
  get behind(): string {
    const { changes, round } = this;
    if (changes?.isUnknown || round?.isUnknown) return 'comparing all keys';
    return `${(changes?.count ?? 0) + (round?.count ?? 0)} keys behind`;
  }

  /** True while all keys are being copied or compared, so the ledger may still be incomplete. */
  get isUndecided(): boolean {
    return !this.isComplete || this.round?.isUnknown === true;
  }

  /** Returns how many changed keys were copied since the last call. */
  takeCopied(): number {
    const { copied } = this;
    this.copied = 0;
    return copied;
  }

  /** Follows the source, and resolves once it has handed over to the cluster with FAILOVER. */
  async run(): Promise<'switched'> {
    const timer = setInterval(() => this.acknowledge(), acknowledgeEveryMs);
    try {
      return await Promise.race([this.switched, this.receive(), this.apply()]);
    } finally {
      clearInterval(timer);
      this.stop();
    }
  }

  private stop(): void {
    this.isStopped = true;
    this.link?.close();
  }

  /**
   * Copies the remaining changes and stops following. Gives up after `timeoutMs` without progress.
   * Returns true if the cluster has every change that was made before the call.
   */
  async finish(timeoutMs: number): Promise<boolean> {
    this.activeAtMs = performance.now();
    const isLate = () => performance.now() > this.activeAtMs + timeoutMs;
    let offset = Number.POSITIVE_INFINITY;
    let isHopeless = !this.isComplete;
    if (!isHopeless) {
      this.latest().then(
        (latest) => {
          offset = latest;
        },
        () => {
          isHopeless = true;
        },
      );
    }
    // Offsets are only comparable under the same replication ID, which a source restart changes.
    const hasAll = () =>
      this.isComplete &&
      this.isStreaming &&
      this.applied!.id === this.changes!.position.id &&
      this.applied!.offset >= offset;
    while (!isHopeless && !hasAll() && !isLate()) await sleep(20);
    const isDone = hasAll();
    this.stop();
    while (this.round !== null && !isLate()) await sleep(20);
    if (this.isComplete) this.save();
    return isDone && !this.isUndecided;
  }

  private async latest(): Promise<number> {
    if (!(this.link instanceof EventLink)) return this.options.latestOffset();
    // The callback keeps finish() from timing out.
    await this.link.latest(() => this.count(0));
    return this.changes!.position.offset;
  }

  private count(keys: number): void {
    this.copied += keys;
    this.activeAtMs = performance.now();
  }

  /**
   * Handles FAILOVER: waits until the cluster has all changes up to `offset`, where the source
   * paused its writes, and then stops following. Throws if the cluster doesn't catch up in time or
   * `approve` throws, in which case the source accepts writes again.
   */
  async takeOver(id: string, offset: number, approve: () => Promise<void>): Promise<void> {
    const untilMs = performance.now() + takeOverMs;
    const hasAll = () => {
      const { applied, isComplete, round } = this;
      return isComplete && round === null && applied!.id === id && applied!.offset >= offset;
    };
    while (!hasAll()) {
      if (performance.now() > untilMs) throw new Error('the cluster has not caught up yet');
      await sleep(10);
    }
    await approve();
    // From now on the old server would only echo the cluster's own changes.
    this.stop();
    this.onSwitched();
  }

  private async receive(): Promise<never> {
    const { onWarning, source } = this.options;
    for (;;) {
      try {
        await this.follow();
      } catch (error) {
        const { message } = error as Error;
        if (error instanceof NoReplication) {
          const advice = isUnknown(error) ? '. Use --no-psync to read the keys one by one' : '';
          throw new CommandError(`can't follow ${source.name}: ${withRights(message)}${advice}`);
        }
        if (error instanceof RdbError) {
          throw new CommandError(`the snapshot from ${source.name}: ${message}`);
        }
        if (error instanceof CommandError || error instanceof TlsError) throw error;
        if (this.isStopped) await new Promise(() => {});
        if (this.fullCopies >= moveLimits.importFullCopiesMax) {
          throw new CommandError(
            `${source.name} failed to send its snapshot ${this.fullCopies} times: ` +
              `${message}. Check its log, or use --no-psync to read the keys one by one`,
          );
        }
        onWarning(`lost the connection to ${source.name}: ${message}`);
      }
      this.isStreaming = false;
      this.link?.close();
      await sleep(Math.min(pauseMs * 2 ** this.failures++, pauseMsMax));
      if (this.isStopped) await new Promise(() => {});
    }
  }

  private async follow(): Promise<never> {
    const link = await this.connect();
    this.link = link;
    if (link.isFullCopy) await this.receiveCopy(link as ReplicaLink);
    else this.resume(link.position);
    this.isStreaming = true;
    this.acknowledge();
    this.wake();
    return link.receive(() => this.changes!);
  }

  private resume(position: Position): void {
    this.failures = 0;
    if (this.changes === null) {
      this.changes = this.changesFrom(position);
      // Retry the keys that the cluster refused in an earlier run.
      for (const [database, name] of this.options.ledger.keys()) this.changes.note(database, name);
    } else if (this.changes.position.id !== position.id) this.changes.position = position;
  }

  private async connect(): Promise<ReplicaLink | EventLink> {
    const { announce, checkHistory, from, latestOffset, source, unreported } = this.options;
    // We only call this for its check, and don't need the offset.
    await latestOffset();
    if (announce === null) return EventLink.open(source, unreported);
    const receivedThrough = this.changes?.position ?? from;
    await checkHistory(receivedThrough);
    return ReplicaLink.open(source, receivedThrough, async (local) => {
      this.address = await announce(local);
      return this.address;
    });
  }

  private changesFrom(position: Position): Changes {
    const { keys, large, scope } = this.options;
    const changes = new Changes(position, keys, scope, () => this.wake(), large.has);
    changes.haveFunctionsChanged = true;
    return changes;
  }

  private async receiveCopy(link: ReplicaLink): Promise<void> {
    const { large, progress, scope } = this.options;
    this.fullCopies++;
    this.state = 'waiting for the snapshot';
    const isWanted = (database: number, key: Uint8Array) =>
      scope.databaseOf(database) !== null && scope.isWanted(key);
    const content = new RdbContent(isWanted, Date.now());
    content.onKey = ({ database, key, valueBytes }) => large.expect(database, key, valueBytes);
    const spool = await Spool.create(`${progress.file}.copy-${process.pid}`);
    try {
      for await (const part of link.fileParts()) {
        content.add(part);
        await spool.add(part);
        this.state = `received ${sizeText(spool.bytes)} of the snapshot`;
      }
      content.end();
    } catch (error) {
      await spool.close();
      throw error;
    }
    const database = Math.max(0, Number(content.fields.get('repl-stream-db') ?? 0));
    const older = this.copy;
    // Set both without yielding, so that these changes can't be copied before the snapshot.
    this.changes = this.changesFrom({ ...link.position, database });
    this.copy = { spool, content, offset: link.position.offset };
    await older?.spool.close();
  }

  private async apply(): Promise<never> {
    for (;;) {
      const { applied, changes, copy, isStopped } = this;
      if (isStopped) await new Promise(() => {});
      else if (copy !== null) await this.load(copy).finally(() => copy.spool.close());
      else if (changes !== null && (!this.isComplete || changes.position !== applied)) {
        await this.copyRound(changes);
      } else {
        await new Promise<void>((resolve) => {
          this.wake = resolve;
        });
      }
    }
  }

  /** Copies all changes up to now. Those that arrive meanwhile belong to the next round. */
  private async copyRound(round: Changes): Promise<void> {
    if (this.needsCheck) await this.check(null);
    this.round = round;
    this.changes = round.next();
    await this.options.copier.copyChanges(round, (keys) => this.count(keys));
    this.round = null;
    // A newer full copy arrived during this round, so the round's position is obsolete.
    if (this.copy !== null) return;
    this.applied = round.position;
    if (this.isStreaming) [this.failures, this.fullCopies] = [0, 0];
    this.acknowledge();
    const isNew = !this.isComplete;
    this.isComplete = true;
    this.state = 'following';
    if (!isNew && performance.now() - this.savedAtMs <= saveEveryMs) return;
    try {
      this.save();
    } catch (error) {
      // An older position only means that more is copied after a restart.
      this.options.onWarning((error as Error).message);
    }
  }

  private async check(content: RdbContent | null): Promise<void> {
    await this.options.check?.(content);
    this.needsCheck = false;
    // Save now, so that a rerun after an interruption recognizes the cluster's keys as its own.
    this.options.progress.write(this.options.cluster, null);
  }

  private save(): void {
    this.savedAtMs = performance.now();
    this.options.progress.write(this.options.cluster, this.applied);
  }

  /** Sets all keys of a full copy, and deletes those that it does not have. */
  private async load({ content, offset, spool }: FullCopy): Promise<void> {
    const { cluster, copier, large, progress, scope, ledger } = this.options;
    this.isComplete = false;
    this.copy = null;
    // The snapshot replaces the large values, so it's no longer known which changes they include.
    large.forgetOffsets();
    if (this.needsCheck) await this.check(content);
    else progress.write(cluster, null);
    for (const kind of ['key', 'other'] as const) ledger.resolveAll(kind);
    // The full copy doesn't clear the blessings of the keys that it replaces, so recopy those keys.
    for (const database of this.hasOthers ? scope.databases : []) {
      for await (const page of copier.blessedNames(database)) {
        for (const name of page) this.changes!.note(database, name);
      }
    }
    for (const name of content.modules) if (!isAboutIndexes(name)) loseModuleData(ledger, name);
    const sender = new KeySender(this.sendCopy(offset), {
      keepsKnown: false,
      keysAtOnce,
      onRefusal: ({ why }, { database, key }) => {
        loseKey(ledger, database!, key!, why);
        // The cluster must not keep an older value.
        if (this.hasOthers) this.changes!.note(database!, Buffer.from(key!).toString('latin1'));
      },
    });
    await importFile(this.partsOf(spool), sender, {
      valueBytesMax,
      takesFunctions: false,
      onGrow: () => {},
      nowMs: Date.now,
      databaseOf: scope.databaseOf,
      isWanted: scope.isWanted,
    });
    await sender.end();
    copier.forgetDatabase();
    if (this.hasOthers) {
      this.state = 'deleting keys that the source does not have';
      const hadKeys = content.keysIn.size > 0;
      for (const database of scope.databases) await copier.deleteMissing(database, hadKeys);
    }
    this.hasOthers = true;
  }

  /**
   * Returns the function that sends the full copy's commands. It records the offset of each large
   * value, and queues keys that fail with OOM to be retried as if they had changed.
   */
  private sendCopy(offset: number): Send {
    const { large, scope, send } = this.options;
    const sourceOf = (target: number) =>
      scope.databases.find((each) => scope.databaseOf(each) === target)!;
    let database = sourceOf(0);
    return async (words) => {
      const reply = await send(words);
      if (words[0] === 'SELECT') database = sourceOf(Number(words[1]));
      if (words[0] !== 'RESTORE') return reply;
      const name = Buffer.from(words[1]!).toString('latin1');
      if (!(reply instanceof Error)) {
        large.copied(database, name, { payload: words[3] as Buffer, offsets: [offset, offset] });
      } else if (reply.message.startsWith('OOM ')) {
        this.changes!.note(database, name);
        return null;
      }
      return reply;
    };
  }

  private async *partsOf(spool: Spool): AsyncGenerator<Buffer, void, void> {
    const begunAtMs = performance.now();
    let bytes = 0;
    for await (const part of spool.parts()) {
      yield part;
      bytes += part.length;
      const tookMs = performance.now() - begunAtMs;
      await sleep(Math.max(0, (bytes / this.options.rate) * 1000 - tookMs));
      const leftMs = ((performance.now() - begunAtMs) * (spool.bytes - bytes)) / bytes;
      const percent = Math.floor((100 * bytes) / spool.bytes);
      this.state = `copied ${percent}% of the keys, ${Math.ceil(leftMs / 1000)} s left`;
    }
  }

  /**
   * Sends REPLCONF ACK. The offset is 0 until the cluster has all keys, so that the source doesn't
   * consider this replica up to date.
   */
  private acknowledge(): void {
    const { applied, changes, isStreaming, link } = this;
    if (!isStreaming || !(link instanceof ReplicaLink)) return;
    const has = this.isComplete && applied !== null && applied.id === changes?.position.id;
    link.acknowledge(has ? applied.offset : 0);
  }
}
