/**
 * One pool of the client memory budget, in which each client has an account. Memory is either
 * charged once it's in use, or reserved in advance. A reservation that doesn't fit has to wait, but
 * one account at a time may overdraw the pool. So every waiting account eventually gets its turn,
 * however much the others hold.
 */
import { budgetLimits } from './limits.js';

export interface AccountOwner {
  /** True while the node, and not the client, is the reason why the client makes no progress. */
  readonly isWaitingForNode: boolean;
  /** Called when a reservation that had to wait is granted. */
  memoryGranted(): void;
}

export class Account<Owner extends AccountOwner> {
  /** Memory in use apart from the reservation. */
  charged = 0;
  reserved = 0;
  /** The part of the reservation that is in use. */
  filled = 0;
  /** The size of the reservation that the account is waiting for, or 0 if it isn't waiting. */
  wanted = 0;
  /** The value of `filled` when the client last made progress, and the number of checks since. */
  private filledBefore = 0;
  idleChecks = 0;
  /** Number of checks for which the node has waited for the client in this turn. */
  turnChecks = 0;
  /** True if the reservation is for replies, which `mustWait` doesn't hold back. */
  isForReplies = false;

  constructor(readonly owner: Owner) {}

  get bytes(): number {
    return this.charged + this.reserved;
  }

  /** True if the node isn't holding the client up, so a lack of progress is the client's fault. */
  get isWaitingForClient(): boolean {
    return this.wanted === 0 && !this.owner.isWaitingForNode;
  }

  get hasProgressed(): boolean {
    return this.filled - this.filledBefore >= budgetLimits.progressBytesMin;
  }

  resetIdleChecks(): void {
    this.filledBefore = this.filled;
    this.idleChecks = 0;
  }
}

export class Pool<Owner extends AccountOwner> {
  /** The sum of all accounts. */
  used = 0;
  private size = Number.POSITIVE_INFINITY;
  private readonly reserving = new Set<Account<Owner>>();
  /** The accounts that are waiting for a reservation, oldest first. */
  private readonly waiting = new Set<Account<Owner>>();
  /**
   * The account whose turn it is to exceed the pool, and the size of its reservation. Those bytes
   * don't reduce what is `free` for the other accounts.
   */
  private overdrawn: Account<Owner> | null = null;
  private overdraftBytes = 0;
  private isGrantDue = false;

  /**
   * `turnChecksMax` is the length of a turn, in calls to check(). `soon` defers a function until
   * its caller has returned. `mustWait` can hold back reservations of a given size, but only for a
   * reason that will pass without any client's help.
   */
  constructor(
    private readonly turnChecksMax: number,
    private readonly soon: (run: () => void) => void,
    private readonly mustWait: (bytes: number) => boolean = () => false,
  ) {}

  get free(): number {
    const outside = Math.min(this.overdraftBytes, this.overdrawn?.bytes ?? 0);
    return Math.max(0, this.size - this.used + outside);
  }

  get capacity(): number {
    return this.size;
  }

  /** The accounts that hold a reservation. */
  get reservations(): Iterable<Account<Owner>> {
    return this.reserving;
  }

  get waitingCount(): number {
    return this.waiting.size;
  }

  resize(bytes: number): void {
    if (bytes > this.size) this.grantSoon();
    this.size = bytes;
  }

  /**
   * Returns whether an account with this many bytes may grow. Beyond its allowance, it may hold as
   * much as is still free. So the largest accounts stop first, and none takes more than half the
   * pool.
   */
  allows(bytes: number): boolean {
    const beyond = bytes - budgetLimits.allowanceBytes;
    return beyond < 0 || beyond < this.free;
  }

  /** Returns whether half of the pool would still be free after another reservation of `bytes`. */
  hasSpare(bytes: number): boolean {
    return this.waiting.size === 0 && this.used + bytes <= this.size / 2;
  }

  /** Sets the memory that the account uses apart from its reservation. */
  charge(account: Account<Owner>, bytes: number): void {
    const growth = bytes - account.charged;
    account.charged = bytes;
    this.used += growth;
    if (growth < 0) this.shrunk(account);
  }

  /**
   * Sets the size of the reservation, of which `filled` bytes are in use already. Returns false if
   * the account has to wait for memoryGranted().
   */
  reserve(account: Account<Owner>, bytes: number, filled: number): boolean {
    account.filled = filled;
    if (this.isHeldBack(account, bytes)) return this.wait(account, bytes);
    if (!this.fits(account, bytes) && account !== this.overdrawn) {
      if (this.overdrawn !== null || this.waiting.size > 0) return this.wait(account, bytes);
      this.overdrawn = account;
    }
    this.grant(account, bytes);
    return true;
  }

  /** Like reserve(), but `mustWait` doesn't hold the account back until it is released. */
  reserveForReplies(account: Account<Owner>, bytes: number, filled: number): boolean {
    account.isForReplies = true;
    return account.wanted === 0 && this.reserve(account, bytes, filled);
  }

