/** The library `string`. */

import { latin1Bytes, latin1Text, mapPieces } from '../../bytes/latin1.js';
import type { Machine } from '../machine.js';
import { textOf } from '../machine.js';
import { Matcher } from '../patterns.js';
import { sizeOfString, sizes } from '../sizes.js';
import { Table } from '../table.js';
import { first, native, type Results, typeName, type Value } from '../value.js';
import type { Arguments } from './arguments.js';
import { format } from './format.js';
import type { Functions } from './library.js';

const workBytesPerValue = 16;

/** Converts a position, which counts from the end if it is negative. */
function resolvePosition(at: number, length: number): number {
  return at >= 0 ? at : Math.max(0, length + at + 1);
}

function sub(given: Arguments): Results {
  const text = given.string(1);
  const start = Math.max(1, resolvePosition(given.integer(2), text.length));
  const end = Math.min(text.length, resolvePosition(given.integer(3, -1), text.length));
  return start > end ? '' : text.slice(start - 1, end);
}

function byte(given: Arguments): Results {
  const text = given.string(1);
  const from = resolvePosition(given.integer(2, 1), text.length);
  const start = Math.max(1, from);
  const end = Math.min(text.length, resolvePosition(given.integer(3, from), text.length));
  const codes: number[] = [];
  given.machine.worked(Math.max(0, end - start) * workBytesPerValue);
  given.machine.budget.need((end - start) * sizes.filledSlot);
  for (let at = start; at <= end; at++) codes.push(text.charCodeAt(at - 1));
  return codes;
}

function char(given: Arguments): Results {
  const codes = given.values.map((_, at) => {
    const code = given.int32(at + 1);
    if (code < 0 || code > 255) throw given.fault(at + 1, 'invalid value');
    return code;
  });
  given.machine.budget.allocate(sizeOfString(codes.length));
  return codes.map((code) => String.fromCharCode(code)).join('');
}

function repeated(given: Arguments): Results {
  const text = given.string(1);
  const count = Math.max(0, given.int32(2));
  given.machine.making(text.length * count);
  return text.repeat(count);
}

