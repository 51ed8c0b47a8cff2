/** Helpers for blocking commands, such as BLPOP. The waiting itself is in features/waiting/. */
import type { Args } from '../../resp/args.js';
import { numeralAt } from '../lua/numbers.js';
import type { WriteSpec } from './command-spec.js';
import { keyPositions } from './key-arguments.js';

/** Returns the positions of the keys whose elements the command removes or delivers. */
export function waitedPositions(spec: WriteSpec, args: Args): number[] {
  const { targetAt } = spec.waiting!;
  const positions = keyPositions(spec, args);
  return targetAt === undefined ? positions : positions.filter((at) => at !== targetAt);
}

/** The maximum length of a timeout argument. */
const numeralMax = 100;
const int64Max = 2 ** 63;

/** Parses a timeout in seconds. Returns milliseconds, where 0 means forever, or an error text. */
export function timeoutIn(args: Args, at: number): number | string {
  const text = args.text(at, numeralMax + 1);
  const found = text.length > numeralMax ? null : numeralAt(text, 0);
  if (found === null || found.end !== text.length || Number.isNaN(found.value)) {
    return 'ERR timeout is not a float or out of range';
  }
  const ms = Math.ceil(found.value * 1000);
  if (ms >= int64Max) return 'ERR timeout is out of range';
  return ms < 0 ? 'ERR timeout is negative' : ms;
}

export function timeoutError(args: Args, at: number): string | null {
  const ms = timeoutIn(args, at);
  return typeof ms === 'string' ? ms : null;
}
