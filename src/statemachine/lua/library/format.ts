/** The function string.format, with the output of printf in C. */
import { fixed, general, scientific } from '../numbers.js';
import { sizes } from '../sizes.js';
import type { Results } from '../value.js';
import type { Arguments } from './arguments.js';
import { wholeOf, wholeUnsignedOf } from './binary.js';
import { GrowingText } from './growing-text.js';

const item = /%([-+ #0]*)(\d*)(?:\.(\d*))?([\s\S])?/g;
/**
 * The flag characters. As in Lua, a conversion may have at most as many flags as there are here.
 */
const repeatable = '-+ #0';
/** Without a precision, Lua inserts strings of at least this length unchanged. */
const wholeTextMin = 100;

/** The flags, width and precision of one conversion, such as `%-8.3f`. */
interface Shape {
  readonly flags: string;
  readonly width: number;
  /** Null if it was not given. */
  readonly precision: number | null;
}

function padded(text: string, sign: string, { flags, width }: Shape, zeros: boolean): string {
  const whole = sign + text;
  if (whole.length >= width) return whole;
  if (flags.includes('-')) return whole.padEnd(width);
  if (zeros && flags.includes('0')) return sign + text.padStart(width - sign.length, '0');
  return whole.padStart(width);
}

function signOf(isNegative: boolean, flags: string): string {
  if (isNegative) return '-';
  if (flags.includes('+')) return '+';
  return flags.includes(' ') ? ' ' : '';
}

/** The range of a 64-bit word, which is added to print a negative number as unsigned. */
const words = 2n ** 64n;
/** Returns the byte for %c. A number that doesn't fit in a C int counts as 0. */
function charCode(value: number): number {
  return value === (value | 0) ? value & 255 : 0;
}

function integer(value: bigint, shape: Shape): string {
  const digits = (value < 0n ? -value : value).toString();
  const text = shape.precision === 0 && value === 0n ? '' : digits;
  const sign = signOf(value < 0n, shape.flags);
  return padded(text.padStart(shape.precision ?? 0, '0'), sign, shape, shape.precision === null);
}

function unsigned(value: bigint, kind: string, shape: Shape): string {
  const positive = value < 0n ? value + words : value;
  const base = kind === 'o' ? 8 : kind === 'u' ? 10 : 16;
  let text = shape.precision === 0 && positive === 0n ? '' : positive.toString(base);
  text = text.padStart(shape.precision ?? 0, '0');
  const marks = shape.flags.includes('#') && positive !== 0n;
  if (marks && kind === 'o' && text[0] !== '0') text = `0${text}`;
  const sign = marks && base === 16 ? '0x' : '';
  const made = padded(text, sign, shape, shape.precision === null);
  return kind === 'X' ? made.toUpperCase() : made;
}

function real(value: number, kind: string, shape: Shape): string {
  const isNegative = value < 0 || Object.is(value, -0);
  const size = Math.abs(value);
  const sign = signOf(isNegative, shape.flags);
  let made: string;
  if (Number.isFinite(size)) {
    const write = { e: scientific, f: fixed, g: general }[kind.toLowerCase() as 'e' | 'f' | 'g'];
    const text = write(size, shape.precision ?? 6, shape.flags.includes('#'));
    made = padded(text, sign, shape, true);
  } else if (Number.isNaN(value)) made = padded('nan', '-', shape, false);
  else made = padded('inf', sign, shape, false);
  return kind === kind.toUpperCase() ? made.toUpperCase() : made;
}

const quotes: Readonly<Record<string, string>> = {
  '"': '\\"',
  '\\': '\\\\',
  '\n': '\\\n',
  '\r': '\\r',
  '\0': '\\000',
};

function escaped(text: string): string {
  return text.replace(/["\\\n\r\0]/g, (char) => quotes[char]!);
}

export function format(given: Arguments): Results {
  const { machine } = given;
  let at = 1;
  const growing = new GrowingText(machine);
  machine.budget.need(given.string(1).length * sizes.filledSlot);
  const made = given.string(1).replace(item, (...found: readonly (string | undefined)[]) => {
    const [all = '', flags = '', width = '', precision, kind] = found;
    if (all === '%%') return '%';
    const isLong = width.length > 2 || (precision ?? '').length > 2;
    if (flags.length >= repeatable.length + 1) {
      throw machine.fault('invalid format (repeated flags)');
    }
    if (isLong) throw machine.fault('invalid format (width or precision too long)');
    at++;
    const shape = {
      flags,
      width: Number(width),
      precision: precision === undefined ? null : Number(precision),
    };
    switch (kind) {
      case 'c':
        return padded(String.fromCharCode(charCode(given.integer(at))), '', shape, false).split(
          '\0',
          1,
        )[0]!;
      case 'd':
      case 'i':
        return integer(wholeOf(given.number(at)), shape);
      case 'o':
      case 'u':
      case 'x':
      case 'X':
        return unsigned(wholeUnsignedOf(given.number(at)), kind, shape);
      case 'e':
      case 'E':
      case 'f':
      case 'g':
      case 'G':
        return real(given.number(at), kind, shape);
      case 'q':
        return `"${growing.addChanged(given.string(at), escaped)}"`;
      case 's': {
        const text = given.string(at);
        if (shape.precision === null && text.length >= wholeTextMin) return growing.add(text);
        // As in C, the text ends at a zero byte.
        const shown = text.split('\0', 1)[0]!;
        return padded(shown.slice(0, shape.precision ?? shown.length), '', shape, false);
      }
      default:
        throw machine.fault(`invalid option '%${kind ?? ''}' to 'format'`);
    }
  });
  machine.making(made.length);
  return made;
}
