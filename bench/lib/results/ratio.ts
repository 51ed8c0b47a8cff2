/** Compares two servers round by round, because the speed of a machine drifts. */
import { median } from '../load/load-result.js';

export interface PairedRatio {
  /** The median of the ratios of the rounds, and their range. */
  readonly value: number;
  readonly lowest: number;
  readonly highest: number;
  /** True if the rounds do not show that the two differ. */
  readonly isNoise: boolean;
}

/** Student's t for a confidence of 99 %, from 2 rounds on. More rounds use the last value. */
const studentT = [63.66, 9.92, 5.84, 4.6, 4.03, 3.71, 3.5, 3.36, 3.25, 3.17, 3.11, 3.05, 3.01];
/** Two processes of one build can differ by this share in all rounds, as V8 compiles each one. */
const processNoise = 0.03;

export function pairedRatio(own: readonly number[], theirs: readonly number[]): PairedRatio {
  const ratios = own.map((value, round) => value / theirs[round]!);
  const logs = ratios.map(Math.log);
  const { length } = logs;
  const mean = logs.reduce((sum, each) => sum + each, 0) / length;
  const variance = logs.reduce((sum, each) => sum + (each - mean) ** 2, 0) / (length - 1);
  const margin = (studentT[length - 2] ?? studentT.at(-1)!) * Math.sqrt(variance / length);
  return {
    value: median(ratios),
    lowest: Math.min(...ratios),
    highest: Math.max(...ratios),
    // A single round has no margin, and shows no difference.
    isNoise: !(Math.abs(mean) > margin + processNoise),
  };
}

export function ratioText({ value, lowest, highest, isNoise }: PairedRatio): string {
  const spread = `${value.toFixed(2)} (${lowest.toFixed(2)} to ${highest.toFixed(2)})`;
  return isNoise ? `${spread}, equal within the noise` : spread;
}