  private wait(account: Account<Owner>, bytes: number): false {
    account.wanted = bytes;
    this.waiting.add(account);
    return false;
  }

  /** An account that already has a turn is never held back, as others may be waiting for it. */
  private isHeldBack(account: Account<Owner>, bytes: number): boolean {
    if (account.isForReplies) return false;
    return account.reserved === 0 && account !== this.overdrawn && this.mustWait(bytes);
  }

  /** Releases the account's reservation, or cancels its wait for one. */
  release(account: Account<Owner>): void {
    account.isForReplies = false;
    this.endReservation(account, false);
  }

  /**
   * Like release(), for memory that is still in use and is now charged instead. An account that has
   * overdrawn the pool remains the overdrawn one until it is empty.
   */
  releaseAsCharge(account: Account<Owner>): void {
    this.endReservation(account, true);
  }

  private endReservation(account: Account<Owner>, becomesCharge: boolean): void {
    if (account.reserved === 0 && account.wanted === 0) return;
    this.used -= account.reserved;
    account.reserved = 0;
    account.wanted = 0;
    this.reserving.delete(account);
    this.waiting.delete(account);
    if (account === this.overdrawn && !becomesCharge) this.overdrawn = null;
    this.shrunk(account);
  }

  /** Returns whether the account has used its overdraft, and must become empty before it grows. */
  mustRepay(account: Account<Owner>): boolean {
    return account === this.overdrawn && account.reserved === 0;
  }

  /**
   * Call this periodically to end turns. While others are waiting, a turn has a fixed length.
   * Otherwise, it only ends once its client has stopped sending for that long. The same goes for a
   * clogged pool, because only a completed command frees memory.
   */
  check(): void {
    const mayInterruptSenders = this.isContended && !this.isClogged;
    for (const account of this.reserving) {
      if (account.hasProgressed) account.resetIdleChecks();
      if (!account.isWaitingForClient) continue;
      account.idleChecks++;
      account.turnChecks++;
      const checks = mayInterruptSenders ? account.turnChecks : account.idleChecks;
      if (checks > this.turnChecksMax) this.endTurn(account);
    }
    this.grantSoon();
  }

  /** Shrinks the reservation to what is filled, and frees the overdraft for a waiting account. */
  private endTurn(account: Account<Owner>): void {
    // Keep at least one byte, because 0 would mean that the reservation has been released.
    this.grant(account, Math.max(1, Math.min(account.reserved, account.filled)));
    if (account === this.overdrawn && this.waiting.size > 0) this.overdrawn = null;
  }

  /** True if an account is waiting for memory that other accounts hold. */
  get isContended(): boolean {
    return [...this.waiting].some((account) => !this.isHeldBack(account, account.wanted));
  }

  /** True if partially received commands take up more than half of the pool. */
  get isClogged(): boolean {
    let bytes = 0;
    for (const { filled } of this.reserving) bytes += filled;
    return bytes > this.size / 2;
  }

  /**
   * A reservation must leave space for smaller ones, so that they needn't wait for a slow sender.
   * It leaves as much as its own size, but at most a quarter of the pool.
   */
  private fits(account: Account<Owner>, bytes: number): boolean {
    const growth = bytes - account.reserved;
    return growth <= 0 || growth + Math.min(bytes, this.size / 4) <= this.free;
  }

  private grant(account: Account<Owner>, bytes: number): void {
    if (account.reserved === 0 || account.wanted > 0) {
      account.resetIdleChecks();
      account.turnChecks = 0;
      account.wanted = 0;
      this.waiting.delete(account);
      this.reserving.add(account);
    }
    if (bytes < account.reserved) this.grantSoon();
    this.used += bytes - account.reserved;
    account.reserved = bytes;
    if (account === this.overdrawn) this.overdraftBytes = bytes;
  }

  private shrunk(account: Account<Owner>): void {
    if (account === this.overdrawn && account.bytes === 0) this.overdrawn = null;
    this.grantSoon();
  }

  /** Call it when `mustWait` may have changed. check() does so too. */
  grantSoon(): void {
    if (this.isGrantDue || this.waiting.size === 0) return;
    this.isGrantDue = true;
    this.soon(() => this.grantWaiting());
  }

  /** Grants all reservations that fit, and the overdraft to the oldest one that does not. */
  private grantWaiting(): void {
    this.isGrantDue = false;
    const granted: Account<Owner>[] = [];
    for (const account of this.waiting) {
      if (this.isHeldBack(account, account.wanted)) continue;
      if (!this.fits(account, account.wanted)) {
        if (this.overdrawn !== null) continue;
        this.overdrawn = account;
      }
      this.grant(account, account.wanted);
      granted.push(account);
    }
    for (const { owner } of granted) owner.memoryGranted();
  }
}
