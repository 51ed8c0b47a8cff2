/** The library `struct`, which encodes values as the bytes of a C structure. */

import { Level } from '../../../levels.js';
import { sizes as luaSizes, sizeOfString } from '../sizes.js';
import type { Results, Value } from '../value.js';
import type { Arguments } from './arguments.js';
import { floatAt, floatBytes, integerAt, integerBytes } from './binary.js';
import type { Functions } from './library.js';

/** The largest size in bytes that the formats `i` and `I` accept. */
const integerMax = 32;
const sizes: Readonly<Record<string, number>> = { b: 1, h: 2, l: 8, t: 8, f: 4, d: 8, x: 1 };

interface Item {
  readonly kind: string;
  readonly size: number;
  /** Number of zero bytes before the item. */
  readonly padding: number;
  readonly littleEndian: boolean;
}

/** Parses a format string into items, one per call of next(). */
class Format {
  private at = 0;
  private littleEndian = true;
  private alignment = 1;

  constructor(
    private readonly given: Arguments,
    private readonly text: string,
  ) {
    given.machine.budget.work(text.length);
    given.machine.budget.need(text.length * luaSizes.filledSlot);
  }

  private number(otherwise: number): number {
    const digits = /^\d*/.exec(this.text.slice(this.at))![0];
    this.at += digits.length;
    if (digits.length > 9) throw this.given.machine.fault('integral size overflow');
    return digits === '' ? otherwise : Number(digits);
  }

  /** Returns the next item, or null at the end. `total` is the number of bytes before it. */
  next(total: number): Item | null {
    const { given } = this;
    for (;;) {
      const kind = this.text[this.at++];
      if (kind === undefined) return null;
      if (kind === ' ') continue;
      if (kind === '<') this.littleEndian = true;
      else if (kind === '>') this.littleEndian = false;
      else if (kind === '!') {
        const wanted = this.number(8);
        if (wanted === 0 || (wanted & (wanted - 1)) !== 0) {
          throw given.machine.fault('alignment is not a power of 2');
        }
        this.alignment = wanted;
      } else return this.item(kind, total);
    }
  }

  private item(kind: string, total: number): Item {
    const { given, littleEndian } = this;
    let size = sizes[kind.toLowerCase()] ?? 0;
    if (kind === 'i' || kind === 'I') {
      size = this.number(4);
      if (size > integerMax) {
        throw given.machine.fault(`integral size ${size} is larger than limit of ${integerMax}`);
      }
    } else if (kind === 'c') size = this.number(1);
    else if (kind === 's') size = 0;
    else if (size === 0 || 'FDX'.includes(kind)) {
      throw given.fault(1, `invalid format option '${kind}'`);
    }
    const isAligned = !'csxb'.includes(kind.toLowerCase()) && size > 1 && this.alignment > 1;
    const step = Math.min(size, this.alignment);
    const padding = isAligned ? (step - (total & (step - 1))) & (step - 1) : 0;
    return { kind, size, padding, littleEndian };
  }
}

function pack(given: Arguments): Results {
  const format = new Format(given, given.string(1));
  let text = '';
  let at = 1;
  for (let item = format.next(0); item !== null; item = format.next(text.length)) {
    const { kind, size, littleEndian, padding } = item;
    text += '\0'.repeat(padding);
    if (kind === 'x') {
      text += '\0';
      continue;
    }
    at++;
    if (kind === 'c' || kind === 's') {
      const value = given.string(at);
      const length = size === 0 ? value.length : size;
      if (value.length < length) throw given.fault(at, 'string too short');
      given.machine.checkLength(text.length + length);
      text += value.slice(0, length) + (kind === 's' ? '\0' : '');
    } else if (kind === 'f' || kind === 'd') {
      text += floatBytes(given.number(at), size as 4 | 8, littleEndian);
    } else text += integerBytes(given.number(at), size, littleEndian);
    given.machine.makingPart(text.length);
  }
  given.machine.budget.allocate(
    sizeOfString(text.length) + given.string(1).length * luaSizes.string,
  );
  return text;
}

function unpack(given: Arguments): Results {
  const text = given.string(2);
  const format = new Format(given, given.string(1));
  let at = given.integer(3, 1) - 1;
  if (at < 0) throw given.fault(3, 'offset must be 1 or greater');
  const values: Value[] = [];
  const need = (bytes: number) => {
    if (at + bytes > text.length) throw given.fault(2, 'data string too short');
    return at;
  };
  for (let item = format.next(at); item !== null; item = format.next(at)) {
    const { kind, littleEndian, padding } = item;
    let { size } = item;
    at += padding;
    if (kind === 's') {
      const end = text.indexOf('\0', need(0));
      if (end < 0) throw given.machine.fault('unfinished string in data');
      values.push(text.slice(at, end));
      at = end + 1;
      continue;
    }
    if (kind === 'c' && size === 0) {
      // The previous number is the length of this string.
      const length = values.pop();
      if (typeof length !== 'number')
        throw given.machine.fault("format 'c0' needs a previous size");
      size = length;
      if (given.machine.level >= Level.checkedStructLengths) {
        size = Math.trunc(length);
        // C reads a negative length as a huge one. This also refuses NaN.
        if (!(size >= 0)) throw given.fault(2, 'data string too short');
      }
    }
    const from = need(size);
    if (kind === 'c') values.push(text.slice(from, from + size));
    else if (kind === 'f' || kind === 'd') {
      values.push(floatAt(text, from, size as 4 | 8, littleEndian));
    } else if (kind !== 'x') {
      const isSigned = kind === kind.toLowerCase();
      values.push(integerAt(text, from, size, isSigned, littleEndian));
    }
    at += size;
  }
  return [...values, at + 1];
}

function sizeOf(given: Arguments): Results {
  const format = new Format(given, given.string(1));
  let total = 0;
  for (let item = format.next(0); item !== null; item = format.next(total)) {
    if (item.kind === 's') throw given.fault(1, "variable-size format in 'size'");
    if (item.kind === 'c' && item.size === 0) {
      throw given.fault(1, "variable-length format in 'size'");
    }
    total += item.padding + item.size;
  }
  return total;
}

export const structFunctions: Functions = { pack, unpack, size: sizeOf };
