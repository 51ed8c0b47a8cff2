/** What one client holds of the budget, and whether it may take more. */
import { limits } from '../../../limits.js';
import { serverLimits } from '../../limits.js';
import { budgetLimits } from './limits.js';
import { Account, type AccountOwner, type Pool } from './pool.js';

/** Approximate memory of a pending command in addition to its bytes. */
const pendingOverheadBytes = 64;
/** The pools learn of short commands only when these add up to this part of the allowance. */
const unchargedShare = 1 / 8;
/** The replies to one round of commands predict those of a round that is this much longer. */
const roundGrowthMax = 4;
/** A write waits for unread replies only if its own is probably longer than this. */
const shortReplyBytesMax = 1024;

interface SpecKind {
  readonly kind: string;
  readonly group: string;
}

/** Other writes return a status, a string that can be streamed, or what they have removed. */
function mayReplyLong({ kind, group }: SpecKind): boolean {
  return kind !== 'write' || group === 'scripting' || group === 'transactions';
}

export interface Pools {
  readonly input: Pool;
  readonly output: Pool;
}

export class ClientMemory {
  /** Is charged for pending commands, and reserves for a long command or transaction. */
  private readonly input: Account;
  /** Is charged for expected and unread replies, and reserves for the commands behind them. */
  private readonly output: Account;
  /**
   * Pending commands are counted in two generations, so that none needs a record of its own. The
   * older generation is released when all of its commands are answered.
   */
  private olderBytes = 0;
  private newerBytes = 0;
  private newerCount = 0;
  /** The average length of recent replies, and the number of commands for which it is assumed. */
  private replyBytes = 0;
  private predictedMax = 1;
  /** Number of pending commands beyond those, whose replies may have any length. */
  private unknownCount = 0;
  private expectedBytes = 0;
  /** What commands and their expected replies have added since the pools were charged. */
  private unchargedBytes = 0;
  private bufferBytes = 0;
  /** True if the client held so little at that time that no pool can stop it before the next. */
  private isSmall = true;
  /** The replies since the last flush, and the length of the output that it left. */
  private roundCount = 0;
  private leftLength = 0;
  /** Memory that streamed replies held at the last periodic check. */
  streamedBytes = 0;
  /** Number of periodic checks since the client last had read all, or has got another piece. */
  unreadChecks = 0;

  constructor(
    private pools: Pools,
    owner: AccountOwner,
  ) {
    this.input = new Account(owner);
    this.output = new Account(owner);
  }

  /** Takes the memory for commands from another pool from now on. */
  useInput(input: Pool): void {
    this.pools.input.release(this.input);
    this.pools.input.charge(this.input, 0);
    this.pools = { input, output: this.pools.output };
    this.charge();
  }

  /** Size of the commands that have run and are not answered. It may be up to twice too high. */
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

  /** Whether its last command has overdrawn the budget, and is still charged. */
  get mustRepay(): boolean {
    return this.pools.input.mustRepay(this.input);
  }

  /** Whether the budget is short, and the replies of this client are longer than such a command. */
  expectsLongerReply(commandBytes: number): boolean {
    const isLong = this.replyBytes > shortReplyBytesMax + commandBytes;
    return isLong && !this.pools.output.allows(this.output.charged);
  }

  /** Whether the input of the client is not read, because it waits for a reservation. */
  get isWaiting(): boolean {
    return this.input.wanted > 0 || this.output.wanted > 0;
  }

  // Pending commands and their replies

  /** Counts a command that has become the last of `pending` ones. A reply has no `spec`. */
  submitted(bytes: number, pending: number, spec: SpecKind | null): void {
    const own = bytes + pendingOverheadBytes;
    const expected = pending > this.predictedMax ? this.expectBeyond(spec) : this.replyBytes;
    this.newerBytes += own;
    this.newerCount++;
    this.expectedBytes += expected;
    this.unchargedBytes += own + expected;
    if (this.unchargedBytes > budgetLimits.allowanceBytes * unchargedShare) this.charge();
  }

  /** Returns the length that is assumed for a reply beyond those that are predicted. */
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

  /** Learns from the length of the output before and after a flush how long replies are. */
  flushed(length: number, leftLength: number): void {
    const { roundCount } = this;
    if (roundCount > 0) {
      const average = Math.ceil((length - this.leftLength) / roundCount);
      // Some of what was left may have been sent since, which makes the average too low.
      const least = this.leftLength > 0 ? this.replyBytes : this.replyBytes >> 1;
      this.replyBytes = Math.min(Math.max(average, least), budgetLimits.expectedReplyBytesMax);
      this.predictedMax = Math.max(this.predictedMax, roundCount * roundGrowthMax);
      this.roundCount = 0;
    }
    this.leftLength = leftLength;
  }

  /** Updates the accounts. `bufferBytes` is the memory of the replies that are not sent. */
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

  /** Reserves for an incomplete command or transaction, of which `filled` bytes have arrived. */
  reserveCommand(bytes: number, filled: number): boolean {
    // A header alone reserves nothing.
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
    this.pools.input.release(this.input, true);
    this.charge();
  }

  /** Reserves for the commands that wait until the client has read its replies. */
  reserveBacklog(bytes: number): boolean {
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

  /** Called with the size of those commands when they no longer wait for the client. */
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
