/** What the tests of search share. */
import { onTestFinished, vi } from 'vitest';
import { search } from '../../../src/features/search/feature.js';
import { Prng } from '../../../src/statemachine/bytes/prng.js';
import type { ScenarioNode } from '../../harness/scenario/index.js';
import { currentLimits, type Limits, setLimits } from '../../harness/set-limits.js';

export const blob = (...numbers: number[]) =>
  Buffer.from(Float32Array.from(numbers).buffer).toString('latin1');

/** A type of 16 bits must hold the numbers exactly. They are made from the bits of FLOAT32. */
export function blobOf(type: string, numbers: readonly number[]): string {
  if (type === 'FLOAT32') return blob(...numbers);
  if (type === 'FLOAT64') return Buffer.from(Float64Array.from(numbers).buffer).toString('latin1');
  const scaled = Float32Array.from(numbers, (n) => (type === 'FLOAT16' ? n * 2 ** -112 : n));
  const short = Uint16Array.from(new Uint32Array(scaled.buffer), (bits) =>
    type === 'FLOAT16' ? ((bits >>> 31) << 15) | (bits >>> 13) : bits >>> 16,
  );
  return Buffer.from(short.buffer).toString('latin1');
}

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
