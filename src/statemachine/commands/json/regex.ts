/**
 * Matches regular expressions by simulating a Thompson NFA. All paths through the expression
 * advance together, so there is no backtracking, and each character visits each instruction at most
 * once.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import {
  type Boundary,
  type CharacterClass,
  type Pattern,
  parseRegex,
  type Ranges,
  wordRanges,
} from './regex-syntax.js';
import { pointAt, pointBytes } from './utf8.js';
import { LimitRefusal, type Refusal, type Work } from './work.js';

/**
 * An NFA state. It continues at `next` if `test` passes. With no test, it also forks to `other`.
 */
interface Instruction {
  readonly test: CharacterClass | Boundary | null;
  next: number;
  readonly other: number;
}

/** The instruction that stands for a match. */
const MATCH = 0;
/** Stands for the character before the first one, and for that after the last one. */
const NONE = -1;
const NEW_LINE = 10;
/**
 * Case folding covers code points below this: Latin, Greek and Cyrillic, whose cases are stable.
 */
const CASES_END = 0x530;
/**
 * Visiting an instruction is one check, and every four ranges in its character class add another.
 */
const CHECKS_PER_STEP = 3;

function isIn(ranges: Ranges, point: number): boolean {
  for (let at = 0; at < ranges.length; at += 2) {
    if (point >= ranges[at]! && point <= ranges[at + 1]!) return true;
  }
  return false;
}

const otherCases = Int32Array.from({ length: CASES_END }, (_, point) => {
  const letter = String.fromCharCode(point);
  const other = letter === letter.toLowerCase() ? letter.toUpperCase() : letter.toLowerCase();
  return other.length === 1 && other.charCodeAt(0) < CASES_END ? other.charCodeAt(0) : point;
});

function accepts({ ranges, isNegated, ignoresCase }: CharacterClass, point: number): boolean {
  const has = isIn(ranges, point) || (ignoresCase && isIn(ranges, otherCases[point] ?? point));
  return has !== isNegated;
}

function isAt(boundary: Boundary, before: number, after: number): boolean {
  if (boundary === 'start') return before === NONE;
  if (boundary === 'end') return after === NONE;
  if (boundary === 'line start') return before === NONE || before === NEW_LINE;
  if (boundary === 'line end') return after === NONE || after === NEW_LINE;
  return (isIn(wordRanges, before) !== isIn(wordRanges, after)) === (boundary === 'word');
}

export class Regex {
  private readonly program: Instruction[] = [{ test: null, next: MATCH, other: MATCH }];
  private readonly first: number;
  /** For each instruction, the last round in which it was reached. */
  private readonly reached: Int32Array;
  /** Counts the character positions that test() has processed, over all its calls. */
  private round = 0;
  /** The number of pattern parts compiled so far. Each copy of a repeated part counts. */
  private size = 0;

  static compile(source: Uint8Array, work: Work): Regex | null {
    if (source.length > agreedLimits.jsonRegexSizeMax) throw tooLong();
    work.add(200 + 16 * source.length);
    const pattern = parseRegex(source);
    const regex = pattern === null ? null : new Regex(pattern);
    work.add(regex?.size ?? 0);
    return regex;
  }

  private constructor(pattern: Pattern) {
    this.first = this.add(pattern, MATCH);
    this.reached = new Int32Array(this.program.length);
  }

  private instruction(test: Instruction['test'], next: number, other = next): number {
    return this.program.push({ test, next, other }) - 1;
  }

  /** Adds the instructions of a pattern that continues at `next`, and returns the first one. */
  private add(pattern: Pattern, next: number): number {
    if (++this.size > agreedLimits.jsonRegexSizeMax) throw tooLong();
    if (pattern.is === 'class') return this.instruction(pattern, next);
    if (pattern.is === 'boundary') return this.instruction(pattern.boundary, next);
    if (pattern.is !== 'repeat') {
      const { patterns } = pattern;
      if (pattern.is === 'sequence') {
        return patterns.reduceRight((after, part) => this.add(part, after), next);
      }
      const firsts = patterns.map((part) => this.add(part, next));
      return firsts.reduce((one, other) => this.instruction(null, one, other));
    }
    const { least, most } = pattern;
    let first = next;
    if (most === Number.POSITIVE_INFINITY) {
      first = this.instruction(null, next);
      this.program[first]!.next = this.add(pattern.pattern, first);
    } else {
      for (let nth = least; nth < most; nth++) {
        first = this.instruction(null, this.add(pattern.pattern, first), next);
      }
    }
    for (let nth = 0; nth < least; nth++) first = this.add(pattern.pattern, first);
    return first;
  }

  test(string: Uint8Array, work: Work): boolean {
    const { program, reached } = this;
    let [waiting, following]: [number[], number[]] = [[], []];
    for (let [at, before] = [0, NONE]; ; at += pointBytes(before)) {
      const point = at < string.length ? pointAt(string, at) : NONE;
      const round = ++this.round;
      let checks = 0;
      for (let next: number | undefined = this.first; next !== undefined; next = waiting.pop()) {
        if (next === MATCH) return true;
        if (reached[next] === round) continue;
        reached[next] = round;
        const { test, next: after, other } = program[next]!;
        checks++;
        if (test === null) waiting.push(after, other);
        else if (typeof test === 'string') {
          if (isAt(test, before, point)) waiting.push(after);
        } else if (point !== NONE) {
          checks += test.ranges.length >>> 3;
          if (accepts(test, point)) following.push(after);
        }
      }
      work.add(checks / CHECKS_PER_STEP);
      if (point === NONE) return false;
      [waiting, following] = [following, waiting];
      before = point;
    }
  }
}

function tooLong(): Refusal {
  const partsMax = agreedLimits.jsonRegexSizeMax;
  return new LimitRefusal(
    `ERR a regular expression has at most ${partsMax} parts, with its repetitions`,
  );
}
