/**
 * Plants bugs into the running program and removes them again. The code in src does not depend on
 * this.
 */

import { PauseGuard } from '../../../../src/node/operations/pause-guard.js';

/** Plants a bug and returns a function that removes it. */
export type Plant = () => () => void;

/** A class whose private members are accessible here. */
// biome-ignore lint/suspicious/noExplicitAny: private members have no type from here
export type Inside = any;

/** Replaces a method, or the getter with that name. `make` receives the original. */
export function replace(
  owner: { readonly prototype: object },
  name: string,
  make: (original: Inside) => Inside,
): Plant {
  return () => {
    const { prototype } = owner;
    const before = Object.getOwnPropertyDescriptor(prototype, name);
    if (before === undefined) throw new Error(`there is no ${name} any more to break`);
    const after =
      before.get === undefined
        ? { ...before, value: make(before.value) }
        : { ...before, get: make(before.get) };
    Object.defineProperty(prototype, name, after);
    return () => Object.defineProperty(prototype, name, before);
  };
}

export function together(...plants: readonly Plant[]): Plant {
  return () => {
    const undo = plants.map((plant) => plant());
    return () => {
      for (const back of undo) back();
    };
  };
}

/**
 * A leader that was paused serves reads at once, so that only the other protections against stale
 * reads are tested.
 */
export const trustsPauses = replace(PauseGuard, 'wasUnsure', () => () => false);
