/**
 * Applies the outbox to the cluster while this process has the lease. It may be paused at any step,
 * and others may run meanwhile: test/client/source/rules-model.ts explores these rules.
 */
import { elapsedMs } from '../clock.js';
import { nameOf } from '../connect/servers.js';
import { ownNode } from '../driver/driver.js';
import type { KnownNodes } from '../driver/known-nodes.js';
import { TgcacheError } from '../errors.js';
import type { Keyspace } from '../keyspace.js';
import { pauseInBackground } from '../waiting.js';
import type { Writes } from '../writes.js';
import type { Proofs } from './proofs.js';
import { type Found, haveReceipt, newId, type Records, recordLocations } from './records.js';
import type { Invalidation, Outbox, Progress } from './source.js';

export interface RelayParts {
  readonly keyspace: Keyspace;
  readonly writes: Pick<Writes<unknown>, 'delete' | 'invalidateTags' | 'clear'>;
  readonly outbox: Outbox;
  readonly records: Records;
  readonly proofs: Proofs;
  /** The time in ms between two proofs that no process has asked for. */
  readonly renewMs: number;
  readonly nodes: Pick<KnownNodes, 'addresses'>;
}

const pollMs = 100;
/** Minimum time in ms between the starts of two steps, however many processes ask for a pass. */
const stepMsMin = 40;
/** Maximum time in ms for which the relay waits for its own message in the feeds. */
export const echoMsMax = 5000;
/** The `ReadRequest.rowsMax` of every read. */
const rowsMax = 50_000;
const keysPerDeletion = 2000;
/**
 * Each clear scans all keys. So if there are more clears than this, they are merged into a single
 * one for their common prefix.
 */
const clearsMax = 4;

/** Returns the receipt that a pass stores in the database when it claims the prefix. */
const claimOf = (pass: string) => `claim:${pass}`;

export class Relay {
  /** True if a process has asked for a pass since the last one began. */
  isAsked = true;
  private isStopped = false;
  /**
   * How far the outbox has been applied. Only valid while `proofs.breaks` still equals `breaks`.
   */
  private applied: Progress | null = null;
  /** The number of feed interruptions that had occurred when the last pass began. */
  private breaks = -1;
  /** What this relay has stored in the database last. */
  private settled: Progress | null = null;
  private hasRowsToDelete = false;
  /** The version of the cached list of shards when the last pass began. */
  private directoryVersion = -1;
  private passedAtMs = Number.NEGATIVE_INFINITY;
  private leasedAtMs = elapsedMs();

  constructor(private readonly parts: RelayParts) {}

  /** Resolves when it is stopped or another process has taken over. Rejects at the first error. */
  async run(): Promise<void> {
    const { keyspace, proofs, renewMs } = this.parts;
    while (!this.isStopped) {
      const startMs = elapsedMs();
      // A shard's records are stored in its first and last hash slot, so a slot migration can
      // change which keys they are. Start a pass right away, so that the new records get a receipt
      // before another migration takes away the old records that still have it.
      const hasMoved = keyspace.directory.version !== this.directoryVersion;
      const isDue = this.isAsked || hasMoved || startMs - this.passedAtMs >= renewMs;
      if (isDue || this.applied === null) await this.pass();
      else await this.poll(this.applied);
      await pauseInBackground(Math.max(1, startMs + stepMsMin - elapsedMs()));
      const leftMs = startMs + pollMs - elapsedMs();
      if (leftMs >= 5) await proofs.until(() => this.isAsked, { ms: leftMs, keepsProcess: false });
    }
  }

  stop(): void {
    this.isStopped = true;
  }

  /** Call regularly. It keeps the lease during a slow step, such as a clear. */
  async keepLease(): Promise<void> {
    if (elapsedMs() - this.leasedAtMs < 0.6 * this.parts.records.leaseMs) return;
    this.leasedAtMs = elapsedMs();
    await this.parts.records.hold();
  }

  /** Applies new rows without a proof, so that an idle relay wakes no other process. */
  private async poll(after: Progress): Promise<void> {
    const batch = await this.outbox.read({ after, rowsMax, isForProof: false });
    this.applied = null;
    if (batch?.receipt !== after.receipt) return;
    await this.apply(batch.invalidations);
    this.applied = { receipt: batch.receipt, cursor: batch.cursor };
    if (this.hasRowsToDelete) await this.settle(after.receipt, this.settled!);
  }

