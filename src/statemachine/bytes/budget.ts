/**
 * Limits the work and temporary memory of one command or script, so that it can't block every node
 * at once. Both are counted from the command and the state alone, so all nodes refuse the same
 * commands. The counts decide the results of logged commands, so changing them requires a new
 * level.
 */

import type { ReplySink } from '../../resp/reply-sink.js';
import { CapacityError } from './capacity-error.js';

export const workLimitSetting = 'command-work-limit';
export const memoryLimitSetting = 'command-memory-limit';
/**
 * The setting with the value of `command-memory-limit auto`, which the leader logs (node/memory).
 */
export const plannedMemorySetting = 'memory-per-command';

/** A step takes about 50 ns: one member is visited, or this many bytes are compared in a loop. */
export const comparedBytesPerStep = 32;
/** The bytes per step when the CPU copies or compares them in bulk. */
export const copiedBytesPerStep = 128;

const unlimited = Number.POSITIVE_INFINITY;
const reportedGarbageBytes = 4 * 1024 * 1024;
/**
 * A script's memory is only recounted once it wants this fraction more than the last count found.
 * Otherwise, a script near its limit would spend most of its time being counted.
 */
const recountShare = 1 / 16;

/** Returns the memory that the running script can still reach, and the work of finding that out. */
type CountMemory = () => { readonly bytes: number; readonly steps: number };

export class Budget {
  stepsMax = unlimited;
  bytesMax = unlimited;
  /** True since `Level.realCosts`. Below it, commands charge older, coarser estimates. */
  countsRealCost = false;
  /** The running script's work and memory so far. Both are 0 outside scripts. */
  private steps = 0;
  bytes = 0;
  /** All that the script has allocated, and what it could reach at the last count. */
  allocatedBytes = 0;
  private reachedBytes = 0;
  /** Recounts the script's memory. Null if garbage counts too, or the script is at its limit. */
  private countMemory: CountMemory | null = null;
  /** The memory of the copies that are kept to roll back the running script or transaction. */
  private undoBytes = 0;
  private isInScript = false;
  /** The error of a command that was refused, with which its script must end. */
  private refused: string | null = null;
  private isInTransaction = false;
  /** The work of the commands and scripts of the running transaction. */
  private transactionSteps = 0;
  /** True if the transaction is all-or-nothing, as it is since `Level.transactionUndo`. */
  private isAtomic = false;
  /** Size of the counted replies of the running transaction, which are sent when it has ended. */
  private replyBytes = 0;
  /** Size of the messages that its scripts have published, which also wait for its end. */
  private messageBytes = 0;
  /** The last error given to noteLimit(). A transaction resets it before each command. */
  limitError: string | null = null;
  /**
   * The first such error in the last script, even if the script has caught it. The script's writes
   * would no longer be those that it makes in Redis, so it must not have any.
   */
  scriptLimit: string | null = null;
  /**
   * Called after every few MiB of possible garbage, because no timer can run during an entry to
   * check the memory. `bytes` may be about to be allocated. The call doesn't affect any count.
   */
  onGarbage: ((bytes: number) => void) | null = null;
  private garbageBytes = 0;
  /**
   * The sum of the steps and bytes charged to scripts, modulo 2^32. It goes into each entry's
   * summary, which nodes compare to detect that they have diverged, and then starts over.
   */
  scriptTally = 0;

  /** A limit of 0 means none. */
  limit(steps: number, bytes: number): void {
    this.stepsMax = steps || unlimited;
    this.bytesMax = bytes || unlimited;
  }

  /**
   * Lifts the limits for work that was accepted earlier, and that nodes repeat at different times,
   * such as reloading a stored function library.
   */
  withoutLimits<T>(run: () => T): T {
    const { stepsMax, bytesMax, transactionSteps, undoBytes } = this;
    this.limit(0, 0);
    try {
      return run();
    } finally {
      this.limit(stepsMax, bytesMax);
      this.transactionSteps = transactionSteps;
      this.undoBytes = undoBytes;
    }
  }

  get isLimited(): boolean {
    return this.stepsMax !== unlimited || this.bytesMax !== unlimited;
  }

  /** False within a script or a transaction. */
  get isCommandAlone(): boolean {
    return !this.isInScript && !this.isInTransaction;
  }

  get stepsLeft(): number {
    return this.stepsMax - this.steps;
  }

  get bytesLeft(): number {
    return this.bytesMax - this.bytes - this.undoBytes - this.replyBytes - this.messageBytes;
  }

  // The following methods are for commands. They return an error text instead of throwing it,
  // because an exception could interrupt a command halfway through a change.

  /**
   * Returns true if this much memory is left, if necessary after excluding the script's garbage.
   */
  fits(bytes: number): boolean {
    return bytes <= this.bytesLeft || this.fitsAfterCount(bytes);
  }

