/**
 * A backtracking matcher for Lua patterns, with classes, sets, captures, %b and %f. It counts steps
 * as it goes, so a slow pattern hits the script's limit. Strings have one char per byte.
 */
import type { Machine } from './machine.js';
import type { Value } from './value.js';

const capturesMax = 32;
/** Maximum depth of recursion while a pattern is matched. */
const depthMax = 200;
const open = -1;
const position = -2;

interface Capture {
  readonly start: number;
  /** The length of the capture, `open` until it ends, or `position` for (). */
  length: number;
}

const isDigit = (code: number) => code >= 48 && code <= 57;
const isLower = (code: number) => code >= 97 && code <= 122;
const isUpper = (code: number) => code >= 65 && code <= 90;
const isPrinted = (code: number) => code > 32 && code < 127;

/** The classes by their lower-case letter. The upper-case letter means all other chars. */
const classes: Readonly<Record<string, (code: number) => boolean>> = {
  a: (code) => isLower(code) || isUpper(code),
  c: (code) => code < 32 || code === 127,
  d: isDigit,
  l: isLower,
  p: (code) => isPrinted(code) && !isDigit(code) && !isLower(code) && !isUpper(code),
  s: (code) => code === 32 || (code >= 9 && code <= 13),
  u: isUpper,
  w: (code) => isDigit(code) || isLower(code) || isUpper(code),
  x: (code) => isDigit(code) || (code >= 97 && code <= 102) || (code >= 65 && code <= 70),
  z: (code) => code === 0,
};

function isInClass(code: number, letter: string): boolean {
  const lower = letter.toLowerCase();
  const test = classes[lower];
  // Any other escaped char matches itself.
  if (test === undefined) return letter.charCodeAt(0) === code;
  return test(code) === (letter === lower);
}

export class Matcher {
  private captures: Capture[] = [];
  private depth = 0;

  constructor(
    private readonly machine: Machine,
    private readonly text: string,
    private readonly pattern: string,
  ) {}

  /**
   * Matches the text at `at` against the pattern from position `from` on. Returns the end of the
   * match, or -1 if there is none.
   */
  match(at: number, from: number): number {
    this.captures = [];
    this.depth = 0;
    return this.try(at, from);
  }

  whole(start: number, end: number): string {
    return this.text.slice(start, end);
  }

  /** Returns the captures, or the whole match if the pattern has none. */
  capturesOrMatch(start: number, end: number): Value[] {
    if (this.captures.length === 0) return [this.text.slice(start, end)];
    return this.allCaptures(start, end);
  }

  allCaptures(start: number, end: number): Value[] {
    return this.captures.map((_, at) => this.captured(at, start, end));
  }

  /**
   * Returns one capture, counted from 0. `start` and `end` delimit the whole match, which serves as
   * capture 0 if the pattern has no captures.
   */
  captured(at: number, start: number, end: number): Value {
    const capture = this.captures[at];
    if (capture === undefined) {
      if (at === 0) return this.text.slice(start, end);
      throw this.machine.fault('invalid capture index');
    }
    if (capture.length === position) return capture.start + 1;
    if (capture.length === open) throw this.machine.fault('unfinished capture');
    return this.text.slice(capture.start, capture.start + capture.length);
  }

  private try(start: number, from: number): number {
    if (++this.depth > depthMax) throw this.machine.limitFault('pattern too complex');
    try {
      return this.walk(start, from);
    } finally {
      this.depth--;
    }
  }

  private walk(start: number, from: number): number {
    const { text, pattern, machine } = this;
    let at = start;
    let item = from;
    for (;;) {
      if (--machine.steps < 0) machine.end();
      if (item >= pattern.length) return at;
      const char = pattern[item]!;
      if (char === '(') {
        return pattern[item + 1] === ')'
          ? this.capture(at, item + 2, position)
          : this.capture(at, item + 1, open);
      }
      if (char === ')') return this.endCapture(at, item + 1);
      if (char === '$' && item + 1 === pattern.length) return at === text.length ? at : -1;
      if (char === '%') {
        const next = pattern[item + 1];
        if (next === 'b') {
          at = this.balanced(at, item + 2);
          if (at < 0) return -1;
          item += 4;
          continue;
        }
        if (next === 'f') {
          item += 2;
          if (pattern[item] !== '[') throw this.machine.fault("missing '[' after '%f' in pattern");
          const end = this.itemEnd(item);
          const before = at === 0 ? 0 : text.charCodeAt(at - 1);
          const here = at < text.length ? text.charCodeAt(at) : 0;
          if (this.isInSet(before, item, end - 1) || !this.isInSet(here, item, end - 1)) return -1;
          item = end;
          continue;
        }
        if (next !== undefined && isDigit(next.charCodeAt(0))) {
          at = this.again(at, next);
          if (at < 0) return -1;
          item += 2;
          continue;
        }
      }
      const end = this.itemEnd(item);
      const repeat = pattern[end];
      if (repeat === '?') {
        if (this.fits(at, item, end)) {
          const found = this.try(at + 1, end + 1);
          if (found >= 0) return found;
        }
        item = end + 1;
      } else if (repeat === '*') return this.most(at, item, end, 0);
      else if (repeat === '+') return this.most(at, item, end, 1);
      else if (repeat === '-') return this.least(at, item, end);
      else {
        if (!this.fits(at, item, end)) return -1;
        at++;
        item = end;
      }
    }
  }

