/** Parses and validates database numbers in command arguments. */
import type { Args } from '../../resp/args.js';
import { parseInt64 } from '../bytes/numbers.js';
import { DATABASES_MAX } from '../keyspace/records/databases.js';
import type { ApplyContext } from '../specs/command-spec.js';
import { notAnInteger } from '../specs/spec-helpers.js';

const beyondInt32 = 'ERR value is out of range, value must between -2147483648 and 2147483647';
export const outOfRange = 'ERR DB index is out of range';
export const sameObject = 'ERR source and destination objects are the same';

/** Returns an error text if argument `index` is not a 32-bit integer. */
export function checkDatabase(args: Args, index: number): string | null {
  const database = parseInt64(args.bytes, args.start(index), args.end(index));
  if (database === null) return notAnInteger;
  return database < -(2 ** 31) || database >= 2 ** 31 ? beyondInt32 : null;
}

/** Returns an error text if argument `index`, a number, is outside of all possible databases. */
export function checkRange(args: Args, index: number): string | null {
  const database = Number(parseInt64(args.bytes, args.start(index), args.end(index)));
  return database < 0 || database >= DATABASES_MAX ? outOfRange : null;
}

/** Returns the database in argument `index`, which is a number, or -1 if it does not exist. */
export function databaseAt(context: ApplyContext, args: Args, index: number): number {
  const database = Number(parseInt64(args.bytes, args.start(index), args.end(index)));
  return database >= 0 && database < context.databaseCount ? database : -1;
}
