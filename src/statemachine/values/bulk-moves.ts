/** What the commands that move several elements between two lists or sorted sets share. */
import { agreedLimits } from '../../agreed-limits.js';
import { Level } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { copiedBytesPerStep } from '../bytes/budget.js';
import { copyBytes } from '../bytes/byte-ranges.js';
import { capacityText } from '../bytes/capacity-error.js';
import { ABSENT } from '../keyspace/keyspace-view.js';
import { chargeFor } from '../keyspace/state/keyspace-state.js';
import { HANDLE_BYTES } from '../keyspace/trees/collection.js';
import type { ItemTree } from '../keyspace/trees/item-tree.js';
import { noAllowanceLeft } from '../specs/apply-write.js';
import type { ApplyContext } from '../specs/command-spec.js';
import { integerAt } from '../specs/spec-helpers.js';
import type { ItemRange } from './item-replies.js';

/** Returns the number of elements to move, or an error text. */
export function moveCountAt(args: Args, index: number): number | string {
  const count = integerAt(args, index) ?? 0;
  return count > 0 ? count : 'ERR count should be greater than 0';
}

/**
 * Returns an error text if the destination in argument 2 is missing, and a full cache has no
 * allowance left for it. The elements are stored already, so only a new key takes more memory.
 */
export function destinationRefusal(
  context: ApplyContext,
  args: Args,
  target: number,
): string | null {
  if (target !== ABSENT || context.isAdmitted || context.isFinishingScript) return null;
  const { overshoot, budget } = context.keyspace;
  const fits = overshoot.hasRoomFor(chargeFor(args.length(2), HANDLE_BYTES), 1);
  return fits ? null : budget.noteLimit(noAllowanceLeft);
}

/** Call after a move, with `overshoot.excess` from before it. A script is charged as a whole. */
export function chargeMove(context: ApplyContext, excess: number): void {
  if (context.level >= Level.movesWhenFull && !context.isFinishingScript)
    context.keyspace.overshoot.charge(excess);
}

/** Items that were copied out of a tree. Item `n` ends at `bounds[n + 1]`. */
export interface CopiedItems {
  readonly bytes: Uint8Array;
  readonly bounds: readonly number[];
}

/** The memory for an item's bound, and the most that a reply adds to an item. */
const boundBytes = 8;
const replyBytes = 48;

/**
 * Copies a range of an open tree, at a cost of `stepsEach` for moving each item. Returns null after
 * an error reply if that exceeds a limit.
 */
export function copyItems(
  context: ApplyContext,
  tree: ItemTree,
  range: ItemRange,
  stepsEach: number,
  reply: ReplySink,
): CopiedItems | null {
  const { budget } = context.keyspace;
  const { count } = range;
  const { nodes } = tree;
  if (!budget.admits(count * stepsEach, 0, reply)) return null;
  let length = 0;
  visitItems(tree, range, () => {
    length += nodes.end - nodes.start;
  });
  // The reply to a blocked client is stored as one string.
  const isStored = Number.isFinite(context.answerBytes);
  const bytesMax = isStored ? agreedLimits.handedAnswerBytesMax : agreedLimits.collectedBytesMax;
  if (length + count * replyBytes > bytesMax) {
    reply.error(budget.noteLimit(capacityText(`a move has at most ${bytesMax} bytes`)));
    return null;
  }
  // A single element is exempt, so that a worker can take any job that could be added.
  const heldBytes = count === 1 ? 0 : length + count * boundBytes;
  if (!budget.admits((2 * length) / copiedBytesPerStep, heldBytes, reply)) return null;
  const bytes = new Uint8Array(length);
  const bounds = [0];
  let end = 0;
  visitItems(tree, range, () => {
    copyBytes(bytes, end, nodes.bytes, nodes.start, nodes.end);
    end += nodes.end - nodes.start;
    bounds.push(end);
  });
  return { bytes, bounds };
}

function visitItems(tree: ItemTree, { from, count, isReversed }: ItemRange, use: () => void): void {
  tree.seekAt(from);
  for (let left = count; left > 0; left--) {
    tree.read();
    use();
    if (isReversed) tree.previous();
    else tree.next();
  }
}
