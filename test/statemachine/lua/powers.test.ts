import { describe, expect, it } from 'vitest';
import { Level } from '../../../src/levels.js';
import { quickPower, slowPower } from '../../../src/statemachine/lua/elementary.js';
import { environmentOf } from '../../../src/statemachine/lua/library/environment.js';
import { Machine } from '../../../src/statemachine/lua/machine.js';
import { byTier } from '../../harness/tiers/by-tier.js';

const range = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, at) => from + at);

/** Returns the powers that lack a shortcut, or whose shortcut has another result. */
function mismatches(bases: readonly number[], exponentsOf: (base: number) => readonly number[]) {
  return bases.flatMap((base) =>
    exponentsOf(base)
      .filter((exponent) => exponent !== 0)
      .filter((exponent) => !Object.is(quickPower(base, exponent), slowPower(base, exponent)))
      .map((exponent) => `${base} ^ ${exponent}`),
  );
}

describe('shortcuts have the same results as the slow path', () => {
  it('for powers of two, including those that overflow or round to 0', () => {
    const exponents = [...range(-1080, 1030), 2 ** 53 - 1, 1 - 2 ** 53, 1e308, -1e308];
    const bases = byTier({ quick: 2 }, [2, -0.5, -2, 0.5, 4, -8, 32, 2 ** -25, 2 ** 43, -1]);
    expect(mismatches(bases, () => exponents)).toEqual([]);
    const allBases = range(-1074, 1023).map((twos) => 2 ** twos);
    expect(mismatches(allBases, () => byTier({ quick: 1 }, [-1, 1, -2, 3, -5]))).toEqual([]);
  });

  it('for reciprocals of exact powers', () => {
    const bases = [...range(3, byTier({ quick: 100, usual: 3000 })), -3, -10, 2 ** 53 - 1];
    const exactExponents = (base: number) =>
      range(-53, -1).filter((exponent) => BigInt(Math.abs(base)) ** BigInt(-exponent) < 2n ** 53n);
    expect(mismatches(bases, exactExponents)).toEqual([]);
  });
});

function stepsOf(expression: string, level: number): number {
  const machine = new Machine(level);
  const { globals } = environmentOf(machine);
  machine.begin({ steps: 1000, bytes: 1000 });
  machine.compile(`return ${expression}`, 'user_script', globals)();
  return machine.stepsTaken;
}

it.each([
  ['3 ^ 2', 0, 0],
  ['3 ^ 0.5', 0, 0],
  ['10 ^ 15', 0, 0],
  ['3 ^ -7', 0, 0],
  ['2 ^ -100', 0, 0],
  ['0.5 ^ 3', 500, 0],
  ['3 ^ -70', 0, 32],
  ['7 ^ 300', 0, 32],
  ["'7' ^ 300", 0, 32],
  ['1.5 ^ 3', 500, 32],
])('%s costs %i steps below level 14, and %i from then on', (power, before, after) => {
  const extraSteps = (level: number) =>
    stepsOf(power, level) - stepsOf(power.replace('^', '*'), level);
  expect([Level.evenPowerCosts - 1, Level.evenPowerCosts].map(extraSteps)).toEqual([before, after]);
});
