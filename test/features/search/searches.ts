/** What the tests of search share. */
import { onTestFinished, vi } from 'vitest';
import { search } from '../../../src/features/search/feature.js';
import { Prng } from '../../../src/statemachine/bytes/prng.js';
import type { ScenarioNode } from '../../harness/scenario/index.js';
import { currentLimits, type Limits, setLimits } from '../../harness/set-limits.js';

export const blob = (...numbers: number[]) =>
  Buffer.from(Float32Array.from(numbers).buffer).toString('latin1');

export const times = <Item>(count: number, make: (nth: number) => Item) =>
  Array.from({ length: count }, (_, nth) => make(nth));

export class Dice {
  private readonly prng = new Prng();

  constructor(seed: number) {
    this.prng.seed(seed);
  }

  readonly below = (bound: number) => (this.prng.next() >>> 0) % bound;
  readonly pick = <Item>(items: readonly Item[]) => items[this.below(items.length)]!;
}

export function useLimits(changes: Partial<Limits>): void {
  const before = currentLimits();
  setLimits(changes);
  onTestFinished(() => setLimits(before));
}

/** Lets a millisecond pass between the turns of search, so that commands come in between. */
export function slowDown(node: ScenarioNode): void {
  const { clock } = node.server;
  const work = Reflect.get(node.use(search).indexes, 'work');
  const next = clock.nextIteration.bind(clock);
  vi.spyOn(clock, 'nextIteration').mockImplementation((run) =>
    run === work ? void clock.after(1, run) : next(run),
  );
}