  private fitsAfterCount(bytes: number): boolean {
    const { countMemory, reachedBytes } = this;
    this.countMemory = null;
    if (countMemory === null || bytes > this.bytesLeft + this.bytes) return false;
    if (this.bytes + bytes < reachedBytes * (1 + recountShare)) return false;
    const found = countMemory();
    this.steps += Math.ceil(found.steps);
    if (this.steps > this.stepsMax) return false;
    this.bytes = found.bytes;
    this.reachedBytes = found.bytes;
    this.noteGarbage(found.bytes);
    if (bytes > this.bytesLeft) return false;
    this.countMemory = countMemory;
    return true;
  }

  /**
   * Returns a version of fits() for a streamed reply, which continues after other commands have
   * started to use this budget. Outside scripts, it checks against the memory that is left now.
   */
  fitsLater(): (bytes: number) => boolean {
    const { bytesLeft, isInScript } = this;
    return (bytes) => (isInScript ? this.fits(bytes) : bytes <= bytesLeft);
  }

  /** Call before a command changes anything. Returns its error if it does not fit, or null. */
  refusal(steps: number, bytes: number): string | null {
    if (!this.fits(bytes)) return this.refuseMemory();
    if (steps > this.stepsLeft) return this.refuseWork();
    this.visited(steps);
    this.noteGarbage(bytes);
    return null;
  }

  /** Like refusal(), but replies with the error. Returns true if the command may run. */
  admits(steps: number, bytes: number, reply: Pick<ReplySink, 'error'>): boolean {
    const refusal = this.refusal(steps, bytes);
    if (refusal !== null) reply.error(refusal);
    return refusal === null;
  }

  /**
   * Counts work that is bounded by the size of the data. That never stops a single command, but it
   * does stop scripts and transactions, which can repeat it.
   */
  visited(steps: number): void {
    this.visitedByAll(steps);
    this.visitedForReply(steps);
  }

  /**
   * Counts the work for a reply that may be streamed. A transaction only counts it if it is atomic,
   * because otherwise only the client's node does that work.
   */
  visitedForReply(steps: number): void {
    if (this.isInScript) this.steps += Math.floor(steps);
    else if (this.isAtomic) this.transactionSteps += Math.floor(steps);
    this.noteGarbage(steps * comparedBytesPerStep);
  }

  /**
   * Call it with the same steps as visitedForReply() if every node has done that work. Transactions
   * that aren't atomic then count them too.
   */
  visitedByAll(steps: number): void {
    if (!this.isAtomic) this.addToTransaction(steps);
  }

  /** Reports memory that will be garbage after the command. */
  noteGarbage(bytes: number): void {
    this.garbageBytes += bytes;
    if (this.garbageBytes < reportedGarbageBytes) return;
    this.garbageBytes = 0;
    this.onGarbage?.(bytes);
  }

  /** Counts a reply that is written at once. An atomic transaction measures its replies instead. */
  replied(bytes: number): void {
    if (this.isInTransaction && !this.isAtomic && !this.isInScript) this.replyBytes += bytes;
  }

  /** Returns the error for a command that needs more than `bytesLeft`. */
  refuseMemory(subject = this.subject): string {
    const limit = `${memoryLimitSetting} allows (${this.bytesMax} bytes)`;
    return this.refuse(`OOM the ${subject} needs more memory than ${limit}`);
  }

  /** Returns the error for a command that needs more than `stepsLeft`. */
  refuseWork(subject = this.subject): string {
    const limit = `${workLimitSetting} allows (${this.stepsMax} steps)`;
    return this.refuse(`ERR the ${subject} needs more work than ${limit}`);
  }

  private get subject(): 'script' | 'command' | 'transaction' {
    return this.isInScript ? 'script' : 'command';
  }

  private refuse(cause: string): string {
    this.refused = `${cause}: split it, or raise the limit`;
    return this.noteLimit(this.refused);
  }

  /**
   * Marks an error as coming from a limit that Redis doesn't have, and returns it. Applications
   * don't expect such an error in the middle of a transaction, so the whole transaction is undone.
   * The same goes for a script.
   */
  noteLimit(error: string): string {
    this.limitError = error;
    this.noteScriptLimit(error);
    return error;
  }

  /** Like noteLimit(), for a limit that raises a Lua error instead of refusing a command. */
  noteScriptLimit(error: string): void {
    if (this.isInScript) this.scriptLimit ??= error;
  }

  beginTransaction(isAtomic: boolean): void {
    this.isInTransaction = true;
    this.isAtomic = isAtomic;
  }

  /** Counts messages that wait for the end of the transaction. */
  holdInTransaction(bytes: number): void {
    this.messageBytes += bytes;
  }