  /** Returns the position after one char, class or set. */
  private itemEnd(from: number): number {
    const { pattern } = this;
    const char = pattern[from];
    if (char === '%') {
      if (from + 1 >= pattern.length) throw this.machine.fault("malformed pattern (ends with '%')");
      return from + 2;
    }
    if (char !== '[') return from + 1;
    let at = pattern[from + 1] === '^' ? from + 2 : from + 1;
    // The first char belongs to the set, even if it is a closing bracket.
    do {
      if (at >= pattern.length) throw this.machine.fault("malformed pattern (missing ']')");
      at += pattern[at] === '%' ? 2 : 1;
    } while (pattern[at] !== ']');
    return at + 1;
  }

  /** Returns true if the char at `at` matches the pattern's item from `item` to `end`. */
  private fits(at: number, item: number, end: number): boolean {
    const { text, pattern } = this;
    if (at >= text.length) return false;
    const code = text.charCodeAt(at);
    const char = pattern[item]!;
    if (char === '.') return true;
    if (char === '%') return isInClass(code, pattern[item + 1]!);
    if (char === '[') return this.isInSet(code, item, end - 1);
    return char.charCodeAt(0) === code;
  }

  /** `end` is the position of the closing bracket. */
  private isInSet(code: number, start: number, end: number): boolean {
    const { pattern } = this;
    const isOther = pattern[start + 1] === '^';
    let at = isOther ? start + 2 : start + 1;
    for (; at < end; at++) {
      const char = pattern[at]!;
      if (char === '%') {
        at++;
        if (isInClass(code, pattern[at]!)) return !isOther;
      } else if (pattern[at + 1] === '-' && at + 2 < end) {
        if (char.charCodeAt(0) <= code && code <= pattern.charCodeAt(at + 2)) return !isOther;
        at += 2;
      } else if (char.charCodeAt(0) === code) return !isOther;
    }
    return isOther;
  }

  /** Matches an item as often as possible, but at least `least` times, for `*` and `+`. */
  private most(start: number, item: number, end: number, least: number): number {
    let count = 0;
    while (this.fits(start + count, item, end)) {
      if (--this.machine.steps < 0) this.machine.end();
      count++;
    }
    for (; count >= least; count--) {
      const found = this.try(start + count, end + 1);
      if (found >= 0) return found;
    }
    return -1;
  }

  /** Matches an item as few times as possible, for `-`. */
  private least(start: number, item: number, end: number): number {
    for (let at = start; ; at++) {
      const found = this.try(at, end + 1);
      if (found >= 0) return found;
      if (!this.fits(at, item, end)) return -1;
    }
  }

  private capture(at: number, item: number, length: number): number {
    if (this.captures.length >= capturesMax) throw this.machine.fault('too many captures');
    this.captures.push({ start: at, length });
    const found = this.try(at, item);
    if (found < 0) this.captures.pop();
    return found;
  }

  private endCapture(at: number, item: number): number {
    const capture = this.captures.filter(({ length }) => length === open).at(-1);
    if (capture === undefined) throw this.machine.fault('invalid pattern capture');
    capture.length = at - capture.start;
    const found = this.try(at, item);
    if (found < 0) capture.length = open;
    return found;
  }

  /** Matches the same text as an earlier capture (%1). */
  private again(at: number, digit: string): number {
    const capture = this.captures[Number(digit) - 1];
    if (capture === undefined || capture.length === open) {
      throw this.machine.fault('invalid capture index');
    }
    const held = this.text.substr(capture.start, Math.max(0, capture.length));
    return this.text.startsWith(held, at) ? at + held.length : -1;
  }

  /** Matches a balanced pair such as %b(). */
  private balanced(at: number, item: number): number {
    const { text, pattern, machine } = this;
    if (item + 1 >= pattern.length) throw this.machine.fault('unbalanced pattern');
    if (text[at] !== pattern[item]) return -1;
    let depth = 1;
    for (let offset = at + 1; offset < text.length; offset++) {
      if (--machine.steps < 0) machine.end();
      if (text[offset] === pattern[item + 1]) {
        depth--;
        if (depth === 0) return offset + 1;
      } else if (text[offset] === pattern[item]) depth++;
    }
    return -1;
  }
}
