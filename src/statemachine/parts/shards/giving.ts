/**
 * The source's rules for a slot migration. A step is opened with `begin`, stops serving its slots
 * with `give`, and ends with `close`. Once the slots are given, the source never serves them again
 * unless the target has refused the step. The target's rules are in taking.ts.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { Level } from '../../../levels.js';
import { highestEpoch, withOwner } from './owners.js';
import {
  Answer,
  contestedError,
  type Move,
  otherShards,
  ownShard,
  ownSlots,
  type RuleFacts,
  type Ruling,
  restoredError,
  type ShardNews,
  type ShardState,
  topEpoch,
} from './shard-state.js';
import {
  firstSlots,
  intersect,
  overlaps,
  rangesText,
  type SlotRanges,
  subtract,
  unite,
} from './slot-ranges.js';

/** A request to migrate `slots` to the shard `to`. */
export type MoveRequest = Pick<Move, 'name' | 'to' | 'slots' | 'bytes' | 'mayEvict'>;

/** Returns the slots for which this shard currently runs commands. */
export function servedSlots(state: ShardState): SlotRanges {
  if (state.isRestored || ownShard(state).isRemoved) return [];
  return subtract(ownSlots(state), unite(givenSlots(state), state.contested ?? []));
}

export function givenSlots({ giving }: ShardNews): SlotRanges {
  return giving?.isGiven ? giving.slots : [];
}

/** Plans the requested migrations. If any of them is invalid, none is added. */
export function plan(
  state: ShardState,
  { orders }: { readonly orders: readonly MoveRequest[] },
  { unixMs }: RuleFacts,
): Ruling {
  if (state.isRestored) return [state, restoredError];
  if (state.contested !== undefined) return [state, contestedError];
  const moves = [...state.moves];
  for (const order of orders) {
    const error = orderError({ ...state, moves }, order);
    if (error !== null) return [state, error];
    const times = { createdMs: unixMs, updatedMs: unixMs };
    const begun = { outcome: null, isOver: false, message: '', movedBytes: 0 };
    moves.push({ ...order, ...times, ...begun, left: order.slots });
    if (moves.length <= agreedLimits.shardMovesMax) continue;
    const oldest = moves.findIndex(({ isOver }) => isOver);
    if (oldest < 0) return [state, `ERR at most ${agreedLimits.shardMovesMax} moves can be open`];
    moves.splice(oldest, 1);
  }
  return [{ ...state, moves }, Answer.ok];
}

function orderError(state: ShardState, { to, slots }: MoveRequest): string | null {
  if (to === state.id) return 'ERR the target is a node of this shard';
  if (!otherShards(state).some(({ id }) => id === to)) return 'ERR the target is no shard';
  const foreign = subtract(slots, ownShard(state).isRemoved ? [] : ownSlots(state));
  if (foreign.length > 0) return `ERR this shard does not own the slots ${rangesText(foreign)}`;
  const planned = unite(...state.moves.flatMap(({ isOver, left }) => (isOver ? [] : [left])));
  const twice = intersect(slots, planned);
  return twice.length > 0 ? `ERR the slots ${rangesText(twice)} are being moved already` : null;
}

/**
 * Opens the next step. Each step number is only answered with OK once, so only one node drives it.
 */
export function begin(
  state: ShardState,
  { step, slotsMax }: { readonly step: number; readonly slotsMax: number },
  { level }: RuleFacts,
): Ruling {
  const move = state.moves.find(({ outcome }) => outcome === null);
  if (move === undefined || state.giving !== null || step <= state.steps) {
    return [state, Answer.outdated];
  }
  const slots = firstSlots(move.left, slotsMax);
  const epoch = 1 + (level < Level.shardRepairs ? highestEpoch(state.owners) : topEpoch(state));
  const giving = { step, slots, epoch, move: move.name, to: move.to, isGiven: false };
  return [{ ...state, steps: step, giving }, Answer.ok];
}

