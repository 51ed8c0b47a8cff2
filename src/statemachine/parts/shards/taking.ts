/**
 * The target's rules for a slot migration. A step is opened with `expect`, receives keys with
 * `store`, and ends with `take` or `settle`. The target's log decides whether a step is taken or
 * refused, and remembers the outcome until the same source begins a later step. The source's rules
 * are in giving.ts.
 */

import { Level } from '../../../levels.js';
import { withOwner } from './owners.js';
import {
  Answer,
  isOpen,
  openTakings,
  ownShard,
  ownSlots,
  type RuleFacts,
  type Ruling,
  restoredError,
  type ShardState,
  type Step,
  shardOf,
  type Taking,
} from './shard-state.js';
import { overlaps, type SlotRanges, unite } from './slot-ranges.js';

/** Identifies a step by its source's ID and its number. */
export interface StepName {
  readonly from: string;
  readonly step: number;
}

/** `batches` is the number of batches that the source has sent before this message. */
export type InStep = StepName & { readonly batches: number };

function withTaking(state: ShardState, from: string, taking: Taking): ShardState {
  return { ...state, taking: { ...state.taking, [from]: taking } };
}

/** Refuses the open step of a source, if it has one. */
export function withoutOpenStep(state: ShardState, from: string): ShardState {
  const taking = state.taking[from];
  if (taking === undefined || !isOpen(taking)) return state;
  const leftovers = taking.batches > 0 ? unite(state.leftovers, taking.slots) : state.leftovers;
  return withTaking({ ...state, leftovers }, from, { ...taking, phase: 'refused' });
}

/** Records a step's outcome, after refusing any step from the same source that is still open. */
export function withOutcome(
  state: ShardState,
  { from, step }: StepName,
  phase: 'taken' | 'refused',
): ShardState {
  const unused = { slots: [], epoch: 0, batches: 0, evicted: 0, wallAheadMs: 0 };
  return withTaking(withoutOpenStep(state, from), from, { ...unused, step, phase });
}

/**
 * Returns the answer for a step whose outcome can no longer change here, or null if it still can.
 */
function finalAnswer(state: ShardState, { from, step }: StepName): string | null {
  const latest = state.taking[from];
  if (state.isRestored && latest?.step !== step) return restoredError;
  if (latest === undefined || latest.step < step) return null;
  if (latest.step > step) return Answer.outdated;
  if (isOpen(latest)) return null;
  return latest.phase === 'taken' ? Answer.taken : Answer.refused;
}

/** Returns the slots in which this shard may have keys. */
export function slotsWithKeys(state: ShardState): SlotRanges {
  return unite(ownSlots(state), state.leftovers, ...openTakings(state).map(({ slots }) => slots));
}

type WantedStep = StepName & Step & { readonly mayEvict?: boolean };

/** Opens a step, unless keys of its slots are still here. */
export function expect(before: ShardState, wanted: WantedStep, facts: RuleFacts): Ruling {
  const { from, step, slots, epoch } = wanted;
  const final = finalAnswer(before, wanted);
  if (final !== null) return [before, final];
  if (before.taking[from]?.step === step) return [before, Answer.ok];
  if (ownShard(before).isRemoved || shardOf(before, from)?.isRemoved) return settle(before, wanted);
  const state = withoutOpenStep(before, from);
  if (overlaps(slots, slotsWithKeys(state))) return [state, Answer.busy];
  const { evicted, wallAheadMs, protection, level } = facts;
  const taking: Taking = { step, slots, epoch, phase: 'copying', batches: 0, evicted, wallAheadMs };
  const mayEvict = wanted.mayEvict === true && level >= Level.evictingMoves;
  return [withTaking(state, from, mayEvict ? { ...taking, protection } : taking), Answer.ok];
}

/** Returns the outcome of a step. One that is not taken by now is refused for good. */
export function settle(state: ShardState, name: StepName): Ruling {
  const final = finalAnswer(state, name);
  return final === null ? [withOutcome(state, name, 'refused'), Answer.refused] : [state, final];
}

/**
 * Calls `next` if the step is open and its copy is still complete and valid. Otherwise, it settles
 * the step.
 */
function advance(
  state: ShardState,
  message: InStep,
  facts: RuleFacts,
  next: (taking: Taking) => Ruling,
): Ruling {
  const taking = state.taking[message.from];
  const isNext = taking?.step === message.step && taking.batches === message.batches;
  if (!isNext || !isOpen(taking) || taking.wallAheadMs !== facts.wallAheadMs) {
    return settle(state, message);
  }
  if (taking.protection !== undefined) {
    return taking.protection === facts.protection ? next(taking) : settle(state, message);
  }
  // An eviction before the first batch can't have removed any of the step's keys.
  if (taking.batches === 0 && facts.level >= Level.evictingMoves) {
    return next({ ...taking, evicted: facts.evicted });
  }
  return taking.evicted === facts.evicted ? next(taking) : [settle(state, message)[0], Answer.full];
}

/** Counts a batch of keys. They may be stored only if the answer is OK. */
export function store(state: ShardState, message: InStep, facts: RuleFacts): Ruling {
  return advance(state, message, facts, (taking) => [
    withTaking(state, message.from, { ...taking, batches: taking.batches + 1 }),
    Answer.ok,
  ]);
}

/** Makes commands for the slots wait, because the source is about to start sending clients here. */
export function ready(state: ShardState, message: InStep, facts: RuleFacts): Ruling {
  return advance(state, message, facts, (taking) => [
    withTaking(state, message.from, { ...taking, phase: 'ready' }),
    Answer.ok,
  ]);
}

/** Makes this shard the owner. The source has given the slots, and has sent all their changes. */
export function take(state: ShardState, message: InStep, facts: RuleFacts): Ruling {
  return advance(state, message, facts, (taking) => {
    const owners = withOwner(state.owners, taking.slots, taking.epoch, state.id);
    const taken = withTaking({ ...state, owners }, message.from, { ...taking, phase: 'taken' });
    return [taken, Answer.taken];
  });
}
