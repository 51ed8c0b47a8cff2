/**
 * Tracks how much of the shared budget one client holds, and decides whether it may take more.
 * Reply sizes aren't known in advance, so they are predicted from the last "round": the commands
 * that were answered between two flushes of the client's output.
 */
import { limits } from '../../../limits.js';
import { serverLimits } from '../../limits.js';
import type { ClientPool, EvictableOwner } from './client-eviction.js';
import { budgetLimits } from './limits.js';
import { Account } from './pool.js';

/** Approximate memory of a pending command in addition to its bytes. */
const pendingOverheadBytes = 64;
/**
 * Small commands are only charged to the pools once they add up to this share of `allowanceBytes`.
 */
const unchargedShare = 1 / 8;
/** One round's average reply size is trusted for up to this many times as many commands. */
const roundGrowthMax = 4;
/** A write only waits for unread replies if its reply is likely to be this much larger than it. */
const shortReplyBytesMax = 1024;

interface SpecKind {
  readonly kind: string;
  readonly group: string;
}

/**
 * Whether a command can have a large reply. Ordinary writes only return a status, a string that can
 * be streamed, or data that they have removed.
 */
function mayReplyLong({ kind, group }: SpecKind): boolean {
  return kind !== 'write' || group === 'scripting' || group === 'transactions';
}

export interface Pools {
  readonly input: ClientPool;
  readonly output: ClientPool;
}

export class ClientMemory {
  /**
   * Holds the charge for pending commands, and the reservation for a large one or a transaction.
   */
  private readonly input: Account<EvictableOwner>;
  /** Holds the charge for expected and unread replies, and the reservation for queued commands. */
  private readonly output: Account<EvictableOwner>;
  /**
   * Pending commands are totaled in two generations, to avoid storing each one's size. The older
   * generation's total is released once all of its commands have been answered.
   */
  private olderBytes = 0;
  private newerBytes = 0;
  private newerCount = 0;
  /** The average size of recent replies, and how many pending commands it is trusted for. */
  private replyBytes = 0;
  private predictedMax = 1;
  /** The number of pending commands beyond `predictedMax` whose replies could be of any size. */
  private unknownCount = 0;
  private expectedBytes = 0;
  /** The bytes of commands and expected replies that haven't been charged to the pools yet. */
  private unchargedBytes = 0;
  private bufferBytes = 0;
  /** True if the last charge was within the allowance, so no pool needs asking until the next. */
  private isSmall = true;
  /** The number of replies since the last flush, and how much output that flush left behind. */
  private roundCount = 0;
  private leftLength = 0;
  /** Memory that streamed replies held at the last periodic check. */
  streamedBytes = 0;
  /** Consecutive checks that found unread output. Sending a streamed piece resets the count. */
  unreadChecks = 0;

  constructor(
    private pools: Pools,
    owner: EvictableOwner,
  ) {
    this.input = new Account(owner);
    this.output = new Account(owner);
  }

  /** Switches this client to another input pool. */
  useInput(input: ClientPool): void {
    this.pools.input.release(this.input);
    this.pools.input.charge(this.input, 0);
    this.pools = { input, output: this.pools.output };
    this.charge();
  }

  /** The size of the commands that are awaiting a reply. It may be overstated up to twofold. */
  get pendingBytes(): number {
    return this.olderBytes + this.newerBytes;
  }

  /** Whether another command may run while some are pending. */
  get hasSpace(): boolean {
    return this.isSmall || this.fitsPools();
  }

  private fitsPools(): boolean {
    const { input, output } = this.pools;
    const bytes = this.input.charged;
    return (
      bytes < serverLimits.connectionPendingBytesMax &&
      input.allows(bytes) &&
      output.allows(this.expectedBytes) &&
      !this.mustRepay
    );
  }

  /** Whether the client's last command overdrew the input pool, and is still charged to it. */
  get mustRepay(): boolean {
    return this.pools.input.mustRepay(this.input);
  }

  /** Whether output memory is short, and a reply would likely be much larger than its command. */
  expectsLongerReply(commandBytes: number): boolean {
    const isLong = this.replyBytes > shortReplyBytesMax + commandBytes;
    return isLong && !this.pools.output.allows(this.output.charged);
  }

  /** Whether reading from the client is paused until a reservation is granted. */
  get isWaiting(): boolean {
    return this.input.wanted > 0 || this.output.wanted > 0;
  }

  // Pending commands and their replies

