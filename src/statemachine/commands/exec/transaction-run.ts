/**
 * Runs the commands of one EXEC atomically. Up to the last command that could hit a limit, they run
 * on trial: their changes can be undone, and their replies are held back. The rest run directly.
 */

import { agreedLimits } from '../../../agreed-limits.js';
import { assert } from '../../../errors.js';
import { Level } from '../../../levels.js';
import { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { nullSink } from '../../../resp/reply-sink.js';
import { capacityErrorText } from '../../bytes/capacity-error.js';
import { databaseOf, opcodeOf } from '../../entries/batch-format.js';
import { stepsOfChange } from '../../scripts/call-costs.js';
import { scriptsOf } from '../../scripts/scripts.js';
import { applyWrite } from '../../specs/apply-write.js';
import type { ApplyContext, KeyspaceSpec, ReadContext } from '../../specs/command-spec.js';
import { HeldReply } from '../../specs/held-reply.js';
import { borrowedBytes } from '../../specs/reply-limit.js';
import { readIfServed } from '../../specs/slot-guard.js';
import {
  type CommandOf,
  firstCommandAt,
  giveLiteral,
  isLiteral,
  queuedCount,
  readQueued,
} from '../transaction.js';
import { BoundedTail } from './bounded-tail.js';

export function discardedText(cause: string): string {
  return `EXECABORT Transaction discarded because of: ${cause}`;
}

export class TransactionRun {
  private readonly queued = new Args(queuedCount);
  /** The index of the EXEC argument that holds the next command. */
  private next: number;

  /**
   * `writes` is the same object as `context`, typed so that it can change keys. It is null for a
   * read-only transaction, which bypasses the log and only runs on this node.
   */
  constructor(
    private readonly context: ReadContext,
    private readonly writes: ApplyContext | null,
    private readonly args: Args,
    private readonly commandOf: CommandOf,
  ) {
    this.next = firstCommandAt(args);
  }

  run(reply: ReplySink): void {
    const { keyspace, level } = this.context;
    const isAtomic = this.writes === null || level >= Level.transactionUndo;
    keyspace.budget.beginTransaction(isAtomic);
    try {
      if (isAtomic) this.runAtomically(reply);
      else this.runOneByOne(reply);
    } finally {
      // The node keeps running after an exception in a read. If the budget stayed in transaction
      // mode, later log entries could hit different limits here than on the other nodes.
      keyspace.budget.endTransaction();
    }
  }

  /**
   * Below `Level.transactionUndo`, a command that hits a limit fails without undoing the others.
   */
  private runOneByOne(reply: ReplySink): void {
    const { args, context } = this;
    reply.array(args.count - this.next);
    while (this.next < args.count) {
      if (isLiteral(args, this.next) || context.keyspace.budget.admitsQueued(reply))
        this.runNext(reply);
      else this.next++;
    }
  }

  private runAtomically(reply: ReplySink): void {
    const { args, writes } = this;
    const tail = new BoundedTail(args, this.commandOf, this.queued);
    if (this.isCertain(tail)) reply.array(args.count - this.next);
    else {
      const refusal = this.runOnTrial(tail, reply);
      if (refusal !== null) return reply.error(discardedText(refusal));
    }
    if (writes !== null) writes.isAdmitted = true;
    while (this.next < args.count) this.runNext(reply);
    if (writes !== null) writes.isAdmitted = false;
  }

  /** Returns true if no limit can stop any of the remaining commands. */
  private isCertain(tail: BoundedTail): boolean {
    if (this.next === this.args.count) return true;
    return this.next === tail.start && (this.writes === null || tail.fits(this.writes));
  }

  /**
   * Runs commands until isCertain(). If one hits a limit, undoes them all and returns its error.
   */
  private runOnTrial(tail: BoundedTail, reply: ReplySink): string | null {
    const { writes } = this;
    const held = new HeldReply({
      budget: this.context.keyspace.budget,
      of: writes === null ? 'read' : 'write',
      isUnread: reply === nullSink,
    });
    const undoable =
      writes === null ? [] : [writes.keyspace.savepoints, writes.parts, scriptsOf(writes)];
    for (const each of undoable) each.beginUndoable();
    held.array(this.args.count - this.next);
    let refusal: string | null;
    do refusal = this.refusalBeforeNext(tail, held) ?? this.tryNext(held);
    while (refusal === null && !this.isCertain(tail));
    if (refusal === null) {
      for (const each of undoable) each.keepChanges();
      held.sendTo(reply);
    } else {
      held.close();
      for (const each of undoable) each.undoChanges();
    }
    return refusal;
  }

  /** Gives the next command the memory that is left. Returns an error if it must not begin. */
  private refusalBeforeNext(tail: BoundedTail, held: HeldReply): string | null {
    const { keyspace } = this.context;
    const { budget } = keyspace;
    const changes = this.writes?.keyspace.savepoints;
    if (budget.isTransactionExhausted && this.next < tail.start)
      return budget.refuseWork('transaction');
    const { scriptUndoBytesMax } = agreedLimits;
    if ((changes?.undoBytes ?? 0) > scriptUndoBytesMax) {
      return `ERR the transaction changes more than ${scriptUndoBytesMax} bytes: split it`;
    }
    const borrowed = borrowedBytes(keyspace);
    budget.setHeld(Math.max(0, held.bytes - borrowed), changes?.undoExcessBytes ?? 0);
    held.bytesMax = Math.max(held.bytes, borrowed) + budget.bytesLeft;
    return budget.bytesLeft < 0 ? budget.refuseMemory('transaction') : null;
  }

  /** Runs the next command, and returns the error of a limit that has stopped it, or null. */
  private tryNext(held: HeldReply): string | null {
    const { budget } = this.context.keyspace;
    budget.limitError = budget.scriptLimit = held.lastError = null;
    try {
      return this.limitOf(this.runNext(held), held);
    } catch (error) {
      return capacityErrorText(error);
    }
  }

  /** Returns the error if the command that has just run hit one of our limits, or null. */
  private limitOf(spec: KeyspaceSpec | null, { isTooLarge, lastError }: HeldReply): string | null {
    const { budget } = this.context.keyspace;
    if (isTooLarge) return budget.refuseMemory('transaction');
    // A script that has caught such an error may have skipped its part of the transaction.
    const isStrict = this.writes !== null && this.context.level >= Level.wholeScripts;
    if (isStrict && budget.scriptLimit !== null) return budget.scriptLimit;
    if (budget.limitError === null || lastError === null) return null;
    // A script may have caught the error of one of its commands.
    const isCaught = spec?.group === 'scripting' && !lastError.includes(budget.limitError);
    return isCaught ? null : budget.limitError;
  }

  /** Returns the command that has run, or null if the argument was a finished reply. */
  private runNext(reply: ReplySink): KeyspaceSpec | null {
    const { args, queued, context, writes } = this;
    const index = this.next++;
    if (giveLiteral(args, index, reply)) return null;
    const code = readQueued(args, index, queued);
    const spec = this.commandOf(opcodeOf(code));
    context.database = databaseOf(code);
    if (spec.kind === 'read') readIfServed(context, spec, queued, reply);
    else {
      assert(writes !== null, 'a transaction of reads has a write');
      const { keyspace } = writes;
      const { usedBytes } = keyspace;
      applyWrite(writes, spec, queued, reply);
      if (spec.group !== 'scripting') writes.hasBegunWriting = true;
      keyspace.budget.visited(stepsOfChange(spec, keyspace.usedBytes - usedBytes));
    }
    return spec;
  }
}