  /** Applies all rows and proves it. If it returns early, the next step is another pass. */
  private async pass(): Promise<void> {
    const { keyspace, records, proofs, outbox } = this.parts;
    const after = proofs.breaks === this.breaks ? this.applied : null;
    this.applied = null;
    this.breaks = proofs.breaks;
    // A feed that is starting again would miss the messages.
    if (!(await this.echo(() => Number.isFinite(proofs.followedAtMs)))) return;
    this.isAsked = false;
    this.directoryVersion = keyspace.directory.version;
    this.passedAtMs = this.leasedAtMs = elapsedMs();
    const [pass, locations] = [newId(), recordLocations(keyspace)];
    const found = await records.begin(locations, pass);
    if (found === null) return this.stop();
    if (!(await this.echo(() => proofs.hasBegun(pass)))) return;
    const batch = await this.outbox.read({ after, rowsMax, isForProof: true });
    const continues = batch !== null && this.continuesFrom(found, batch.receipt);
    if (continues) await this.apply(batch.invalidations);
    const reached = continues ? batch : await this.startAgain(pass, found);
    if (reached === null) return;
    // The records keep the database's current receipt alongside the new one, because the relay may
    // fail before it stores the new one in the database.
    const receipts = continues ? [pass, reached.receipt] : [pass];
    const origin = { ...outbox.origin!, hasCleared: !continues };
    if (!(await records.end(locations, pass, receipts, origin))) return;
    if (!(await this.echo(() => proofs.hasEnded(pass)))) return;
    this.applied = { receipt: pass, cursor: reached.cursor };
    await this.settle(reached.receipt, this.applied);
  }

  /**
   * Returns true if neither the cluster nor the database has gone back. `found` is what the records
   * held when the pass began, and `receipt` is the one that the database has.
   */
  private continuesFrom(found: readonly Found[], receipt: string): boolean {
    const newest = found[0]!.receipts[0];
    // The database has gone back if it lacks a receipt that this relay has stored there, although
    // the records show that no other relay has made a pass since.
    const isLost = this.settled !== null && this.settled.receipt === newest && receipt !== newest;
    return !isLost && haveReceipt(found, receipt);
  }

  /** Claims the outbox and clears the prefix. Returns null if this relay has been replaced. */
  private async startAgain(pass: string, found: readonly Found[]): Promise<Progress | null> {
    const { keyspace, records, proofs, nodes, outbox } = this.parts;
    // Check the lease first. If this process was paused, the receipts may differ only because
    // another relay has taken over.
    if (!(await records.hold())) return null;
    const passes = [...proofs.recentPasses, ...found.flatMap(({ receipts }) => receipts)];
    const ownReceipts = [...passes, ...passes.map(claimOf)];
    const receipt = claimOf(pass);
    // `ownNode` isn't an address that an error message could show.
    const node = nodes.addresses.find(({ port }) => port !== ownNode.port);
    const cluster = node === undefined ? '' : `cluster at ${nameOf(node)}, `;
    const holder = `${cluster}begun by process ${process.pid}`;
    const cursor = await this.outbox.claim({ receipt, ownReceipts, holder });
    await records.adopt(recordLocations(keyspace), pass, outbox.origin!.database);
    await this.apply([['clear', '']]);
    return { receipt, cursor };
  }

  private async settle(before: string, progress: Progress): Promise<void> {
    const outcome = await this.outbox.settle(before, progress);
    this.hasRowsToDelete = outcome === 'more';
    if (outcome === 'refused') this.applied = null;
    else this.settled = progress;
  }

  /**
   * Waits for the feeds. Returns true if they have reached this point without a break, which shows
   * that the cluster still has all that the relay has written before.
   */
  private async echo(hasArrived: () => boolean): Promise<boolean> {
    const { proofs, keyspace } = this.parts;
    const { version } = keyspace.directory;
    const isBroken = () => proofs.breaks !== this.breaks || keyspace.directory.version !== version;
    let leftMs = echoMsMax;
    // If a record's slot has moved without our knowledge, its message comes from another shard than
    // we expect. So with shards, we check the map at growing intervals while we wait.
    for (let ms = keyspace.directory.isSharded ? pollMs : leftMs; leftMs > 0; ms *= 2) {
      const waitMs = Math.min(ms, leftMs);
      if (await proofs.until(() => isBroken() || hasArrived(), { ms: waitMs, keepsProcess: false }))
        return !isBroken();
      leftMs -= waitMs;
      void keyspace.directory.refresh().then(() => proofs.wake());
    }
    throw new TgcacheError('UNREACHABLE', 'the relay is not receiving changes from the cluster');
  }

  private async apply(invalidations: readonly Invalidation[]): Promise<void> {
    const { writes } = this.parts;
    const names = { key: new Set<string>(), tag: new Set<string>(), clear: new Set<string>() };
    for (const [kind, name] of invalidations) names[kind].add(name);
    const isMerged = names.clear.size > clearsMax || names.clear.has('');
    const starts = isMerged ? [[...names.clear].reduce(commonStart)] : [...names.clear];
    if (starts[0] !== '') {
      await inChunks([...names.key], (keys) => writes.delete(keys));
      await inChunks([...names.tag], (tags) => writes.invalidateTags(tags));
    }
    for (const start of starts) await writes.clear(start, () => this.checkRunning());
  }

  /** A relay that is stopped must not open its connection again. */
  private get outbox(): Outbox {
    this.checkRunning();
    return this.parts.outbox;
  }

  private checkRunning(): void {
    if (this.isStopped) throw new TgcacheError('CLOSED', 'the cache was closed');
  }
}

async function inChunks(names: string[], send: (some: string[]) => Promise<unknown>) {
  for (let at = 0; at < names.length; at += keysPerDeletion) {
    await send(names.slice(at, at + keysPerDeletion));
  }
}

function commonStart(one: string, other: string): string {
  let start = '';
  for (const character of one) {
    if (!other.startsWith(character, start.length)) break;
    start += character;
  }
  return start;
}
