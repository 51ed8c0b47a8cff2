/**
 * The glob patterns of Redis (stringmatchlen): * ? [a-z] [^a], with \ as escape, over bytes. It
 * only backtracks to the last star, so the cost of a hostile pattern is at most the length of the
 * pattern times that of the text.
 */
import type { Budget } from './budget.js';

const STAR = 42;
const QUESTION = 63;
const OPEN = 91;
const CLOSE = 93;
const BACKSLASH = 92;
const CARET = 94;
const MINUS = 45;

export function globMatches(pattern: Uint8Array, text: Uint8Array): boolean {
  return globMatchesRange(pattern, text, 0, text.length);
}

/**
 * Matches a range of `text`. Backtracking is charged to `work`, one unit per pattern byte that is
 * retried, and the match fails if that runs out.
 */
export function globMatchesRange(
  pattern: Uint8Array,
  text: Uint8Array,
  start: number,
  end: number,
  work: { left: number } | null = null,
): boolean {
  // Redis does not evaluate the pattern for an empty text: a single star matches it, but "**" does
  // not.
  if (start === end) return pattern.length === 0 || (pattern.length === 1 && pattern[0] === STAR);
  let p = 0;
  let t = start;
  let starAt = -1;
  let starText = 0;
  for (;;) {
    if (p < pattern.length && pattern[p] === STAR) {
      starAt = ++p;
      // A star at the end matches the whole rest, which may be long.
      if (p === pattern.length) return true;
      starText = t;
      continue;
    }
    if (t === end && p >= pattern.length) return true;
    const next = t < end && p < pattern.length ? matchOne(pattern, p, text[t]!) : -1;
    if (next >= 0) {
      p = next;
      t++;
    } else if (starAt >= 0 && starText < end) {
      if (work !== null) {
        // Charge the pattern bytes since the last star. We don't know where a failed [class] ends,
        // so it counts as reaching the end of the pattern.
        work.left -= 1 + (pattern[p] === OPEN ? pattern.length : p) - starAt;
        if (work.left < 0) return false;
      }
      p = starAt;
      t = ++starText;
    } else return false;
  }
}

/** Returns the position after the pattern element at `p` if that matches `byte`, otherwise -1. */
function matchOne(pattern: Uint8Array, p: number, byte: number): number {
  const element = pattern[p]!;
  if (element === QUESTION) return p + 1;
  if (element === OPEN) return matchClass(pattern, p + 1, byte);
  if (element === BACKSLASH && p + 1 < pattern.length) {
    return pattern[p + 1] === byte ? p + 2 : -1;
  }
  return element === byte ? p + 1 : -1;
}

function matchClass(pattern: Uint8Array, from: number, byte: number): number {
  let p = from;
  const negated = pattern[p] === CARET;
  if (negated) p++;
  let found = false;
  for (; p < pattern.length && pattern[p] !== CLOSE; p++) {
    if (pattern[p] === BACKSLASH && p + 1 < pattern.length) {
      if (pattern[++p] === byte) found = true;
    } else if (pattern[p + 1] === MINUS && p + 2 < pattern.length) {
      const low = Math.min(pattern[p]!, pattern[p + 2]!);
      const high = Math.max(pattern[p]!, pattern[p + 2]!);
      if (byte >= low && byte <= high) found = true;
      p += 2;
    } else if (pattern[p] === byte) found = true;
  }
  // As in Redis, a class that is not closed ends with the pattern.
  const behind = p < pattern.length ? p + 1 : p;
  return found !== negated ? behind : -1;
}

const patternBytesPerStep = 12;

/** A command's pattern, which stops matching once the command's work budget is used up. */
export class LimitedGlob {
  /** The work that remains, in pattern bytes. `initial` is how much there was at the start. */
  left: number;
  private readonly initial: number;

  constructor(
    private readonly pattern: Uint8Array,
    private readonly budget: Budget,
  ) {
    this.initial = Math.min(budget.stepsLeft * patternBytesPerStep, Number.MAX_SAFE_INTEGER);
    this.left = this.initial;
  }

  matches(text: Uint8Array, start: number, end: number): boolean {
    this.left -= this.pattern.length;
    return this.left >= 0 && globMatchesRange(this.pattern, text, start, end, this);
  }

  /**
   * Call after the last text. Returns the error if the work was too much, or null. If the reply is
   * streamed, nodes that don't have the client may skip this work.
   */
  finish(reply: 'immediate' | 'streamed' = 'immediate'): string | null {
    const steps = (this.initial - this.left) / patternBytesPerStep;
    // Report the steps to any enclosing transaction or script, which has a limit of its own. The
    // budget counts at most one of the two calls below.
    if (reply === 'immediate') this.budget.visitedByAll(steps);
    if (this.left < 0) return this.budget.refuseWork();
    this.budget.visitedForReply(steps);
    return null;
  }
}
