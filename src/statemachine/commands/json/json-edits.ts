/** The commands that change numbers, booleans, strings and arrays in documents. */

import { agreedLimits } from '../../../agreed-limits.js';
import type { Int64 } from '../../bytes/numbers.js';
import { pow } from '../../lua/elementary.js';
import { ByteBuffer } from './byte-buffer.js';
import { Change, type WriteCall } from './change.js';
import type { Editor } from './editor.js';
import { type Answer, byProtocol, noPath, notOfKind, required, textAnswer } from './json-call.js';
import { checkDepth, openForWrite } from './json-sets.js';
import { compact, textOfDouble } from './json-text.js';
import {
  addDouble,
  addInteger,
  addStringHead,
  contentOf,
  depthOf,
  numberAt,
  Tag,
} from './packed.js';
import { tooLarge } from './packer.js';
import { type JsonLocation, locationOf } from './pages.js';
import type { Path } from './path-syntax.js';
import { isContainer, isNumber } from './selection.js';
import { expanded, type Format, formatNamed, numberAnswer, wrongFormat } from './structures.js';
import { innermostFirst } from './targets.js';
import { textOf } from './text-reply.js';
import { LimitRefusal, Refusal } from './work.js';

const formatNameBytesMax = 8;

interface Edit<Result> {
  readonly event: string;
  readonly path: Path;
  /** Returns whether the command applies to this value, such as an array for JSON.ARRPOP. */
  readonly fits: (location: JsonLocation) => boolean;
  /** This becomes ChangeOptions.addedBytes. */
  readonly addedBytes?: number;
  /** True if the edit shifts array elements, so nested values must be edited first. */
  readonly moves?: boolean;
  /** Runs within Change.forEach(). Returns null if nothing changed. */
  readonly edit: (editor: Editor, location: JsonLocation) => Result | null;
}

interface Edited<Result> {
  /** The result for each selected value, or null where the command doesn't apply. */
  readonly all: (Result | null)[];
  /** The result of the last change, which is the reply for a legacy path. */
  last: Result | null;
  /** True if the command applied to at least one selected value. */
  readonly hasFound: boolean;
}

function editAll<Result>(call: WriteCall, wanted: Edit<Result>): Edited<Result> {
  const { event, path, fits, addedBytes = 0, moves, edit } = wanted;
  const opened = required(openForWrite(call));
  const selected = opened.select(path);
  let positions: number[] = [];
  for (let nth = 0; nth < selected.length; nth++) if (fits(selected[nth]!)) positions.push(nth);
  const locations = positions.map((nth) => selected[nth]!);
  const hasFound = locations.length > 0;
  const edited: Edited<Result> = { all: selected.map(() => null), last: null, hasFound };
  if (!hasFound) return edited;
  const change = new Change(call, opened, { key: 1, addedBytes, isSimple: locations.length === 1 });
  let isChanged = false;
  const editOne = (location: JsonLocation, nth: number) => {
    edited.last = edit(change.editor, location);
    edited.all[positions[nth]!] = edited.last;
    isChanged ||= edited.last !== null;
  };
  change.run(event, () => {
    if (moves && locations.length > 1) {
      const targets = innermostFirst(change.editor, locations, change.level);
      positions = targets.map(({ nth }) => positions[nth]!);
      change.forEachAt(
        targets.map(({ steps }) => steps),
        editOne,
      );
    } else change.forEach(locations, editOne);
    return isChanged;
  });
  return edited;
}

/** `lacking` ends the error text for a legacy path that selects no value of the right kind. */
function answerFor(call: WriteCall, lacking: string, wanted: Edit<Answer>): Answer {
  const { all, last, hasFound } = editAll(call, wanted);
  if (!wanted.path.isLegacy) return all;
  if (!hasFound) throw new Refusal(`${noPath} or ${lacking}`);
  return last;
}

interface Operation {
  readonly event: string;
  readonly ofDoubles: (one: number, other: number) => number;
  /** Returns null if the result is far beyond 64 bits, or isn't an integer. */
  readonly ofIntegers: (one: bigint, other: bigint) => bigint | null;
}

function power(base: bigint, exponent: bigint): bigint | null {
  if (exponent < 0n || exponent >= 2n ** 32n) return null;
  if (exponent <= 64n) return base ** exponent;
  // Only the bases -1, 0 and 1 don't overflow here. For them, only the exponent's parity matters.
  return base * base > 1n ? null : base ** (2n + (exponent % 2n));
}

