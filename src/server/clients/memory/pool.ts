/**
 * One pool of the client memory budget, in which each client has an account. Memory is either
 * charged once it's in use, or reserved in advance. A reservation that doesn't fit has to wait, but
 * one account at a time may overdraw the pool. So every waiting account eventually gets its turn,
 * however much the others hold.
 */
import { budgetLimits } from './limits.js';

export interface Uploader {
  readonly id: number;
  readonly address: string;
  readonly session: { readonly noEvict: boolean; readonly name: string };
  close(): void;
}

export interface AccountOwner {
  /** True while the node, and not the client, is the reason why the client makes no progress. */
  readonly isWaitingForNode: boolean;
  /** The client if the node is waiting for it to send the rest of its command. Otherwise null. */
  readonly uploader: Uploader | null;
  /** Called when a reservation that had to wait is granted. */
  memoryGranted(): void;
}

export class Account {
  /** Memory in use apart from the reservation. */
  charged = 0;
  reserved = 0;
  /** The part of the reservation that is in use. */
  filled = 0;
  /** The size of the reservation that the account is waiting for, or 0 if it isn't waiting. */
  wanted = 0;
  /** The value of `filled` when the client last made progress, and the number of checks since. */
  filledBefore = 0;
  idleChecks = 0;
  /** Number of checks for which the node has waited for the client in this turn. */
  turnChecks = 0;
  /** True if the reservation is for replies, which `mustWait` doesn't hold back. */
  isForReplies = false;

  constructor(readonly owner: AccountOwner) {}

  get bytes(): number {
    return this.charged + this.reserved;
  }
}

export class Pool {
  /** The sum of all accounts. */
  used = 0;
  private size = Number.POSITIVE_INFINITY;
  private readonly reserving = new Set<Account>();
  /** The accounts that are waiting for a reservation, oldest first. */
  private readonly waiting = new Set<Account>();
  /**
   * The account whose turn it is to exceed the pool, and the size of its reservation. Those bytes
   * don't reduce what is `free` for the other accounts.
   */
  private overdrawn: Account | null = null;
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
  charge(account: Account, bytes: number): void {
    const growth = bytes - account.charged;
    account.charged = bytes;
    this.used += growth;
    if (growth < 0) this.shrunk(account);
  }

  /**
   * Sets the size of the reservation, of which `filled` bytes are in use already. Returns false if
   * the account has to wait for memoryGranted().
   */
  reserve(account: Account, bytes: number, filled: number): boolean {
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
  reserveForReplies(account: Account, bytes: number, filled: number): boolean {
    account.isForReplies = true;
    return account.wanted === 0 && this.reserve(account, bytes, filled);
  }

  private wait(account: Account, bytes: number): false {
    account.wanted = bytes;
    this.waiting.add(account);
    return false;
  }

  /** An account that already has a turn is never held back, as others may be waiting for it. */
  private isHeldBack(account: Account, bytes: number): boolean {
    if (account.isForReplies) return false;
    return account.reserved === 0 && account !== this.overdrawn && this.mustWait(bytes);
  }

  /** Releases the account's reservation, or cancels its wait for one. */
  release(account: Account): void {
    account.isForReplies = false;
    this.endReservation(account, false);
  }

  /**
   * Like release(), for memory that is still in use and is now charged instead. An account that has
   * overdrawn the pool remains the overdrawn one until it is empty.
   */
  releaseAsCharge(account: Account): void {
    this.endReservation(account, true);
  }

  private endReservation(account: Account, becomesCharge: boolean): void {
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
  mustRepay(account: Account): boolean {
    return account === this.overdrawn && account.reserved === 0;
  }

  /**
   * Call this periodically to end turns. When a client's turn is over, its reservation shrinks to
   * what it has filled, and the overdraft passes to the next client. But while the pool is clogged,
   * a client that is still sending keeps its turn, because only a completed command frees memory.
   */
  check(): void {
    const mayInterrupt = this.isContended && !this.isClogged;
    for (const account of this.reserving) {
      if (account.filled - account.filledBefore >= budgetLimits.progressBytesMin) restart(account);
      if (account.wanted > 0 || account.owner.isWaitingForNode) continue;
      account.idleChecks++;
      account.turnChecks++;
      if ((mayInterrupt ? account.turnChecks : account.idleChecks) <= this.turnChecksMax) continue;
      // Keep at least one byte, because 0 would mean that the reservation has been released.
      this.grant(account, Math.max(1, Math.min(account.reserved, account.filled)));
      if (account === this.overdrawn && this.waiting.size > 0) this.overdrawn = null;
    }
    this.grantSoon();
  }

  /** Yields the accounts whose clients have stalled and keep others waiting, the largest first. */
  *stalled(): Generator<Account> {
    if (!this.isContended) return;
    const stalled = [...this.reserving].filter(
      ({ wanted, idleChecks }) => wanted === 0 && idleChecks > budgetLimits.stalledSenderChecksMax,
    );
    let bytes = stalled.reduce((sum, { filled }) => sum + filled, 0);
    for (const account of stalled.sort((a, b) => b.filled - a.filled)) {
      // The caller disconnects these clients. Stop once the stalled ones hold at most a quarter of
      // the pool, because it is then mostly active senders that fill it.
      if (!this.isClogged || bytes <= this.size / 4) return;
      bytes -= account.filled;
      yield account;
    }
  }

  /** True if an account is waiting for memory that other accounts hold. */
  private get isContended(): boolean {
    return [...this.waiting].some((account) => !this.isHeldBack(account, account.wanted));
  }

  /** True if partially received commands take up more than half of the pool. */
  private get isClogged(): boolean {
    let bytes = 0;
    for (const { filled } of this.reserving) bytes += filled;
    return bytes > this.size / 2;
  }

  /**
   * A reservation must leave space for smaller ones, so that they needn't wait for a slow sender.
   * It leaves as much as its own size, but at most a quarter of the pool.
   */
  private fits(account: Account, bytes: number): boolean {
    const growth = bytes - account.reserved;
    return growth <= 0 || growth + Math.min(bytes, this.size / 4) <= this.free;
  }

  private grant(account: Account, bytes: number): void {
    if (account.reserved === 0 || account.wanted > 0) {
      restart(account);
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

  private shrunk(account: Account): void {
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
    const granted: Account[] = [];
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

function restart(account: Account): void {
  account.filledBefore = account.filled;
  account.idleChecks = 0;
}
