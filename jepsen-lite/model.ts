/**
 * The sequential specification that histories are checked against: how each operation changes its
 * key's value in Redis. A command that Redis rejects, such as INCRBY on text or GET on a list,
 * changes nothing and has no result. An operation that has a result is therefore impossible in any
 * state in which Redis would reject it.
 */
import type { Action, Text } from './history.js';
import { absent, none, type StateId, type StateTable } from './states.js';

/** An operation's effect on the key's state, with properties that help to prune the search. */
export interface Transition {
  /**
   * Returns the next state, or `none` if the operation with its result is not possible in this
   * state.
   */
  readonly step: (state: StateId) => StateId;
  /** The only state in which the operation is possible, or `none` if there are several. */
  readonly need: StateId;
  /** The only state that the operation can change the key to, or `none` if there isn't just one. */
  readonly makes: StateId;
  /** True if the operation never changes the state, like a read. */
  readonly pure: boolean;
  /** True for a blind write, which overwrites the value regardless of what it was. */
  readonly blind: boolean;
}

/** A transition that is possible only in the state `need`, and leads to `after`. */
function only(need: StateId, after: StateId): Transition {
  const step = (state: StateId) => (state === need ? after : none);
  const pure = need === after;
  return { step, need, makes: pure ? none : after, pure, blind: false };
}

function overwrite(makes: StateId): Transition {
  return { step: () => makes, need: none, makes, pure: false, blind: true };
}

/** A transition that can change the state and depends on it, so it is neither pure nor blind. */
function mixed(makes: StateId, step: Transition['step']): Transition {
  return { step, need: none, makes, pure: false, blind: false };
}

function unchanged(holds: (state: StateId) => boolean): Transition {
  const step = (state: StateId) => (holds(state) ? state : none);
  return { step, need: none, makes: none, pure: true, blind: false };
}

const integer = /^(0|-?[1-9]\d*)$/;
const integerMax = 2n ** 63n - 1n;

/** Adds a number to a value. Returns null if Redis would answer with an error. */
function add(value: Text, delta: number): string | null {
  if (value === null) return String(delta);
  if (!integer.test(value)) return null;
  const sum = BigInt(value) + BigInt(delta);
  return sum > integerMax || sum < -integerMax - 1n ? null : String(sum);
}

export function isInteger(value: Text): boolean {
  return value !== null && integer.test(value);
}

function increment(states: StateTable, delta: number, result: number | undefined): Transition {
  const makes = result === undefined ? none : states.ofString(String(result));
  const step = (state: StateId): StateId => {
    if (states.listOf(state) !== null) return none;
    const sum = add(states.stringOf(state), delta);
    if (sum === null || (result !== undefined && sum !== String(result))) return none;
    return states.ofString(sum);
  };
  // Both 0 and a missing key become `delta`.
  if (result === undefined || result === delta) return mixed(makes, step);
  const before = BigInt(result) - BigInt(delta);
  return { ...mixed(makes, step), need: states.ofString(String(before)) };
}

function append(states: StateTable, element: string, length: number | null): Transition {
  if (length === 1) return only(absent, states.append(absent, element));
  return mixed(none, (state) => {
    if (state !== absent && states.listOf(state) === null) return none;
    if (length !== null && states.lengthOf(state) + 1 !== length) return none;
    return states.append(state, element);
  });
}

function appendText(states: StateTable, suffix: string): Transition {
  return mixed(none, (state) => {
    if (states.listOf(state) !== null) return none;
    return states.ofString((states.stringOf(state) ?? '') + suffix);
  });
}

function remove(result: number | null | undefined): Transition {
  if (result === 0) return only(absent, absent);
  if (result === 1) return mixed(absent, (state) => (state === absent ? none : absent));
  return overwrite(absent);
}

/** An operation that overwrites a string but refuses a list: GETDEL, and SET with GET. */
function overwriteString(states: StateTable, makes: StateId): Transition {
  const step = (state: StateId) => (states.listOf(state) === null ? makes : none);
  return { ...overwrite(makes), step };
}

/**
 * Returns an action's transition. If `known` is false, the action's result is ignored, and the
 * transition describes what happens if it takes effect. Returns null for a read with an unknown
 * result, which has no observable effect.
 */
export function transitionOf(
  states: StateTable,
  action: Action,
  known: boolean,
): Transition | null {
  const id = (value: Text) => states.ofString(value);
  switch (action.f) {
    case 'read':
      return known ? only(id(action.result!), id(action.result!)) : null;
    case 'lread': {
      if (!known) return null;
      const list = states.ofList(action.result!);
      return only(list, list);
    }
    case 'write':
      return overwrite(id(action.value));
    case 'cas': {
      const from = id(action.from);
      if (known && action.result === false) return unchanged((state) => state !== from);
      return only(from, id(action.value));
    }
    case 'setnx':
      if (known && action.result === false) return unchanged((state) => state !== absent);
      return only(absent, id(action.value));
    case 'del':
      return remove(known ? action.result : null);
    case 'getset':
      if (known) return only(id(action.result!), id(action.value));
      return overwriteString(states, id(action.value));
    case 'getdel':
      return known ? only(id(action.result!), absent) : overwriteString(states, absent);
    case 'incr':
      return increment(states, action.delta, known ? action.result : undefined);
    case 'append':
      return append(states, action.value, known ? (action.result ?? null) : null);
    case 'sappend':
      return appendText(states, action.value);
    case 'expire': {
      const value = id(action.value);
      if (!known) return only(value, absent);
      return mixed(absent, (state) => (state === value ? absent : state));
    }
  }
}
