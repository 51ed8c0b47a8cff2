/** Parses the durations in the library's options. */

/**
 * A number of milliseconds, or a string such as `'250ms'`, `'10m'` or `'1h 30m'`. The units are
 * `ms`, `s`, `m`, `h`, `d` and `w`.
 */
export type Duration = number | string;

const unitMs: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
};

/**
 * Converts a duration to whole milliseconds, at least 1. `name` is the name of the option for the
 * error.
 */
export function milliseconds(duration: Duration, name: string): number {
  const ms = typeof duration === 'number' ? duration : parse(duration);
  if (!Number.isFinite(ms) || ms <= 0) {
    const given = JSON.stringify(duration) ?? String(duration);
    throw new RangeError(
      `${name} must be a number of milliseconds or a string such as '10m' or '1h 30m': ${given}`,
    );
  }
  return Math.max(1, Math.round(ms));
}

/** Like milliseconds(), but returns 0 for a zero or negative duration instead of throwing. */
export function millisecondsLeft(duration: Duration, name: string): number {
  const isOver =
    typeof duration === 'string'
      ? parse(duration) === 0 || (duration.startsWith('-') && parse(duration.slice(1)) >= 0)
      : typeof duration === 'number' && duration <= 0;
  return isOver ? 0 : milliseconds(duration, name);
}

function parse(text: string): number {
  if (typeof text !== 'string') return Number.NaN;
  const part = /(\d+(?:\.\d+)?)\s*(ms|[smhdw])\s*/y;
  let [sum, end] = [0, 0];
  for (let found = part.exec(text); found !== null; found = part.exec(text)) {
    sum += Number(found[1]) * unitMs[found[2]!]!;
    end = part.lastIndex;
  }
  return text !== '' && end === text.length ? sum : Number.NaN;
}