const specials = /[\^$*+?.([%-]/;

function find(given: Arguments, isFind: boolean): Results {
  const [text, pattern] = [given.string(1), given.string(2)];
  const from = Math.max(1, resolvePosition(given.integer(3, 1), text.length)) - 1;
  const start = Math.min(from, text.length);
  const isPlain = given.values[3] !== undefined && given.values[3] !== false;
  if (isFind && (isPlain || !specials.test(pattern))) {
    given.machine.worked(text.length - start);
    const at = text.indexOf(pattern, start);
    return at < 0 ? undefined : [at + 1, at + pattern.length];
  }
  const matcher = new Matcher(given.machine, text, pattern);
  const isAnchored = pattern[0] === '^';
  for (let at = start; at <= text.length; at++) {
    const end = matcher.match(at, isAnchored ? 1 : 0);
    if (end >= 0) {
      return isFind
        ? [at + 1, end, ...matcher.allCaptures(at, end)]
        : matcher.capturesOrMatch(at, end);
    }
    if (isAnchored) break;
  }
  return undefined;
}

function eachMatch(given: Arguments): Results {
  const [text, pattern] = [given.string(1), given.string(2)];
  // The iterator captures `machine` rather than `given`, which would keep any extra arguments in
  // memory without counting them.
  const { machine } = given;
  machine.library?.createdIterator();
  machine.budget.allocate(sizes.routine);
  let from = 0;
  const next = () => {
    const matcher = new Matcher(machine, text, pattern);
    for (let at = from; at <= text.length; at++) {
      const end = matcher.match(at, 0);
      if (end < 0) continue;
      from = end === at ? end + 1 : end;
      return matcher.capturesOrMatch(at, end);
    }
    return undefined;
  };
  return native(next, [text, pattern]);
}

type Replace = (matcher: Matcher, start: number, end: number) => Value;

/** Returns the function that replaces a match. If it returns nil or false, the match is kept. */
function replacementOf(given: Arguments): Replace {
  const { machine } = given;
  const by = given.values[2];
  if (typeof by === 'function') {
    return (matcher, start, end) => first(machine.call(by, ...matcher.capturesOrMatch(start, end)));
  }
  if (by instanceof Table) {
    return (matcher, start, end) => machine.index(by, matcher.captured(0, start, end));
  }
  const text = textOf(by);
  if (text === null) throw given.fault(3, 'string/function/table expected');
  if (!text.includes('%')) return () => text;
  return (matcher, start, end) => {
    // Assume the worst case, in which each character of the replacement becomes a separate string.
    let bytes = text.length * sizes.string;
    machine.budget.need(bytes);
    machine.budget.work(text.length);
    return text.replace(/%([\s\S])?/g, (_, char: string | undefined) => {
      if (char === undefined || !/\d/.test(char)) return char ?? '\0';
      const whole = matcher.whole(start, end);
      const part = char === '0' ? whole : textOf(matcher.captured(Number(char) - 1, start, end))!;
      bytes += part.length;
      machine.budget.need(bytes);
      machine.checkLength(bytes);
      return part;
    });
  };
}

function substitute(given: Arguments): Results {
  const { machine } = given;
  const [text, pattern] = [given.string(1), given.string(2)];
  const replace = replacementOf(given);
  const replacementsMax = given.int32(4, text.length + 1);
  const isAnchored = pattern[0] === '^';
  const matcher = new Matcher(machine, text, pattern);
  const parts: string[] = [];
  const callsBack = textOf(given.values[2]) === null;
  if (callsBack) machine.hold(parts);
  let at = 0;
  // The text before this position is in `parts`.
  let done = 0;
  let { length } = text;
  let count = 0;
  while (count < replacementsMax) {
    const end = matcher.match(at, isAnchored ? 1 : 0);
    if (end >= 0) {
      count++;
      const value = replace(matcher, at, end);
      const isKept = value === undefined || value === false;
      const part = isKept ? text.slice(at, end) : textOf(value);
      if (part === null) {
        throw machine.fault(`invalid replacement value (a ${typeName(value)})`);
      }
      machine.makingPart(part.length);
      if (at > done) parts.push(text.slice(done, at));
      parts.push(part);
      done = end;
      length += part.length - (end - at);
      machine.checkLength(length);
      // A callback may allocate while `parts` is held, so charge for the two new parts as memory
      // that stays. Otherwise, it is enough to check that all parts fit.
      const isCounted = callsBack && machine.isBounded;
      if (isCounted) machine.budget.allocate(2 * sizes.filledSlot);
      machine.budget.need(length + (isCounted ? 0 : parts.length * sizes.filledSlot));
    }
    if (end > at) at = end;
    else if (at < text.length) at++;
    else break;
    if (isAnchored) break;
  }
  parts.push(text.slice(done));
  if (count > 0) machine.budget.allocate(sizeOfString(length));
  return [parts.join(''), count];
}

const lower = (text: string) => text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
const upper = (text: string) => text.replace(/[a-z]+/g, (letters) => letters.toUpperCase());

export function stringFunctions(machine: Machine): Functions {
  const copied = (change: (text: string) => string) => (given: Arguments) => {
    const text = given.string(1);
    machine.making(text.length);
    machine.budget.need(text.length);
    return change(text);
  };
  return {
    len: (given) => given.string(1).length,
    sub,
    byte,
    char,
    rep: repeated,
    lower: copied((text) => mapPieces(text, lower)),
    upper: copied((text) => mapPieces(text, upper)),
    reverse: copied((text) => latin1Text(latin1Bytes(text).reverse())),
    format,
    find: (given) => find(given, true),
    match: (given) => find(given, false),
    gmatch: eachMatch,
    gfind: eachMatch,
    gsub: substitute,
    // Returns only the header of a compiled chunk. loadstring() does not accept it, because it only
    // accepts source text.
    dump: (given) => {
      given.function(1);
      return '\x1bLua';
    },
  };
}
