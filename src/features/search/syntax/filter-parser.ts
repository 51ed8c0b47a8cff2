/** Parses FILTER of FT.AGGREGATE: comparisons that are joined by `&&`, `||` and `!`. */
import { unsupported } from '../search-error.js';
import { parseNumber } from './arguments.js';
import { Scanner } from './scanner.js';
import { literalOf } from './words.js';

/** Null stands for a field that the key does not have. */
export type Value = string | number | null;
export type Row = readonly Value[];
type Test = (row: Row) => boolean;

export function numberOf(value: Value): number {
  return typeof value === 'number' ? value : parseNumber(value ?? '');
}

const comparisons: Record<string, <Same extends string | number>(a: Same, b: Same) => boolean> = {
  '==': (a, b) => a === b,
  '!=': (a, b) => a !== b,
  '<': (a, b) => a < b,
  '<=': (a, b) => a <= b,
  '>': (a, b) => a > b,
  '>=': (a, b) => a >= b,
};

/** `columnOf` returns the position of a property in the rows. */
export function parseFilter(text: string, columnOf: (name: string) => number): Test {
  const scanner = new Scanner(text);
  const expect = (pattern: RegExp) => {
    const found = scanner.take(pattern);
    if (found !== null) return found;
    throw unsupported(`this FILTER, but only comparisons: see \`${text.slice(scanner.at)}\``);
  };

  function either(): Test {
    const tests = [both()];
    while (scanner.take(/\|\|/y)) tests.push(both());
    return (row) => tests.some((test) => test(row));
  }

  function both(): Test {
    const tests = [unit()];
    while (scanner.take(/&&/y)) tests.push(unit());
    return (row) => tests.every((test) => test(row));
  }

  function unit(): Test {
    const opening = scanner.take(/(!?) *\(/y);
    if (opening !== null) {
      const inner = scanner.nested(either);
      expect(/\)/y);
      return opening[1] === '' ? inner : (row) => !inner(row);
    }
    scanner.countTerms(1);
    const [left, holds, right] = [operand(), comparisons[expect(/[=!]=|[<>]=?/y)[0]]!, operand()];
    return (row) => {
      const [a, b] = [left(row), right(row)];
      if (a === null || b === null) return false;
      return typeof a === typeof b ? holds(a, b) : holds(numberOf(a), numberOf(b));
    };
  }

  function operand(): (row: Row) => Value {
    const property = scanner.take(/@([\w\x80-\xff]+)/y);
    if (property !== null) {
      const column = columnOf(property[1]!);
      return (row) => row[column] ?? null;
    }
    const quoted = scanner.take(/"((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'/sy);
    const value = quoted
      ? literalOf(quoted[1] ?? quoted[2]!)
      : parseNumber(expect(/[+-]?(\d+(\.\d*)?(e[+-]?\d+)?|inf)/iy)[0]);
    return () => value;
  }

  const test = either();
  expect(/$/y);
  return test;
}
