/** Formats numbers, sizes and times for users, and parses what they type. */

const digits = new Intl.NumberFormat('en');

/** 1204118: 1,204,118 */
export function count(value: number): string {
  return digits.format(Math.round(value));
}

/** Returns the number with its noun in singular or plural: 1 key, 3 keys. */
export function plural(value: number, one: string, many = `${one}s`): string {
  return `${count(value)} ${value === 1 ? one : many}`;
}

/** n1, n2 and n3 */
export function joined(words: readonly string[]): string {
  return words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} and ${words.at(-1)}`;
}

/** 0.1234: 12.3% */
export const percent = (share: number) => `${Math.round(share * 1000) / 10}%`;

/** A number of events per second: 1,204 or 0.5 */
export function rate(perSecond: number): string {
  if (perSecond >= 10 || perSecond === 0) return count(perSecond);
  return perSecond < 0.1 ? '< 0.1' : perSecond.toFixed(1);
}

const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'] as const;

/** 2560: 2.5 KiB */
export function size(bytes: number): string {
  let value = bytes;
  let unit = 0;
  for (; value >= 1024 && unit < units.length - 1; unit++) value /= 1024;
  const text = unit === 0 || value >= 100 ? String(Math.round(value)) : value.toFixed(1);
  return `${text} ${units[unit]}`;
}

/** Parses a size such as 1.5 GiB, 512mb or 4096. Returns null for any other text. */
export function bytesOfText(text: string): number | null {
  const [, figure, letter = ''] = /^\s*(\d+(?:\.\d+)?)\s*([kmgt]?)i?b?\s*$/i.exec(text) ?? [];
  if (figure === undefined) return null;
  const unit = units.findIndex((each) => each[0] === (letter.toUpperCase() || 'B'));
  const bytes = Math.round(Number(figure) * 1024 ** unit);
  return Number.isSafeInteger(bytes) ? bytes : null;
}

const two = (value: number) => String(value).padStart(2, '0');

/** The two largest units: 2d 7h, 11h 57m, 12m 8s, 24s */
export function span(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  const [days, hours] = [Math.floor(seconds / 86_400), Math.floor(seconds / 3600) % 24];
  const [minutes, rest] = [Math.floor(seconds / 60) % 60, seconds % 60];
  if (days > 0) return `${count(days)}d ${hours}h`;
  if (hours > 0) return `${hours}h ${minutes}m`;
  return minutes > 0 ? `${minutes}m ${rest}s` : `${rest}s`;
}

/** Returns a rounded duration in one unit: 2 days, 12 minutes, 3.0 s */
export function about(ms: number): string {
  const seconds = ms / 1000;
  if (seconds < 10) return `${(Math.max(0, seconds)).toFixed(1)} s`;
  if (seconds < 90) return `${Math.round(seconds)} s`;
  if (seconds < 5400) return plural(Math.round(seconds / 60), 'minute');
  if (seconds < 129_600) return plural(Math.round(seconds / 3600), 'hour');
  return plural(Math.round(seconds / 86_400), 'day');
}

/** 14:41:07, or 14:41:07.412 with `withMs` */
export function clock(unixMs: number, withMs = false): string {
  const at = new Date(unixMs);
  const text = `${two(at.getHours())}:${two(at.getMinutes())}:${two(at.getSeconds())}`;
  return withMs ? `${text}.${String(at.getMilliseconds()).padStart(3, '0')}` : text;
}

/** 14:41:07, or on another day 28 Dec 2026, 14:41:07 */
export function moment(unixMs: number): string {
  const at = new Date(unixMs);
  if (at.toDateString() === new Date().toDateString()) return clock(unixMs);
  const day = at.toLocaleDateString('en-GB', { day: 'numeric', month: 'short', year: 'numeric' });
  return `${day}, ${clock(unixMs)}`;
}

/** 14:41 */
export function clockMinutes(unixMs: number): string {
  return clock(unixMs).slice(0, 5);
}

/** A duration in ms: 0.3 ms, 12 ms, 1,302 ms */
export function took(ms: number): string {
  return `${ms < 10 ? ms.toFixed(1) : count(ms)} ms`;
}

/** The units of a typed duration, from the largest to the smallest. */
const timeUnits = [
  { name: 'day', ms: 86_400_000, spelling: /^(d|days?)$/ },
  { name: 'hour', ms: 3_600_000, spelling: /^(h|hrs?|hours?)$/ },
  { name: 'minute', ms: 60_000, spelling: /^(m|mins?|minutes?)$/ },
  { name: 'second', ms: 1000, spelling: /^(s|secs?|seconds?)$/ },
  { name: 'millisecond', ms: 1, spelling: /^(ms|milliseconds?)$/ },
] as const;
const secondsAt = 3;

/** A duration without rounding: 1 hour 30 minutes */
export function exactSpan(ms: number): string {
  return timeUnits
    .flatMap(({ name, ms: unitMs }, at) => {
      const value = Math.floor((ms % (timeUnits[at - 1]?.ms ?? Infinity)) / unitMs);
      return value === 0 ? [] : plural(value, name);
    })
    .join(' ');
}

/** The end of a TTL must be a valid date in JavaScript. */
const ttlMsMax = 8e15 - 2 ** 42;

/** Captures a number, which may have groups of three digits, and its unit. */
const durationPart = /((?:[1-9]\d{0,2}(?:[\s,]\d{3})+(?!\d)|\d+)(?:\.\d+)?)\s*([a-z]*)\s*/gy;

/**
 * Parses a TTL such as 90, 86 400, 10 min, 1h 30m or 1h30. Units must go from larger to smaller.
 * Returns null for any other text.
 */
export function msOfText(typed: string): number | null {
  const text = typed.trim().toLowerCase();
  const parts = [...text.matchAll(durationPart)];
  if (parts.map(([part]) => part).join('') !== text) return null;
  let [ms, previousAt] = [0, -1];
  for (const [nth, [, figure, unit]] of parts.entries()) {
    const value = Number(figure!.replace(/[\s,]/g, ''));
    let at = timeUnits.findIndex(({ spelling }) => spelling.test(unit!));
    if (unit === '' && parts.length === 1) at = secondsAt;
    else if (unit === '' && nth === parts.length - 1) {
      // As on a clock, 1h30 means 30 minutes. But 1h90 and 1s5 have no obvious meaning.
      at = previousAt + 1;
      if (at > secondsAt || value * timeUnits[at]!.ms >= timeUnits[previousAt]!.ms) return null;
    }
    if (at <= previousAt) return null;
    ms += value * timeUnits[at]!.ms;
    previousAt = at;
  }
  return ms >= 1 && ms <= ttlMsMax ? Math.round(ms) : null;
}