  /**
   * Sets the memory that an atomic transaction holds between commands, for replies and for undo.
   */
  setHeld(replyBytes: number, undoBytes: number): void {
    this.noteGarbage(Math.max(0, undoBytes - this.undoBytes));
    this.replyBytes = replyBytes;
    this.undoBytes = undoBytes;
  }

  get isTransactionExhausted(): boolean {
    return this.transactionSteps > this.stepsMax;
  }

  /** Adds work that every node does to the transaction. A script's work is added when it ends. */
  addToTransaction(steps: number): void {
    if (this.isInTransaction && !this.isInScript) this.transactionSteps += Math.floor(steps);
  }

  /** Call before each command of a transaction that is not atomic. Returns false after an error. */
  admitsQueued(reply: Pick<ReplySink, 'error'>): boolean {
    if (!this.isTransactionExhausted) return true;
    reply.error(
      `ERR the transaction needs more work than ${workLimitSetting} allows (${this.stepsMax} ` +
        'steps), so this command did not run: split the transaction, or raise the limit',
    );
    return false;
  }

  endTransaction(): void {
    this.transactionSteps = 0;
    this.isInTransaction = false;
    this.isAtomic = false;
    this.messageBytes = 0;
    this.setHeld(0, 0);
  }

  // The methods for scripts throw a CapacityError at a limit, which scripts cannot catch.

  beginScript(countMemory: CountMemory | null): void {
    this.countMemory = countMemory;
    this.allocatedBytes = 0;
    this.reachedBytes = 0;
    this.isInScript = true;
    this.refused = null;
    this.scriptLimit = null;
  }

  /** Call it before endScript() for a script that every node runs. */
  tallyScript(luaSteps: number): void {
    this.scriptTally = (this.scriptTally + luaSteps + this.steps + this.allocatedBytes) | 0;
  }

  /** `luaSteps` counts the script's code and command calls, which have their own limits. */
  endScript(luaSteps: number): void {
    this.isInScript = false;
    this.countMemory = null;
    this.addToTransaction(Math.max(this.steps, luaSteps));
    this.steps = 0;
    this.bytes = 0;
    this.undoBytes = 0;
  }

  work(steps: number): void {
    this.steps += Math.floor(steps);
    if (this.steps > this.stepsMax) throw new CapacityError(this.refuseWork());
  }

  /** Counts memory that the script may keep until its end. */
  allocate(bytes: number): void {
    this.need(bytes);
    this.bytes += bytes;
    this.allocatedBytes += bytes;
    this.noteGarbage(bytes);
  }

  /** Checks that temporary memory fits, without counting it beyond the current operation. */
  need(bytes: number): void {
    const { steps } = this;
    if (this.fits(bytes)) return;
    // fits() may have recounted the script's memory, which can use up its remaining steps.
    if (this.steps > steps) this.work(0);
    throw new CapacityError(this.refuseMemory());
  }

  /** Call after each command of a script, with the memory that it now takes to undo the script. */
  called(undoBytes: number): void {
    if (this.refused !== null) throw new CapacityError(this.refused);
    this.noteGarbage(Math.max(0, undoBytes - this.undoBytes));
    this.undoBytes = undoBytes;
    this.need(0);
    this.work(0);
  }
}

/**
 * Thrown when an `Allowance` runs out. Other capacity errors can interrupt a write halfway through
 * a change, which must then be undone. This one only comes from a command's own calls to the
 * allowance, so the command can catch it, clean up and reply with the error.
 */
export class AllowanceError extends CapacityError {}

/**
 * The budget for a result whose size only emerges as it is collected, possibly over several event
 * loop iterations.
 */
export class Allowance {
  private bytes = 0;
  private readonly fitsInBudget: (bytes: number) => boolean;
  steps = 0;
  private readonly stepsMax: number;

  /** Each member costs `memberSteps`, and `memberBytes` on top of the bytes passed to take(). */
  constructor(
    readonly budget: Budget,
    private readonly memberSteps = 0,
    private readonly memberBytes = 0,
  ) {
    this.fitsInBudget = budget.fitsLater();
    this.stepsMax = budget.stepsLeft;
  }

  /** Returns true if this much memory is left in addition to the members collected so far. */
  fits(bytes: number): boolean {
    return this.fitsInBudget(this.bytes + bytes);
  }

  /** Counts one member. @throws CapacityError */
  take(bytes: number): void {
    this.hold(bytes + this.memberBytes);
    this.work(this.memberSteps);
  }

  /** Counts other memory. @throws CapacityError */
  hold(bytes: number): void {
    this.bytes += bytes;
    if (!this.fits(0)) throw new AllowanceError(this.budget.refuseMemory());
    this.budget.noteGarbage(bytes);
  }

  /** @throws CapacityError */
  work(steps: number): void {
    this.steps += steps;
    if (this.steps > this.stepsMax) throw new AllowanceError(this.budget.refuseWork());
    this.budget.visitedForReply(steps);
  }
}
