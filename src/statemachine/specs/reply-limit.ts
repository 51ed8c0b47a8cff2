/**
 * Limits the memory of one reply. Large values and collections are streamed and hardly count, so
 * only transactions and commands that return something for each of many arguments can reach it.
 */
import { agreedLimits } from '../../agreed-limits.js';
import { Level } from '../../levels.js';
import { nullSink, type ReplySink } from '../../resp/reply-sink.js';
import { CapacityError, capacityErrorText } from '../bytes/capacity-error.js';
import type { StreamedView } from '../keyspace/keyspace-view.js';
import type { ApplyContext, ReadSpec, WriteSpec } from './command-spec.js';
import { HeldReply } from './held-reply.js';
import { cancelUses } from './key-uses.js';

/** The name of the limit above which the result for one argument is streamed. */
type PerArgument = 'streamedValueBytesMin' | 'streamedPieceBytes';

/** Returns how much unused data memory a reply may borrow, on top of the per-command limit. */
export function borrowedBytes({ budget, savepoints }: StreamedView): number {
  return Math.max(
    0,
    Math.min(
      savepoints.spareBytes,
      budget.bytesMax,
      agreedLimits.borrowingBytesMax - budget.bytesMax,
    ),
  );
}

/**
 * Returns a sink that holds back and measures the reply. Returns null if the reply certainly fits,
 * or if its script or transaction measures it.
 */
function holdReply(
  keyspace: StreamedView,
  bytesMax: number,
  commandKind: 'read' | 'write',
  reply: ReplySink,
): HeldReply | null {
  const { budget } = keyspace;
  if (bytesMax <= budget.bytesMax || !budget.isCommandAlone) return null;
  const held = new HeldReply({ budget, of: commandKind, isUnread: reply === nullSink });
  held.bytesMax = budget.bytesMax + borrowedBytes(keyspace);
  return held;
}

/** Sends a read's reply, or an error if it is too large. `bytesMax` is a rough upper bound. */
export function replyLimited(
  keyspace: StreamedView,
  bytesMax: number,
  reply: ReplySink,
  write: (reply: ReplySink) => void,
): void {
  const held = holdReply(keyspace, bytesMax, 'read', reply);
  if (held === null) return write(reply);
  write(held);
  if (!held.isTooLarge) return held.sendTo(reply);
  held.close();
  reply.error(keyspace.budget.refuseMemory());
}

/** Limits the reply of a read that returns something for each argument. */
export function limitedRead(each: PerArgument, read: ReadSpec['read']): ReadSpec['read'] {
  return (context, args, reply) =>
    replyLimited(context.keyspace, args.count * agreedLimits[each], reply, (sink) =>
      read(context, args, sink),
    );
}

/** Like limitedRead(), for a write. If the reply is too large, the write is undone. */
export function limitedWrite(each: PerArgument, apply: WriteSpec['apply']): WriteSpec['apply'] {
  return (context, args, reply) => {
    // Replies to clients that had to wait are already limited by `answerBytes`.
    const isLimited =
      context.level >= Level.writeReplyLimit && !Number.isFinite(context.answerBytes);
    const bytesMax = isLimited ? args.count * agreedLimits[each] : 0;
    const held = holdReply(context.keyspace, bytesMax, 'write', reply);
    if (held === null) return apply(context, args, reply);
    applyOnTrial(context, held, reply, () => apply(context, args, held));
  };
}

/** Runs a write that replies to `held`. It is undone and refused if it meets a limit. */
export function applyOnTrial(
  context: ApplyContext,
  held: HeldReply,
  reply: ReplySink,
  apply: () => void,
): void {
  const { keyspace } = context;
  keyspace.savepoints.beginUndoable();
  try {
    apply();
    if (held.isTooLarge) throw new CapacityError(keyspace.budget.refuseMemory());
  } catch (error) {
    const refusal = capacityErrorText(error);
    held.close();
    keyspace.savepoints.undoChanges();
    cancelUses(context);
    return reply.error(refusal);
  }
  keyspace.savepoints.keepChanges();
  held.sendTo(reply);
}