/** Stops serving the slots of the step. */
export function give(state: ShardState, { step }: { readonly step: number }): Ruling {
  if (state.giving?.step !== step) return [state, Answer.outdated];
  return [{ ...state, giving: { ...state.giving, isGiven: true } }, Answer.ok];
}

/** Closes a step without asking the target, which is only safe before the slots are given. */
export function abandon(state: ShardState, { step }: { readonly step: number }): Ruling {
  if (state.giving?.step !== step || state.giving.isGiven) return [state, Answer.outdated];
  return [withEndedMoves({ ...state, giving: null }), Answer.ok];
}

export interface Closing {
  readonly step: number;
  /** True if the target took the slots, and false if it refused the step for good. */
  readonly isTaken: boolean;
  /** The size of the keys that this step has migrated. */
  readonly bytes: number;
  /**
   * A new epoch for slots that come back from a restored or lost target, which may have served
   * them.
   */
  readonly epoch?: number;
}

export function close(
  state: ShardState,
  { step, isTaken, bytes, epoch }: Closing,
  { unixMs, level }: RuleFacts,
): Ruling {
  const { giving } = state;
  if (giving?.step !== step) return [state, Answer.outdated];
  if (!isTaken) {
    const isRenewed = epoch !== undefined && level >= Level.shardRepairs;
    const owners = isRenewed
      ? withOwner(state.owners, giving.slots, epoch, state.id)
      : state.owners;
    return [withEndedMoves({ ...state, owners, giving: null }), Answer.ok];
  }
  const moves = state.moves.map((move): Move => {
    if (move.name !== giving.move) return move;
    const left = subtract(move.left, giving.slots);
    const moved = { ...move, left, movedBytes: move.movedBytes + bytes, updatedMs: unixMs };
    return left.length > 0 ? moved : { ...moved, outcome: 'success', message: '' };
  });
  const owners = withOwner(state.owners, giving.slots, giving.epoch, giving.to);
  const leftovers = unite(state.leftovers, giving.slots);
  return [{ ...state, giving: null, moves, owners, leftovers }, Answer.ok];
}

interface Stop {
  /** The migration to stop, or null for all of them. */
  readonly name: string | null;
  readonly outcome: 'cancelled' | 'failed';
  readonly message: string;
}

/**
 * Cancels or fails migrations. Slots that the target has taken stay there, and a step whose slots
 * are already given stays open until the target decides its outcome.
 */
export function stop(
  state: ShardState,
  { name, outcome, message }: Stop,
  { unixMs }: RuleFacts,
): Ruling {
  const stopped = state.moves.filter(
    (move) => move.outcome === null && (name === null || move.name === name),
  );
  if (stopped.length === 0) return [state, 'ERR No migrations ongoing'];
  const moves = state.moves.map((move) =>
    stopped.includes(move) ? { ...move, outcome, message, updatedMs: unixMs } : move,
  );
  const { giving } = state;
  const isAbandoned = giving?.isGiven === false && stopped.some((m) => m.name === giving.move);
  return [withEndedMoves({ ...state, moves, giving: isAbandoned ? null : giving }), Answer.ok];
}

export function withFailedMoves(state: ShardState, message: string, facts: RuleFacts): ShardState {
  return stop(state, { name: null, outcome: 'failed', message }, facts)[0];
}

/** Records that the sweep has deleted all keys of these slots. */
export function swept(state: ShardState, slots: SlotRanges): ShardState {
  return withEndedMoves({ ...state, sweep: null, leftovers: subtract(state.leftovers, slots) });
}

function withEndedMoves(state: ShardState): ShardState {
  const hasEnded = ({ isOver, outcome, name, slots }: Move) =>
    !isOver && outcome !== null && state.giving?.move !== name && !overlaps(slots, state.leftovers);
  const moves = state.moves.map((move) => (hasEnded(move) ? { ...move, isOver: true } : move));
  return { ...state, moves };
}
