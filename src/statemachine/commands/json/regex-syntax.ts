/**
 * Parses the regular expressions in path filters, which use Rust's syntax. Character classes and
 * case rules are hard-coded, because Unicode tables differ between Node.js versions.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { pointAt, pointBytes } from './utf8.js';
import { Refusal } from './work.js';

/** Pairs of the first and the last code point of a range. */
export type Ranges = readonly number[];

export interface CharacterClass {
  readonly is: 'class';
  readonly ranges: Ranges;
  readonly isNegated: boolean;
  readonly ignoresCase: boolean;
}

export type Boundary = 'start' | 'end' | 'line start' | 'line end' | 'word' | 'no word';

export type Pattern =
  | CharacterClass
  | { readonly is: 'boundary'; readonly boundary: Boundary }
  | { readonly is: 'sequence' | 'choice'; readonly patterns: readonly Pattern[] }
  | {
      readonly is: 'repeat';
      readonly pattern: Pattern;
      readonly least: number;
      readonly most: number;
    };

const POINT_MAX = 0x10ffff;
const rangesOf = (pairs: string): Ranges => [...pairs].map((each) => each.codePointAt(0)!);

/** The word characters. Beyond ASCII, these are the blocks of letters, syllables and ideographs. */
export const wordRanges = rangesOf(
  '09AZ__az\xaa\xaa\xb5\xb5\xba\xba\xc0\xd6\xd8\xf6\xf8\u1fff\u3040\ud7a3',
);
const escapedClasses: Readonly<Record<string, Ranges>> = {
  d: rangesOf('09'),
  s: rangesOf('\t\r  \x85\x85\xa0\xa0\u2000\u200a\u2028\u2029\u202f\u202f\u3000\u3000'),
  w: wordRanges,
};
const namedClasses = new Map(
  Object.entries({
    alnum: '09AZaz',
    alpha: 'AZaz',
    ascii: '\0\x7f',
    blank: '\t\t  ',
    digit: '09',
    cntrl: '\0\x1f\x7f\x7f',
    graph: '!~',
    lower: 'az',
    print: ' ~',
    punct: '!/:@[`{~',
    space: '\t\r  ',
    upper: 'AZ',
    word: '09AZ__az',
    xdigit: '09AFaf',
  }),
);
const escapedPoints: Readonly<Record<string, number>> = { a: 7, f: 12, t: 9, n: 10, r: 13, v: 11 };
const escapedBoundaries: Readonly<Record<string, Boundary>> = {
  A: 'start',
  z: 'end',
  b: 'word',
  B: 'no word',
};
const hexPatterns: Readonly<Record<string, RegExp>> = {
  x: /\{[\da-f]{1,8}\}|[\da-f]{2}/iy,
  u: /\{[\da-f]{1,8}\}|[\da-f]{4}/iy,
  U: /\{[\da-f]{1,8}\}|[\da-f]{8}/iy,
};

function complementOf(ranges: Ranges): Ranges {
  return [0, ...ranges.map((point, nth) => (nth % 2 === 0 ? point - 1 : point + 1)), POINT_MAX];
}

class WrongSyntax extends Error {}

const unsupported = (what: string) =>
  new Refusal(`ERR regular expressions with ${what} are not supported`);

/** Returns null if the syntax is wrong. @throws Refusal if it is not supported. */
export function parseRegex(source: Uint8Array): Pattern | null {
  let text = '';
  for (let at = 0; at < source.length; at += pointBytes(pointAt(source, at))) {
    text += String.fromCodePoint(pointAt(source, at));
  }
  try {
    return new RegexParser(text).whole();
  } catch (error) {
    if (error instanceof WrongSyntax) return null;
    throw error;
  }
}

class RegexParser {
  private at = 0;
  private depth = 0;
  private flags = '';

  constructor(private readonly text: string) {}

  whole(): Pattern {
    const pattern = this.choice();
    if (this.at < this.text.length) throw new WrongSyntax();
    return pattern;
  }

  private takes(token: string): boolean {
    if (!this.text.startsWith(token, this.at)) return false;
    this.at += token.length;
    return true;
  }

  private match(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.at;
    const found = pattern.exec(this.text);
    this.at += found?.[0].length ?? 0;
    return found;
  }

  private character(): string {
    const point = this.text.codePointAt(this.at);
    if (point === undefined) throw new WrongSyntax();
    this.at += point > 0xffff ? 2 : 1;
    return String.fromCodePoint(point);
  }

  private deeper(): void {
    if (++this.depth <= agreedLimits.jsonFilterDepthMax) return;
    throw unsupported(`more than ${agreedLimits.jsonFilterDepthMax} levels`);
  }

  private choice(): Pattern {
    const patterns = [this.sequence()];
    while (this.takes('|')) patterns.push(this.sequence());
    return { is: 'choice', patterns };
  }

