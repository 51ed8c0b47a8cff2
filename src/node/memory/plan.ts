/**
 * Divides a node's memory limit into the shares that README.md describes. Every component that
 * needs a lot of memory takes its budget from here, so that together they stay within the limit.
 */
import { assert } from '../../errors.js';
import type { MemoryShares } from '../../group/node-reports.js';
import { limits, MiB } from '../../limits.js';
import type { MemoryLimit } from '../../ports.js';

type Size = Pick<MemoryLimit, 'limitBytes' | 'ioProcesses' | 'hasSmallReserve'>;

export interface Demands {
  /** 0 means unlimited. */
  readonly maxmemory: number;
  /** The budget that `maxmemory-clients` asks for. */
  readonly clientsBytes: number;
}

/** The memory that the main process needs for itself, including the log's buffers. */
const programBytes = 140 * MiB;
const ioProcessBytes = 30 * MiB;
/** The part of the heap for the program, its clients and the stored scripts. */
const programHeapBytes = 80 * MiB;
const commandBytesMin = 16 * MiB;
/** What the allocator may hold on to after large buffers were released. */
export const allocatorBytes = 64 * MiB;
/**
 * Allocations are rounded up, so data takes more memory than it counts against `maxmemory`. These
 * are the worst-case factors for a string and for a collection's member.
 */
const stringRounding = 9 / 8;
const memberRounding = 3 / 2;
export const clientsBytesMin = 32 * MiB;
export const searchesBytesMax = 128 * MiB;
/** More free buffers than this wouldn't be reused, as only so many large commands are in flight. */
const spareBuffersBytesLimit = 64 * MiB;
/** The least that gaps, snapshots and garbage get together, if the limit has that much. */
const workingBytesMin = 48 * MiB;
/** A busy node needs this much of a small reserve for itself, even during a large write. */
const unlentBytes = 42 * MiB;
/** A few short commands, such as COPY, can add this much data while a snapshot is written. */
const suddenDataBytes = 128 * MiB;

/** Returns the main process's part of the limit, but at least the minimum that a node needs. */
function ownBytes({ limitBytes, ioProcesses }: Size): number {
  return Math.max(limits.memoryLimitBytesMin, limitBytes - ioProcesses * ioProcessBytes);
}

/** Returns the lowest limit that a node can stay within. */
export function limitBytesMin({ ioProcesses }: Size): number {
  return limits.memoryLimitBytesMin + ioProcesses * ioProcessBytes;
}

/** Returns the minimum memory that a node needs for this much data. */
export function leastBytes(ioProcesses: number, dataBytes: number): number {
  return programBytes + ioProcesses * ioProcessBytes + workingBytesMin + dataBytes;
}

/**
 * Returns the most memory that a node with this `maxmemory` uses, however high its limit is. A
 * limit of at least this size is called ample. It follows the README's sizing rule of twice
 * `maxmemory` plus 200 MiB, which covers up to two I/O processes.
 */
function ampleBytes({ ioProcesses }: Size, maxmemory: number): number {
  if (maxmemory === 0) return Number.POSITIVE_INFINITY;
  return 2 * maxmemory + 200 * MiB + Math.max(0, ioProcesses - 2) * ioProcessBytes;
}

export function isAmple(size: Size, maxmemory: number): boolean {
  return ampleBytes(size, maxmemory) <= size.limitBytes;
}

/**
 * Returns the largest share that the data can have. A large node keeps an eighth of its memory plus
 * 340 MiB for the other shares. That would leave a small node little or nothing, so below about 590
 * MiB, the data gets 45% of whatever exceeds 200 MiB instead. A small reserve is an eighth plus 160
 * MiB at every size.
 */
function dataBytesMax(size: Size): number {
  const bytes = ownBytes(size);
  if (size.hasSmallReserve) return Math.floor((bytes * 7) / 8 - 160 * MiB);
  return Math.floor(Math.max((bytes * 7) / 8 - 340 * MiB, (bytes - 200 * MiB) * 0.45));
}

/**
 * Converts real memory to the size that counts against `maxmemory`, assuming that it holds strings
 * with the worst-case rounding.
 */
export function countedBytes(dataBytes: number): number {
  return Math.floor(dataBytes / stringRounding);
}

export function autoMaxmemory(size: Size): number {
  return countedBytes(dataBytesMax(size));
}

/**
 * Returns the most memory that the data may take. If the limit is ample, this is high enough that
 * `maxmemory` is always reached first. That doesn't apply with `maxmemory auto` (`isAuto`).
 */
export function capacityBytes(size: Size, maxmemory: number, isAuto: boolean): number {
  const promised = !isAuto && isAmple(size, maxmemory) ? maxmemory * memberRounding : 0;
  return Math.max(dataBytesMax(size), Math.ceil(promised));
}

/** Returns the memory outside the program and data shares. */
function headroomBytes(size: Size): number {
  return ownBytes(size) - programBytes - dataBytesMax(size);
}

