/**
 * Measures the free space on this node's disk, and exchanges it with the peers. All nodes store the
 * same log, so their disks fill up together, and would all fail at once. Each node therefore knows
 * how much a majority can still store, and refuses writes in time (operations/space-admission.ts).
 *
 * A node with ample space sends nothing, so it looks the same as one from an older release.
 *
 * Members that keep their data on the same disk each only count on an equal share of it.
 */
import {
  ApplicationKind,
  decodeFreeSpace,
  encodeFreeSpace,
  type FreeSpace,
} from '../../codec/application.js';
import type { ByteReader } from '../../codec/byte-cursor.js';
import { KiB, MiB, snapshotSpareBytes } from '../../limits.js';
import type { Clock, DiskShare, PeerHello } from '../../ports.js';
import type { NodeId } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';

export interface SpaceWatchOptions {
  readonly self: NodeId;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Measures the whole disk. Resolves to infinity if the free space is unknown. */
  readonly readFreeBytes: () => Promise<number>;
  readonly diskShare: DiskShare;
  readonly voters: () => readonly NodeId[];
  readonly members: () => readonly { readonly id: NodeId }[];
  /** Returns null until the node has a log. */
  readonly snapshotter: () => SnapshotUse | null;
  readonly send: (to: NodeId, payload: Uint8Array) => void;
  /** Called when writes that were refused may fit now. */
  readonly onChange: () => void;
}

/** Snapshotter implements and explains these. */
export interface SnapshotUse {
  checkSpace(): void;
  readonly unsavedBytes: number | null;
  readonly bytesBeforeNext: number;
}

/** What this node has written, and what it is certain to write even without further entries. */
export interface SpaceUse {
  /** The size of the data in memory. */
  readonly dataBytes: number;
  /** The size of all entries that this process has added to its log. */
  readonly loggedBytes: number;
  readonly unmovedBytes: number;
  readonly unsavedBytes: number | null;
}

/** The disk is measured after this many bytes of entries, and otherwise at these intervals. */
const measuredBytes = 4 * MiB;
const lowSpaceIntervalMs = 200;
const ampleSpaceIntervalMs = 2000;
/** Reports are rounded down to a multiple of this, so that they rarely change. */
const stepBytes = 256 * KiB;
/** The log store moves up to this much at a time, and briefly needs twice the space for it. */
const moveBytesMax = 4 * MiB;
/** The snapshot store wants space for its next write, in addition to its spare space. */
const snapshotWriteBytes = 2 * MiB;

export class SpaceWatch {
  /**
   * This node's share of the free space at the last measurement. It is infinity before the first,
   * and if the space can't be measured.
   */
  freeBytes = Number.POSITIVE_INFINITY;
  /** Null while this node has ample space. */
  own: FreeSpace | null = null;
  /** The space that a majority of the voters has, or null if that is ample. */
  ofMajority: FreeSpace | null = null;
  /** The connected peers' reports. */
  private readonly reports = new Map<NodeId, FreeSpace | null>();
  /** The connected peers that understand reports. */
  private readonly recipients = new Set<NodeId>();
  /** The peers on this node's disk. One that is down will need its share again when it returns. */
  private readonly neighbors = new Set<NodeId>();
  private hasReported = false;
  private isMeasuring = false;
  private measuredMs = Number.NEGATIVE_INFINITY;
  /** The value of `loggedBytes` at the last measurement, and at the one before it. */
  private loggedAtLast = 0;
  private loggedAtPrevious = 0;

  constructor(private readonly options: SpaceWatchOptions) {}

  get diskShare(): Readonly<DiskShare> {
    return this.options.diskShare;
  }

  /** True if this node's disk has nothing left but its reserve. */
  get isFull(): boolean {
    return isFull(this.own);
  }

  get isMajorityFull(): boolean {
    return isFull(this.ofMajority);
  }

  /** True if the majority has also used up the part of its reserve that is meant for deletions. */
  get isMajorityExhausted(): boolean {
    const space = this.ofMajority;
    return isFull(space) && space?.bytesForDeletions === 0;
  }

  /**
   * Returns the size of the entries that the reports may not account for yet. The peers measure as
   * often as this node, but not at the same moments, so this goes back two measurements.
   */
  unreportedBytes(loggedBytes: number): number {
    return loggedBytes - this.loggedAtPrevious;
  }

  tick(use: SpaceUse): void {
    const intervalMs = (this.own ?? this.ofMajority) ? lowSpaceIntervalMs : ampleSpaceIntervalMs;
    const isDue =
      use.loggedBytes - this.loggedAtLast >= measuredBytes ||
      this.options.clock.monotonicMs() - this.measuredMs >= intervalMs;
    if (isDue && !this.isMeasuring) void this.measure(use);
  }