/** Powers are expensive, because they use our own routine that agrees on all Node.js versions. */
const POWER_STEPS = 2000;

export const operations = {
  add: { event: 'json.numincrby', ofDoubles: (a, b) => a + b, ofIntegers: (a, b) => a + b },
  multiply: { event: 'json.nummultby', ofDoubles: (a, b) => a * b, ofIntegers: (a, b) => a * b },
  raise: { event: 'json.numpowby', ofDoubles: pow, ofIntegers: power },
} as const satisfies Readonly<Record<string, Operation>>;

const isInt64 = ({ tag }: JsonLocation) => tag !== Tag.double && tag !== Tag.uint64;

/** Returns the packed result. It is an integer if both numbers are integers below 2^63. */
function calculate(operation: Operation, one: JsonLocation, other: JsonLocation): Uint8Array {
  const [left, right]: Int64[] = [numberAt(one.bytes, one.at), numberAt(other.bytes, other.at)];
  const out = new ByteBuffer();
  if (isInt64(one) && isInt64(other)) {
    const integer = operation.ofIntegers(BigInt(left!), BigInt(right!));
    if (integer === null || integer !== BigInt.asIntN(64, integer)) {
      throw new Refusal('ERR numeric overflow');
    }
    addInteger(out, integer);
  } else {
    const double = operation.ofDoubles(Number(left), Number(right));
    if (!Number.isFinite(double)) throw new Refusal('ERR result is not a number');
    addDouble(out, double);
  }
  return out.take();
}

function textOfNumber(number: JsonLocation | null): string {
  if (number === null) return 'null';
  const value = numberAt(number.bytes, number.at);
  return number.tag === Tag.double ? textOfDouble(Number(value)) : String(value);
}

export function calculating(operation: Operation) {
  return (call: WriteCall): Answer => {
    const path = call.path(2);
    let operand: JsonLocation | undefined;
    const { all, last } = editAll(call, {
      event: operation.event,
      path,
      fits: isNumber,
      addedBytes: 8,
      edit: (editor, location) => {
        operand ??= locationOf(call.value(3));
        if (!isNumber(operand)) throw new Refusal('ERR bad input number');
        if (operation === operations.raise) call.work.add(POWER_STEPS);
        const result = calculate(operation, location, operand);
        editor.replace(location, result);
        return locationOf(result);
      },
    });
    const inResp2: Answer = (reply) => {
      if (!path.isLegacy) reply.text(`[${all.map(textOfNumber).join()}]`);
      else if (last !== null) reply.text(textOfNumber(last));
      else reply.error(`${noPath} or does not contains a number`);
    };
    return byProtocol(
      inResp2,
      all.map((number) => number && numberAnswer(number)),
    );
  };
}

export function toggle(call: WriteCall): Answer {
  const path = call.path(2);
  return answerFor(call, 'not a bool', {
    event: 'json.toggle',
    path,
    fits: ({ kind }) => kind === 'boolean',
    edit: (editor, location) => {
      const isTrue = location.tag === Tag.false;
      editor.replace(location, Uint8Array.of(isTrue ? Tag.true : Tag.false));
      return path.isLegacy ? textAnswer(String(isTrue)) : Number(isTrue);
    },
  });
}

export function appendToString(call: WriteCall): Answer {
  const { args } = call;
  const at = args.count > 3 ? 3 : 2;
  let suffix: Uint8Array | undefined;
  return answerFor(call, 'not a string', {
    event: 'json.strappend',
    path: call.path(at === 3 ? 2 : args.count),
    fits: ({ kind }) => kind === 'string',
    addedBytes: args.length(at),
    edit: (editor, location) => {
      suffix ??= call.value(at);
      if (locationOf(suffix).kind !== 'string') throw new Refusal(notOfKind('string'));
      const length = location.count + locationOf(suffix).count;
      const out = new ByteBuffer(length + 8);
      addStringHead(out, length);
      out.add(editor.string(location));
      out.add(suffix, contentOf(suffix, 0));
      editor.replace(location, out.view());
      return length;
    },
  });
}

const isArray = ({ kind }: JsonLocation) => kind === 'array';
const noArray = 'not an array';