/**
 * Returns the part of the headroom that one large write may borrow. A quarter of it is also the
 * keyspace's overdraft, which must exceed the gaps that start a compaction.
 */
export function lendableBytes(size: Size): number {
  const bytes = headroomBytes(size);
  return size.hasSmallReserve ? Math.ceil(bytes - Math.min(bytes / 2, unlentBytes)) : bytes;
}

/**
 * Returns what one command or script may borrow while it runs. The rest of the headroom is for its
 * arguments, its result and the garbage of the command before it. A script must also fit into the
 * heap of V8, which has a limit of its own.
 */
export function commandBytes(size: Size & Pick<MemoryLimit, 'heapBytes'>): number {
  const ofHeap = ((size.heapBytes ?? Number.POSITIVE_INFINITY) - programHeapBytes) / 2;
  return Math.max(
    commandBytesMin,
    Math.floor(Math.min((headroomBytes(size) - allocatorBytes) / 3, ofHeap) / MiB) * MiB,
  );
}

export function planMemory(size: Size, { maxmemory, clientsBytes }: Demands): MemoryShares {
  const { floor, min, max } = Math;
  const total = max(size.limitBytes, limitBytesMin(size));
  const program = programBytes + size.ioProcesses * ioProcessBytes;
  const wanted = Math.ceil(maxmemory * stringRounding) || Number.POSITIVE_INFINITY;
  const data = isAmple(size, maxmemory) ? wanted : min(wanted, dataBytesMax(size));
  const rest = total - program - data;
  // What clients send is copied several times on its way to the disk, so their budget may only be a
  // fraction of the remaining memory.
  const clientsMax = isAmple(size, maxmemory)
    ? max(rest / 3, maxmemory / 4)
    : (rest - 128 * MiB) / 5;
  const clients = min(clientsBytes, max(clientsBytesMin, floor(clientsMax)));
  const searches = min(searchesBytesMax, floor((rest - clients) / 8));
  // Gaps, garbage and snapshots divide `working`. They get no more than they need under an ample
  // limit, and anything beyond that stays unused.
  const needed = max(workingBytesMin, ampleBytes(size, maxmemory) - program - data - clients);
  const working = min(rest - clients - searches, needed);
  const gaps = floor(min(data / 9, working / 4));
  // Garbage gets half of what the gaps leave, or 160 MiB if that is more, but at most 80% of it.
  const garbage = floor(min((working - gaps) * 0.8, max(160 * MiB, (working - gaps) / 2)));
  const snapshots = working - gaps - garbage;
  const unused = rest - clients - searches - working;
  const shares = { program, data, gaps, clients, searches, snapshots, garbage, unused };
  const sizes = Object.values(shares);
  assert(min(...sizes) >= 0, 'no share of the memory is negative');
  assert(sizes.reduce((sum, each) => sum + each) === total, 'the shares add up to the limit');
  return shares;
}

/** Returns the resident size that the main process may have apart from garbage and searches. */
export function usefulBytes({ data, gaps, clients, snapshots }: MemoryShares): number {
  return programBytes + data + gaps + clients + snapshots;
}

/**
 * Returns what the view of a snapshot may copy: its share, and a part of the unused data share.
 * `dataBytes` is how much of the data share is in use.
 */
export function cowBytesMax({ snapshots, data }: MemoryShares, dataBytes: number): number {
  return snapshots + Math.max(0, data - dataBytes - suddenDataBytes) / 2;
}

/**
 * Returns what TLS connections may borrow: half of the headroom, and whatever nothing else is
 * using. `dataBytes` is how much of the data share is in use.
 */
export function connectionsBytesMax(shares: MemoryShares, dataBytes: number): number {
  const { data, gaps, clients, searches, snapshots, garbage, unused } = shares;
  const headroom = gaps + clients + searches + snapshots + garbage;
  return Math.floor(headroom / 2) + unused + Math.max(0, data - dataBytes);
}

/**
 * Returns the limit on the total size of commands in flight. Each leaves several garbage copies, so
 * they get a quarter of the garbage share after a 32 MiB margin, but always enough for two full
 * batches of writes.
 */
export function inputBytesMax({ garbage }: MemoryShares): number {
  return Math.max(2 * limits.batchBytesMax, Math.floor((garbage - 32 * MiB) / 4));
}

/**
 * Returns how much of one follower's writes may wait in a leader's memory after their commit.
 * Together, the followers get as much as the commands in flight.
 */
export function backlogBytesMax(shares: MemoryShares, followerCount: number): number {
  return Math.floor(inputBytesMax(shares) / Math.max(1, followerCount));
}

/** Returns how much of the garbage share may be free buffers, which are reused instead. */
export function spareBuffersBytesMax({ garbage }: MemoryShares): number {
  return Math.min(spareBuffersBytesLimit, Math.floor(garbage / 4));
}
