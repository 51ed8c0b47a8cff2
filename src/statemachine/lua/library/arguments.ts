/** Reads a library function's arguments, with the same checks and error messages as Lua. */
import { type Machine, textOf } from '../machine.js';
import { Table } from '../table.js';
import { type LuaError, type LuaFunction, typeName, type Value } from '../value.js';

const int64Max = 2 ** 63;

export class Arguments {
  constructor(
    readonly machine: Machine,
    readonly values: readonly Value[],
  ) {}

  get count(): number {
    return this.values.length;
  }

  /** `at` counts from 1, as in error texts. */
  fault(at: number, what: string): LuaError {
    const { machine } = this;
    const { name, isMethod } = machine.calledAs;
    // In a method call the first argument is not written in the parentheses.
    const written = isMethod ? at - 1 : at;
    if (written === 0) return machine.fault(`calling '${name}' on bad self (${what})`);
    return machine.fault(`bad argument #${written} to '${name}' (${what})`);
  }

  private wrong(at: number, wanted: string): LuaError {
    const got = at > this.count ? 'no value' : typeName(this.values[at - 1]);
    return this.fault(at, `${wanted} expected, got ${got}`);
  }

  any(at: number): Value {
    if (at > this.count) throw this.fault(at, 'value expected');
    return this.values[at - 1];
  }

  number(at: number, otherwise?: number): number {
    const value = this.values[at - 1];
    if (typeof value === 'number') return value;
    if (value === undefined && otherwise !== undefined) return otherwise;
    const number = this.machine.toNumber(value);
    if (number === null) throw this.wrong(at, 'number');
    return number;
  }

  /** Returns the number without its fraction. */
  integer(at: number, otherwise?: number): number {
    const value = Math.trunc(this.number(at, otherwise));
    return Number.isNaN(value) ? 0 : value;
  }

  /**
   * Converts like a cast to a C int: 64-bit numbers lose their upper bits, larger ones become 0.
   */
  int32(at: number, otherwise?: number): number {
    const value = this.integer(at, otherwise);
    return Math.abs(value) < int64Max ? value | 0 : 0;
  }

  string(at: number, otherwise?: string): string {
    const value = this.values[at - 1];
    if (typeof value === 'string') return value;
    if (value === undefined && otherwise !== undefined) return otherwise;
    const text = textOf(value);
    if (text === null) throw this.wrong(at, 'string');
    return text;
  }

  table(at: number): Table {
    const value = this.values[at - 1];
    if (value instanceof Table) return value;
    throw this.wrong(at, 'table');
  }

  function(at: number): LuaFunction {
    const value = this.values[at - 1];
    if (typeof value === 'function') return value as LuaFunction;
    throw this.wrong(at, 'function');
  }
}
