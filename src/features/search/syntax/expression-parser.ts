/**
 * A recursive descent parser for FT.AGGREGATE's FILTER and APPLY expressions. It compiles
 * arithmetic, comparisons, `&&`, `||` and `!` into a function of a row.
 */
import { SearchError, unsupported } from '../search-error.js';
import { parseNumber } from './arguments.js';
import { quotation, Scanner } from './scanner.js';
import { literalOf } from './words.js';

/** Null stands for a field that the key does not have. */
export type Value = string | number | null;
/** One result in FT.AGGREGATE's pipeline, with a value per property. It isn't an index's row. */
export type Row = Value[];
/** As in Redis, the result of a comparison is 1 or 0. */
export type Expression = (row: Row) => Value;
type Operator = (left: Value, right: Expression, row: Row) => Value;

export function numberOf(value: Value): number {
  return typeof value === 'number' ? value : parseNumber(value ?? '');
}

function operandOf(value: string | number): number {
  const number = numberOf(value);
  if (typeof value === 'number' || !Number.isNaN(number)) return number;
  throw new SearchError('Could not convert value to a number');
}

function arithmetic(compute: (a: number, b: number) => number): Operator {
  return (a, right, row) => {
    const b = right(row);
    return a === null || b === null ? null : compute(operandOf(a), operandOf(b));
  };
}

function comparison(holds: <Same extends string | number>(a: Same, b: Same) => boolean): Operator {
  return (a, right, row) => {
    const b = right(row);
    if (a === null || b === null) return 0;
    return Number(typeof a === typeof b ? holds(a, b) : holds(numberOf(a), numberOf(b)));
  };
}

const operators: Record<string, Operator> = {
  '||': (a, right, row) => (a || right(row) ? 1 : 0),
  '&&': (a, right, row) => (a && right(row) ? 1 : 0),
  '==': comparison((a, b) => a === b),
  '!=': comparison((a, b) => a !== b),
  '<': comparison((a, b) => a < b),
  '<=': comparison((a, b) => a <= b),
  '>': comparison((a, b) => a > b),
  '>=': comparison((a, b) => a >= b),
  '+': arithmetic((a, b) => a + b),
  '-': arithmetic((a, b) => a - b),
  '*': arithmetic((a, b) => a * b),
  '/': arithmetic((a, b) => a / b),
};
/** Later operators bind more tightly. */
const precedence = [/\|\|/y, /&&/y, /[=!]=|[<>]=?/y, /[+-]/y, /[*/]/y];

/** `columnOf` returns the position of a property in the rows. */
export function parseExpression(text: string, columnOf: (name: string) => number): Expression {
  const scanner = new Scanner(text);
  const expect = (pattern: RegExp) => {
    const found = scanner.take(pattern);
    if (found !== null) return found;
    const rest = text.slice(scanner.at);
    throw unsupported(`this expression, but only comparisons and + - * /: see \`${rest}\``);
  };

  function chain(level = 0): Expression {
    const pattern = precedence[level];
    if (pattern === undefined) return operand();
    const first = chain(level + 1);
    const rest: (readonly [Operator, Expression])[] = [];
    for (let sign = scanner.take(pattern); sign !== null; sign = scanner.take(pattern)) {
      // Don't count `&&` and `||` as terms, because the comparisons that they join already count.
      if (level > 1) scanner.countTerms(1);
      rest.push([operators[sign[0]]!, chain(level + 1)]);
    }
    if (rest.length === 0) return first;
    return (row) => rest.reduce((left, [apply, right]) => apply(left, right, row), first(row));
  }

  function operand(): Expression {
    const opening = scanner.take(/(!?) *\(/y);
    if (opening !== null) {
      const inner = scanner.nested(chain);
      expect(/\)/y);
      return opening[1] === '' ? inner : (row) => Number(!inner(row));
    }
    if (scanner.take(/-(?= *[@(])/y)) {
      const inner = scanner.nested(operand);
      return (row) => operators['-']!(0, inner, row);
    }
    const property = scanner.take(/@([\w\x80-\xff]+)/y);
    if (property !== null) {
      const column = columnOf(property[1]!);
      return (row) => row[column] ?? null;
    }
    const quoted = scanner.take(quotation);
    const value = quoted
      ? literalOf(quoted[1] ?? quoted[2]!)
      : parseNumber(expect(/[+-]?((\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?|inf)/iy)[0]);
    return () => value;
  }

  const expression = chain();
  expect(/$/y);
  return expression;
}
