/** Defines the specs of the JSON writes, which json-sets.ts and json-edits.ts implement. */
import type { Args } from '../../../resp/args.js';
import type { KeyspaceSpec } from '../../specs/command-spec.js';
import { noCheck, writeSpec } from '../../specs/spec-helpers.js';
import type { WriteCall } from './change.js';
import { type Answer, answering, described } from './json-call.js';
import {
  append,
  appendToString,
  calculating,
  clear,
  insert,
  operations,
  pop,
  toggle,
  trim,
} from './json-edits.js';
import { merge, multipleSet, remove, set } from './json-sets.js';

const QUICK_BYTES_MAX = 16 * 1024;

/** Returns true if the arguments are short, and the path selects at most one value. */
function isQuick(args: Args): boolean {
  if (args.byteLength > QUICK_BYTES_MAX) return false;
  return args.count < 3 || !/[*?:,]|\.\./.test(args.text(2));
}

type Described = Parameters<typeof writeSpec>[3];

/** The arguments are checked when the command is applied, so that JSON is parsed only once. */
function spec(
  [opcode, name, arity, syntax]: readonly [number, string, number, string],
  more: Described,
  write: (call: WriteCall) => Answer,
): KeyspaceSpec {
  const complexity = 'O(N) for the values that the path visits, and those that are written';
  const all = { ...described, complexity, syntax, ...more };
  return writeSpec(
    opcode,
    `json.${name}`,
    arity,
    all,
    noCheck,
    answering('jsonWriteStepsMax', write),
  );
}

const grows = { flags: ['denyoom'], isQuick } as const;
const deletes = { isQuick, summary: 'Deletes a document, or the values at a path.' };

export const jsonWrites: readonly KeyspaceSpec[] = [
  spec(
    [410, 'set', -4, 'key path value [NX | XX] [FPHA <BF16 | FP16 | FP32 | FP64>]'],
    { ...grows, summary: 'Sets a document, or values in it.' },
    set,
  ),
  spec(
    [411, 'mset', -4, 'key path value [key path value ...]'],
    {
      flags: ['denyoom'],
      keys: { first: 1, last: -1, step: 3 },
      since: '2.6.0',
      summary: 'Sets values in several documents atomically.',
    },
    multipleSet,
  ),
  spec(
    [412, 'merge', -4, 'key path value'],
    { ...grows, since: '2.6.0', summary: 'Applies a merge patch to values of a document.' },
    merge,
  ),
  spec([413, 'del', -2, 'key [path]'], deletes, remove),
  spec([414, 'forget', -2, 'key [path]'], deletes, remove),
  spec(
    [415, 'clear', -2, 'key [path]'],
    { isQuick, since: '2.0.0', summary: 'Empties arrays and objects, and sets numbers to 0.' },
    clear,
  ),
  spec(
    [416, 'numincrby', 4, 'key path number'],
    { isQuick, summary: 'Adds to numbers in a document.' },
    calculating(operations.add),
  ),
  spec(
    [417, 'nummultby', 4, 'key path number'],
    { isQuick, summary: 'Multiplies numbers in a document.' },
    calculating(operations.multiply),
  ),
  spec(
    [418, 'numpowby', 4, 'key path number'],
    { isQuick, summary: 'Raises numbers in a document to a power.' },
    calculating(operations.raise),
  ),
  spec(
    [419, 'toggle', 3, 'key path'],
    { isQuick, since: '2.0.0', summary: 'Inverts booleans in a document.' },
    toggle,
  ),
  spec(
    [420, 'strappend', -3, 'key [path] value'],
    { ...grows, summary: 'Appends to strings in a document.' },
    appendToString,
  ),
  spec(
    [421, 'arrappend', -3, 'key path value [value ...]'],
    { ...grows, summary: 'Appends values to arrays in a document.' },
    append,
  ),
  spec(
    [422, 'arrinsert', -5, 'key path index value [value ...]'],
    { ...grows, summary: 'Inserts values into arrays in a document.' },
    insert,
  ),
  spec(
    [423, 'arrpop', -2, 'key [path [index]]'],
    { summary: 'Removes and returns one element of each selected array.' },
    pop,
  ),
  spec(
    [424, 'arrtrim', 5, 'key path start stop'],
    { summary: 'Keeps only a range of the elements of arrays in a document.' },
    trim,
  ),
];
