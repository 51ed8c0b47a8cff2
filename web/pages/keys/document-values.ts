/**
 * Reads and changes the values of a JSON document for its tree. A short value is read as a whole. A
 * long array or object is read with its first entries, and long ones among them when they are
 * opened.
 */
import type { CommandAnswer, CommandReply } from '../../../src/features/http/shapes/command.js';
import type { Outcome } from '../../data/api.js';
import { bytesOfKey } from '../../data/bytes.js';
import { readReply, sendWrite, wordOf } from '../../data/command.js';
import { type Token, tokensOf } from './json.js';
import { numberIn } from './polled-reply.js';
import { type KeyAt, shownBytesMax } from './value.js';

/** Longer entries of a long value are not read with it. */
const entryBytesMax = 2048;

export interface Entry {
  /** The name of a member, or the position of an element. */
  readonly step: string | number;
  readonly value: Value;
}

export type Value =
  | { readonly is: 'scalar'; readonly token: Token }
  /** There may be more entries than were read. */
  | { readonly is: 'array' | 'object'; readonly count: number; readonly entries: readonly Entry[] }
  | { readonly is: 'unread'; readonly type: string; readonly bytes: number };

const selector = (step: Entry['step']) =>
  typeof step === 'number' ? String(step) : `"${step.replace(/["\\]/g, '\\$&')}"`;

export function pathTo(path: string, step: Entry['step']): string {
  const isWord = typeof step === 'string' && /^[a-z_]\w*$/i.test(step);
  return isWord ? `${path}.${step}` : `${path}[${selector(step)}]`;
}

/** Numbers keep their digits, and members their order. */
export function valueOfJson(text: string): Value {
  const tokens = tokensOf(text);
  let at = 0;
  const next = (): Value => {
    const token = tokens[at++]!;
    if (token.tone !== 'p') return { is: 'scalar', token };
    const entries: Entry[] = [];
    while (!/^[\]}]$/.test(tokens[at]!.text)) {
      if (entries.length > 0) at++;
      const step: Entry['step'] =
        token.text === '[' ? entries.length : JSON.parse(tokens[at]!.text);
      if (token.text === '{') at += 2;
      entries.push({ step, value: next() });
    }
    at++;
    return { is: token.text === '[' ? 'array' : 'object', count: entries.length, entries };
  };
  return next();
}

type Ask = (command: string, path: string) => Promise<readonly CommandReply[]>;

/** Returns the values in the reply of JSON.GET. */
const valuesIn = ([text]: readonly CommandReply[]) =>
  typeof text === 'string'
    ? (valueOfJson(text) as { entries: readonly Entry[] }).entries.map(({ value }) => value)
    : [];

export class TooLong extends Error {}

/** Returns null if the value is gone, or has changed between the commands that read it. */
export async function readValue(
  { db, key }: KeyAt,
  path: string,
  most: number,
  signal: AbortSignal,
): Promise<Value | null> {
  const ask: Ask = async (command, at) => {
    const reply = await readReply(db, [...command.split(' '), wordOf(bytesOfKey(key)), at], signal);
    if (reply === undefined) throw new TooLong('Too many entries to show.');
    return Array.isArray(reply) ? reply : [reply];
  };
  const [size] = await ask('JSON.DEBUG MEMORY', path);
  if (size === undefined) return null;
  if (numberIn(size) <= shownBytesMax) return valuesIn(await ask('JSON.GET', path))[0] ?? null;
  const [type] = await ask('JSON.TYPE', path);
  if (type !== 'array' && type !== 'object')
    return { is: 'unread', type: 'string', bytes: numberIn(size) };
  const [found] = await ask(type === 'array' ? 'JSON.ARRLEN' : 'JSON.OBJKEYS', path);
  if (found == null) return null;
  const count = type === 'array' ? numberIn(found) : (found as readonly string[]).length;
  const steps = Array.from({ length: Math.min(count, most) }, (_, nth) =>
    type === 'array' ? nth : (found as readonly string[])[nth]!,
  );
  const entries = await readEntries(ask, path, steps);
  return entries === null ? null : { is: type, count, entries };
}

async function readEntries(ask: Ask, path: string, steps: readonly Entry['step'][]) {
  const askFor = async (command: string, some: readonly Entry['step'][]) =>
    some.length === 0 ? [] : ask(command, `${path}[${some.map(selector).join()}]`);
  const sizes = (await askFor('JSON.DEBUG MEMORY', steps)).map(numberIn);
  const short = steps.filter((_, nth) => sizes[nth]! <= entryBytesMax);
  const long = steps.filter((_, nth) => sizes[nth]! > entryBytesMax);
  const [values, types] = await Promise.all([
    askFor('JSON.GET', short).then(valuesIn),
    askFor('JSON.TYPE', long).then((all) => [...all]),
  ]);
  if (values.length + types.length !== steps.length) return null;
  return steps.map((step, nth): Entry => {
    const bytes = sizes[nth]!;
    if (bytes <= entryBytesMax) return { step, value: values.shift()! };
    return { step, value: { is: 'unread', type: String(types.shift()), bytes } };
  });
}

/** Replies with the value as it is afterwards, or with what was found in place of the expected. */
const setScript = `
local found = redis.call('JSON.GET', KEYS[1], ARGV[1])
if found ~= '[' .. ARGV[2] .. ']' then return {'changed', found} end
redis.call('JSON.SET', KEYS[1], ARGV[1], ARGV[3], 'XX')
return {'done', redis.call('JSON.GET', KEYS[1], ARGV[1])}
`;

export interface FieldChange extends KeyAt {
  readonly path: string;
  /** The JSON that must be there, as JSON.GET writes it. */
  readonly before: string;
  readonly after: string;
}

export type FieldOutcome =
  | { readonly kind: 'done'; readonly opposite: FieldChange }
  /** `found` is null if there is no such value any more. */
  | { readonly kind: 'changed'; readonly found: string | null }
  | Exclude<Outcome, { readonly kind: 'done' }>;

/** Sets one value, only if it still is as the user saw it. */
export async function sendFieldChange(change: FieldChange): Promise<FieldOutcome> {
  const { db, key, path, before, after } = change;
  const words = ['EVAL', setScript, '1', wordOf(bytesOfKey(key)), path, before, after];
  const outcome = await sendWrite(db, words);
  if (outcome.kind !== 'done') return outcome;
  const { reply } = (await outcome.response.json()) as CommandAnswer;
  const [kind, text] = reply as readonly [string, string | null];
  const found = text?.slice(1, -1) || null;
  if (kind === 'changed') return { kind, found };
  return { kind: 'done', opposite: { ...change, before: found!, after: before } };
}