  /** `use` is from before the measurement, so nothing that is written meanwhile is missed. */
  private async measure(use: SpaceUse): Promise<void> {
    const { clock, readFreeBytes, diskShare, members } = this.options;
    this.isMeasuring = true;
    this.measuredMs = clock.monotonicMs();
    // The server logs a warning if the space can't be measured (server/metrics/machine-usage.ts).
    const wholeBytes = await readFreeBytes().catch(() => Number.POSITIVE_INFINITY);
    diskShare.nodeCount = 1 + members().filter(({ id }) => this.neighbors.has(id)).length;
    this.freeBytes = Math.floor(wholeBytes / diskShare.nodeCount);
    this.isMeasuring = false;
    this.loggedAtPrevious = this.loggedAtLast;
    this.loggedAtLast = use.loggedBytes;
    // A snapshot that is due must claim its space first. If writes got it, the snapshot might never
    // fit again, and nothing else can free the disk.
    const snapshotter = this.options.snapshotter();
    // If a snapshot has only just ended, the measurement may not include what it has freed.
    if (use.unsavedBytes === null) snapshotter?.checkSpace();
    const unsavedBytes = use.unsavedBytes ?? snapshotter?.unsavedBytes ?? null;
    const bytesBeforeNext = snapshotter?.bytesBeforeNext ?? Number.POSITIVE_INFINITY;
    this.report(spaceOf(this.freeBytes, { ...use, unsavedBytes }, bytesBeforeNext));
    this.findMajority();
  }

  private report(space: FreeSpace | null): void {
    if (isSame(space, this.own)) return;
    this.own = space;
    this.hasReported = true;
    const payload = encodeFreeSpace(space);
    for (const peer of this.recipients) this.options.send(peer, payload);
  }

  /** Voters that are down can't help to commit anything, so their disks don't count. */
  private findMajority(): void {
    const { self, voters, onChange } = this.options;
    const all = voters();
    const running = all.filter((id) => id === self || this.reports.has(id));
    const low = running.flatMap((id) => (id === self ? this.own : this.reports.get(id)) ?? []);
    const neededCount = (all.length >> 1) + 1 - (running.length - low.length);
    const before = this.ofMajority;
    this.ofMajority = low.sort((a, b) => b.bytesForData - a.bytesForData)[neededCount - 1] ?? null;
    if (!isSame(before, this.ofMajority)) onChange();
  }

  /** @throws TgError PROTOCOL if the message is damaged. */
  received(from: NodeId, reader: ByteReader): void {
    this.reports.set(from, decodeFreeSpace(reader));
    this.findMajority();
  }

  peerUp({ nodeId, messageKinds, diskId }: PeerHello): void {
    if (diskId === this.options.diskShare.id) this.neighbors.add(nodeId);
    else this.neighbors.delete(nodeId);
    if (!this.reports.has(nodeId)) this.reports.set(nodeId, null);
    this.findMajority();
    if (messageKinds < ApplicationKind.freeSpace) return;
    this.recipients.add(nodeId);
    if (this.hasReported) this.options.send(nodeId, encodeFreeSpace(this.own));
  }

  peerDown(peer: NodeId): void {
    this.reports.delete(peer);
    this.recipients.delete(peer);
    this.findMajority();
  }
}

function spaceOf(freeBytes: number, use: SpaceUse, bytesBeforeNext: number): FreeSpace | null {
  const { dataBytes, unmovedBytes, unsavedBytes } = use;
  const { ampleDiskBytes, reservedDiskBytesMin, reservedDiskBytesMax, lastDiskShare } = nodeLimits;
  const owedBytes = unmovedBytes + Math.min(unmovedBytes, moveBytesMax) + (unsavedBytes ?? 0);
  const usableBytes = Math.min(freeBytes - owedBytes, ampleDiskBytes);
  const growthBytes = Math.min(usableBytes, bytesBeforeNext);
  if (growthBytes >= ampleDiskBytes) return null;
  const rounded = (bytes: number) => Math.max(0, Math.floor(bytes / stepBytes)) * stepBytes;
  const reservedBytes = Math.min(reservedDiskBytesMin + dataBytes, reservedDiskBytesMax);
  const isFreeing = unsavedBytes !== null;
  // With less than this, the store would give up the snapshot that is about to free the disk.
  const spareBytes = isFreeing ? snapshotSpareBytes(dataBytes) + snapshotWriteBytes : 0;
  const bytesForDeletions = rounded(
    usableBytes - Math.max(spareBytes, reservedBytes * lastDiskShare),
  );
  const bytesForData = rounded(growthBytes - Math.max(spareBytes, reservedBytes));
  return { bytesForData, bytesForDeletions, isFreeing };
}

function isFull(space: FreeSpace | null): boolean {
  return space?.bytesForData === 0 && !space.isFreeing;
}

function isSame(one: FreeSpace | null, other: FreeSpace | null): boolean {
  return (
    one?.bytesForData === other?.bytesForData &&
    one?.bytesForDeletions === other?.bytesForDeletions &&
    one?.isFreeing === other?.isFreeing
  );
}