  /**
   * Accounts for a newly submitted command. `pending` is the number of pending commands, including
   * this one. `spec` is null if the node has already answered the command itself, and its reply is
   * just waiting behind those of earlier commands.
   */
  submitted(bytes: number, pending: number, spec: SpecKind | null): void {
    const commandBytes = bytes + pendingOverheadBytes;
    const expected = pending > this.predictedMax ? this.expectBeyond(spec) : this.replyBytes;
    this.newerBytes += commandBytes;
    this.newerCount++;
    this.expectedBytes += expected;
    this.unchargedBytes += commandBytes + expected;
    if (this.unchargedBytes > budgetLimits.allowanceBytes * unchargedShare) this.charge();
  }

  /** Returns the size to assume for a reply when more than `predictedMax` commands are pending. */
  private expectBeyond(spec: SpecKind | null): number {
    if (spec === null || !mayReplyLong(spec)) return this.replyBytes;
    this.unknownCount++;
    return this.unknownBytes;
  }

  private charge(): void {
    const { pendingBytes, expectedBytes, pools } = this;
    pools.input.charge(this.input, pendingBytes);
    pools.output.charge(this.output, expectedBytes + this.bufferBytes + this.streamedBytes);
    this.unchargedBytes = 0;
    this.isSmall = pendingBytes + expectedBytes < budgetLimits.allowanceBytes && !this.mustRepay;
  }

  private get unknownBytes(): number {
    return Math.max(this.replyBytes, budgetLimits.unknownReplyBytes);
  }

  answered(): void {
    this.roundCount++;
  }

  /** Updates the average reply size, given the output's length before and after a flush. */
  flushed(length: number, leftLength: number): void {
    const { roundCount } = this;
    if (roundCount > 0) {
      const average = Math.ceil((length - this.leftLength) / roundCount);
      // Output left by the previous flush may have been sent since, which understates the average.
      const least = this.leftLength > 0 ? this.replyBytes : this.replyBytes >> 1;
      this.replyBytes = Math.min(Math.max(average, least), budgetLimits.expectedReplyBytesMax);
      this.predictedMax = Math.max(this.predictedMax, roundCount * roundGrowthMax);
      this.roundCount = 0;
    }
    this.leftLength = leftLength;
  }

  /** Updates both accounts. `bufferBytes` is the memory that unsent replies take. */
  measure(pending: number, bufferBytes: number): void {
    if (pending <= this.newerCount) {
      this.olderBytes = pending === 0 ? 0 : this.newerBytes;
      this.newerBytes = 0;
      this.newerCount = 0;
    }
    const unknown = Math.min(this.unknownCount, Math.max(0, pending - this.predictedMax));
    this.unknownCount = unknown;
    this.expectedBytes = (pending - unknown) * this.replyBytes + unknown * this.unknownBytes;
    this.bufferBytes = bufferBytes;
    this.charge();
  }

  // Reservations. If one returns false, no more input may be read until memoryGranted().

  /** Reserves memory for an incomplete command or transaction, of which `filled` bytes are here. */
  reserveCommand(bytes: number, filled: number): boolean {
    // Small commands need no reservation. A large one only gets its reservation once half an
    // allowance of it has arrived, so a client can't claim memory just by announcing a length.
    if (bytes <= budgetLimits.allowanceBytes || 2 * filled < budgetLimits.allowanceBytes)
      return true;
    return this.pools.input.reserve(this.input, bytes, filled);
  }

  get hasReserved(): boolean {
    return this.input.reserved > 0;
  }

  /** Called when a command outside of a transaction has run, or is pending. */
  releaseCommand(): void {
    if (this.input.reserved === 0 && this.input.wanted === 0) return;
    this.pools.input.releaseAsCharge(this.input);
    this.charge();
  }

  /**
   * Reserves memory for the backlog: commands that are queued until the client reads its replies.
   */
  reserveBacklog(bytes: number): boolean {
    // The reservation includes space for one more read from the socket.
    if (bytes >= budgetLimits.allowanceBytes) {
      return this.pools.output.reserve(this.output, bytes + limits.clientReadBytes, bytes);
    }
    this.pools.output.release(this.output);
    return true;
  }

  /** Like reserveBacklog(), but only while the pool is at most half full, so it never waits. */
  reserveSpare(bytes: number): boolean {
    return this.pools.output.hasSpare(bytes + limits.clientReadBytes) && this.reserveBacklog(bytes);
  }

  /** Shrinks the backlog's reservation to `bytes`, once it's no longer waiting for the client. */
  shrinkBacklog(bytes: number): void {
    const { output } = this;
    const kept = Math.min(bytes, output.reserved);
    if (kept === 0) this.pools.output.release(output);
    else this.pools.output.reserve(output, kept, kept);
  }

  /** Pending commands stay charged until they are answered. */
  close(): void {
    this.streamedBytes = 0;
    this.releaseCommand();
    this.pools.output.release(this.output);
  }
}
