/** Distributions of TTLs. */

export const hour = 3600;
export const day = 86_400;

/** The share of keys that has each TTL. A TTL of 0 means that the key doesn't expire. */
export type TtlMix = readonly (readonly [seconds: number, share: number])[];

/** The `tw` mixes follow those clusters in twitter/cache-trace (Yang, Yue, Rashmi; CC BY 4.0). */
// biome-ignore format: One row per mix is easier to compare.
export const ttlMixes = {
  none: [[0, 1]],
  tw52: [[day, 0.65], [14 * day, 0.27], [12 * hour, 0.08]],
  tw27: [[92 * day, 0.29], [day, 0.25], [hour, 0.2], [4 * hour, 0.18], [6 * hour, 0.06],
    [12 * hour, 0.02]],
  tw4: [[60, 0.39], [300, 0.24], [hour, 0.13], [600, 0.12], [4 * hour, 0.09], [day, 0.03]],
  tw24: [[14 * day, 0.71], [60, 0.19], [30 * day, 0.03], [day, 0.03], [hour, 0.04]],
  half: [[0, 0.5], [1800, 0.25], [4 * hour, 0.25]],
} as const satisfies Record<string, TtlMix>;

/** Maps a uniform fraction to a TTL in seconds. */
export function pickTtl(mix: TtlMix, fraction: number): number {
  let rest = fraction;
  for (const [seconds, share] of mix) {
    if (rest < share) return seconds;
    rest -= share;
  }
  return mix.at(-1)![0];
}

const neverMs = 8.64e15;

export function toTtlMs(seconds: number): number {
  return seconds === 0 ? neverMs : Math.round(seconds) * 1000;
}