  private sequence(): Pattern {
    const patterns: Pattern[] = [];
    while (this.at < this.text.length && !'|)'.includes(this.text[this.at]!)) {
      const flags = this.match(/\(\?([a-zA-Z-]+)\)/y);
      if (flags === null) patterns.push(this.repeated(this.atom()));
      else this.setFlags(flags[1]!);
    }
    return { is: 'sequence', patterns };
  }

  private setFlags(letters: string): void {
    const [, on, off = ''] = /^([imsxuUR]*)(?:-([imsxuUR]+))?$/.exec(letters) ?? [];
    if (on === undefined) throw new WrongSyntax();
    if (/[xR]/.test(on)) throw unsupported('the flags x and R');
    const isSet = (flag: string) => (this.flags + on).includes(flag) && !off.includes(flag);
    this.flags = [...'ims'].filter(isSet).join('');
  }

  private repeated(atom: Pattern): Pattern {
    const { depth } = this;
    for (let pattern = atom; ; this.deeper()) {
      // Whether a repetition is lazy does not change whether there is a match.
      const found = this.match(/(?:([*+?])|\{ *(\d+) *(?:(,) *(?:(\d+) *)?)?\})\??/y);
      if (found === null) {
        this.depth = depth;
        return pattern;
      }
      const [, sign, first, comma, last] = found;
      const least = sign === undefined ? Number(first) : Number(sign === '+');
      const isOpen = sign === undefined ? comma !== undefined && last === undefined : sign !== '?';
      const most = isOpen ? Number.POSITIVE_INFINITY : Number(last ?? first ?? 1);
      if (least > most) throw new WrongSyntax();
      pattern = { is: 'repeat', pattern, least, most };
    }
  }

  private classOf(ranges: Ranges, isNegated = false): CharacterClass {
    return { is: 'class', ranges, isNegated, ignoresCase: this.flags.includes('i') };
  }

  private atom(): Pattern {
    const first = this.character();
    const hasLines = this.flags.includes('m');
    if ('*+?{'.includes(first)) throw new WrongSyntax();
    if (first === '(') return this.group();
    if (first === '[') return this.bracket();
    if (first === '.') return this.classOf(this.flags.includes('s') ? [] : rangesOf('\n\n'), true);
    if (first === '^') return { is: 'boundary', boundary: hasLines ? 'line start' : 'start' };
    if (first === '$') return { is: 'boundary', boundary: hasLines ? 'line end' : 'end' };
    if (first !== '\\') return this.classOf(rangesOf(first + first));
    const boundary = escapedBoundaries[this.text.charAt(this.at)];
    if (boundary === undefined) return this.classOf(this.escape());
    this.at++;
    return { is: 'boundary', boundary };
  }

  private group(): Pattern {
    const { flags } = this;
    this.deeper();
    const groupFlags = this.match(/\?(?:([a-zA-Z-]*):|P?<[a-zA-Z_][\w.[\]]*>)/y)?.[1];
    if (groupFlags !== undefined) this.setFlags(groupFlags);
    const pattern = this.choice();
    if (!this.takes(')')) throw new WrongSyntax();
    this.flags = flags;
    this.depth--;
    return pattern;
  }

  private escape(): Ranges {
    const letter = this.character();
    if ('pP<>'.includes(letter)) throw unsupported(`\\${letter}`);
    const ranges = /[dsw]/i.test(letter) ? escapedClasses[letter.toLowerCase()] : undefined;
    if (ranges !== undefined) return letter >= 'a' ? ranges : complementOf(ranges);
    const hex = hexPatterns[letter];
    let point = /[ -/:-@[-`{-~]/.test(letter) ? letter.charCodeAt(0) : escapedPoints[letter];
    if (hex !== undefined) point = Number.parseInt(this.match(hex)?.[0].replace('{', '') ?? '', 16);
    if (point === undefined || !(point <= POINT_MAX)) throw new WrongSyntax();
    return [point, point];
  }

  private bracket(): Pattern {
    const isNegated = this.takes('^');
    const ranges: number[] = [];
    do {
      if (this.match(/&&|~~|--/y) !== null) throw unsupported('operations on classes');
      const first = this.bracketPart();
      if (this.match(/-(?![-\]])/y) === null) ranges.push(...first);
      else {
        const last = this.bracketPart();
        const arePoints = [first, last].every((part) => part.length === 2 && part[0] === part[1]);
        if (!arePoints || first[0]! > last[0]!) throw new WrongSyntax();
        ranges.push(first[0]!, last[0]!);
      }
    } while (!this.takes(']'));
    return this.classOf(ranges, isNegated);
  }

  private bracketPart(): Ranges {
    const named = this.match(/\[:(\^?)([a-z]+):\]/y);
    const pairs = namedClasses.get(named?.[2] ?? '');
    if (pairs !== undefined) return named![1] ? complementOf(rangesOf(pairs)) : rangesOf(pairs);
    const first = named === null ? this.character() : '[';
    if (first === '[' && this.text.includes(']', this.at)) throw unsupported('classes in classes');
    return first === '\\' ? this.escape() : rangesOf(first + first);
  }
}
