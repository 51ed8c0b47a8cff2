/**
 * The `math` library. It uses Redis's random number generator, which is reseeded for each script so
 * that all nodes get the same numbers.
 */
import {
  acos,
  asin,
  atan,
  atan2,
  cos,
  cosh,
  exp,
  log,
  log10,
  pow,
  sin,
  sinh,
  tan,
  tanh,
} from '../elementary.js';
import { elementarySteps } from '../machine.js';
import { scaledBy } from '../numbers.js';
import type { Results } from '../value.js';
import type { Arguments } from './arguments.js';
import type { Functions } from './library.js';

/** The generator of lrand48() in C. */
export class RandomGenerator {
  private seeded = 0;
  /** Null before the first number, which most scripts do not need. */
  private state: bigint | null = null;

  seed(value: number): void {
    this.seeded = value >>> 0;
    this.state = null;
  }

  /** Returns a number from 0 to 2^31 - 1. */
  next(): number {
    const before = this.state ?? (BigInt(this.seeded) << 16n) | 0x330en;
    const state = (before * 0x5deece66dn + 0xbn) & 0xffffffffffffn;
    this.state = state;
    return Number(state >> 17n);
  }
}

const randomMax = 2 ** 31 - 1;

function random(given: Arguments, generator: RandomGenerator): Results {
  const share = (generator.next() % randomMax) / randomMax;
  if (given.count === 0) return share;
  if (given.count > 2) throw given.machine.fault('wrong number of arguments');
  const [low, high] = given.count === 1 ? [1, given.int32(1)] : [given.int32(1), given.int32(2)];
  if (low > high) throw given.fault(given.count, 'interval is empty');
  return Math.floor(share * (high - low + 1)) + low;
}

function frexp(value: number): Results {
  if (value === 0 || !Number.isFinite(value)) return [value, 0];
  let power = Math.max(-1022, Math.floor(Math.log2(Math.abs(value))) + 1);
  let part = scaledBy(value, -power);
  for (; Math.abs(part) >= 1; part /= 2) power++;
  for (; Math.abs(part) < 0.5; part *= 2) power--;
  return [part, power];
}

function modf(value: number): Results {
  if (!Number.isFinite(value)) return Number.isNaN(value) ? [value, value] : [value, 0];
  const whole = Math.trunc(value);
  return [whole, value - whole];
}

export const mathConstants = { pi: Math.PI, huge: Number.POSITIVE_INFINITY } as const;

export function mathFunctions(generator: RandomGenerator): Functions {
  const ofOne = (compute: (value: number) => number) => (given: Arguments) =>
    compute(given.number(1));
  /** Wraps a function such as exp() or log(), which is slow and so costs `elementarySteps`. */
  const elementary = (compute: (value: number) => number) => (given: Arguments) => {
    given.machine.took(elementarySteps);
    return compute(given.number(1));
  };
  /**
   * Wraps sin(), cos() or tan(). These cost more steps, because they are computed with BigInts that
   * need more bits for large angles.
   */
  const circular = (compute: (value: number) => number) => (given: Arguments) => {
    given.machine.took(4 * elementarySteps);
    return compute(given.number(1));
  };
  // As in C, the second argument is checked first.
  const ofTwo = (compute: (a: number, b: number) => number) => (given: Arguments) => {
    given.machine.took(elementarySteps);
    const b = given.number(2);
    return compute(given.number(1), b);
  };
  // Math.max() and Math.min() won't do, because they return NaN if any argument is NaN.
  const first = (isBefore: (a: number, b: number) => boolean) => (given: Arguments) => {
    // This throws if there are no arguments.
    given.number(1);
    const numbers = given.values.map((_, at) => given.number(at + 1));
    return numbers.reduce((a, b) => (isBefore(b, a) ? b : a));
  };
  return {
    abs: ofOne(Math.abs),
    ceil: ofOne(Math.ceil),
    floor: ofOne(Math.floor),
    sqrt: ofOne(Math.sqrt),
    exp: elementary(exp),
    log: elementary(log),
    log10: elementary(log10),
    sin: circular(sin),
    cos: circular(cos),
    tan: circular(tan),
    asin: elementary(asin),
    acos: elementary(acos),
    atan: elementary(atan),
    sinh: elementary(sinh),
    cosh: elementary(cosh),
    tanh: elementary(tanh),
    deg: ofOne((value) => value / (Math.PI / 180)),
    rad: ofOne((value) => value * (Math.PI / 180)),
    atan2: ofTwo(atan2),
    pow: ofTwo(pow),
    fmod: ofTwo((a, b) => a % b),
    mod: ofTwo((a, b) => a % b),
    ldexp: (given) => scaledBy(given.number(1), given.int32(2)),
    frexp: (given) => frexp(given.number(1)),
    modf: (given) => modf(given.number(1)),
    max: first((a, b) => a > b),
    min: first((a, b) => a < b),
    random: (given) => random(given, generator),
    randomseed: (given) => {
      generator.seed(given.int32(1));
      return [];
    },
  };
}