/** Inserts the values from argument `first` on at the position that `indexFor` returns. */
function inserting(
  call: WriteCall,
  event: string,
  first: number,
  indexFor: (length: number) => number,
): Answer {
  const values = new ByteBuffer();
  let depth = 0;
  for (let at = first; at < call.args.count; at++) {
    const value = call.value(at);
    if (values.length + value.length > agreedLimits.jsonBytesMax) throw new LimitRefusal(tooLarge);
    values.add(value);
    depth = Math.max(depth, depthOf(value, 0));
  }
  const count = call.args.count - first;
  const edit = (editor: Editor, array: JsonLocation) => {
    const length = array.count;
    const index = indexFor(length);
    if (index < 0 || index > length) throw new Refusal('ERR index out of bounds');
    checkDepth(array.depth + 1 + depth);
    editor.insert(array, index, values.view(), count);
    return length + count;
  };
  const [path, addedBytes, moves] = [call.path(2), values.length, event === 'json.arrinsert'];
  return answerFor(call, noArray, { event, path, fits: isArray, addedBytes, moves, edit });
}

export function append(call: WriteCall): Answer {
  if (call.args.count < 4) throw call.wrongArity('json.arrappend');
  return inserting(call, 'json.arrappend', 3, (length) => length);
}

export function insert(call: WriteCall): Answer {
  const index = call.integer(3);
  return inserting(call, 'json.arrinsert', 4, (length) => (index < 0 ? length + index : index));
}

/** Resolves a possibly negative index and clamps it to the array. Returns 0 for an empty array. */
function within(index: number, length: number): number {
  return Math.max(0, index < 0 ? length + index : Math.min(index, length - 1));
}

export function pop(call: WriteCall): Answer {
  const { args } = call;
  const hasFormat = args.count > 3 && args.is(2, 'FORMAT');
  const format: Format = hasFormat ? formatNamed(args.text(3, formatNameBytesMax)) : 'STRINGS';
  if (format === 'STRING') throw new Refusal(wrongFormat);
  const path = call.path(hasFormat ? 4 : 2);
  if (path.isLegacy && format !== 'STRINGS') {
    throw new Refusal('ERR Legacy paths are supported only with FORMAT STRINGS');
  }
  const index = call.integerOrNull(hasFormat ? 5 : 3) ?? -1;
  return answerFor(call, noArray, {
    fits: isArray,
    moves: true,
    event: 'json.arrpop',
    path,
    edit: (editor, array) => {
      if (array.count === 0) return null;
      const element = editor.element(array, within(index, array.count));
      const text = textOf(editor, element, compact);
      const answer =
        format === 'STRINGS' ? text : byProtocol(text, expanded(editor, element, format, compact));
      editor.remove(element);
      return answer;
    },
  });
}

/** These packed containers have 0 bytes of content and 0 entries. */
const emptyArray = Uint8Array.of(Tag.array, 0, 0);
const emptyObject = Uint8Array.of(Tag.object, 0, 0);

export function trim(call: WriteCall): Answer {
  const [path, start, stop] = [call.path(2), call.integer(3), call.integer(4)];
  return answerFor(call, noArray, {
    fits: isArray,
    moves: true,
    event: 'json.arrtrim',
    path,
    edit: (editor, array) => {
      const length = array.count;
      const [from, end] = [within(start, length), within(stop, length) + 1];
      if (start >= length || from >= end || length === 0) {
        editor.replace(array, emptyArray);
        return 0;
      }
      const steps = editor.stepsTo(array);
      for (const [index, count] of [
        [end, length - end],
        [0, from],
      ] as const) {
        for (let left = count; left > 0; ) {
          left -= editor.remove(editor.element(editor.find(steps)!, index), left);
        }
      }
      return end - from;
    },
  });
}

export function clear(call: WriteCall): Answer {
  if (call.args.count > 3) throw call.wrongArity('json.clear');
  const { all } = editAll(call, {
    event: 'json.clear',
    path: call.path(2),
    fits: (location) =>
      isContainer(location)
        ? location.count > 0
        : isNumber(location) && numberAt(location.bytes, location.at) !== 0,
    edit: (editor, location) => {
      const { kind } = location;
      // A single zero byte is the packed form of the number 0.
      const empty =
        kind === 'array' ? emptyArray : kind === 'object' ? emptyObject : Uint8Array.of(0);
      editor.replace(location, empty);
      return true;
    },
  });
  return all.filter(Boolean).length;
}
