/** Converts document values to nested replies, for JSON.RESP and for the FORMAT option in RESP3. */
import type { Answer } from './json-call.js';
import { send } from './json-call.js';
import type { Layout } from './json-text.js';
import { numberAt, Tag } from './packed.js';
import type { JsonLocation } from './pages.js';
import type { Reader } from './reader.js';
import { textOf } from './text-reply.js';
import { Refusal } from './work.js';

/** The steps charged for converting one value or copying one string, apart from its bytes. */
const VALUE_STEPS = 8;
/** The estimated memory per answer entry, and the overhead per copied string. */
const ENTRY_BYTES = 100;
const COPY_BYTES = 200;
const formats = ['STRING', 'STRINGS', 'EXPAND1', 'EXPAND'] as const;
export type Format = (typeof formats)[number];

export const wrongFormat = 'ERR wrong reply format';

export function formatNamed(name: string): Format {
  const format = formats.find((each) => each === name);
  if (format === undefined) throw new Refusal(wrongFormat);
  return format;
}

const simple =
  (text: string): Answer =>
  (reply) =>
    reply.simple(text);
const [arrayMark, objectMark] = [simple('['), simple('{')];
const [trueWord, falseWord] = [simple('true'), simple('false')];

/** Integers of 2^63 and above are sent as doubles. */
export function numberAnswer({ bytes, at, tag }: JsonLocation): Answer {
  const number = numberAt(bytes, at);
  if (tag !== Tag.double && tag !== Tag.uint64) return number;
  return (reply) => reply.double(Number(number));
}

/** Returns a copy, because the document may change before the reply is sent. */
function copied(reader: Reader, bytes: Uint8Array): Uint8Array {
  reader.work.add(VALUE_STEPS);
  reader.work.addBytes(bytes.length);
  reader.work.keep(COPY_BYTES + 3 * bytes.length);
  return bytes.slice();
}

export function nameAnswer(reader: Reader, member: JsonLocation): Answer {
  return copied(reader, reader.name(member));
}

/**
 * Returns a container's entries as a flat list, in which an object's names and values alternate.
 */
function entriesOf(
  reader: Reader,
  container: JsonLocation,
  answerOf: (location: JsonLocation) => Answer,
): Answer[] {
  const answers: Answer[] = [];
  reader.forEach(container, (entry) => {
    if (entry.index < 0) answers.push(nameAnswer(reader, entry));
    reader.work.keep(ENTRY_BYTES);
    answers.push(answerOf(entry));
  });
  return answers;
}

function scalarAnswer(reader: Reader, location: JsonLocation): Answer {
  if (location.kind === 'string') return copied(reader, reader.string(location));
  return location.kind === 'null' ? null : numberAnswer(location);
}

export function respAnswer(reader: Reader, location: JsonLocation): Answer {
  const { kind } = location;
  reader.work.add(VALUE_STEPS);
  if (kind === 'boolean') return location.tag === Tag.true ? trueWord : falseWord;
  if (kind !== 'array' && kind !== 'object') return scalarAnswer(reader, location);
  const entries = entriesOf(reader, location, (entry) => respAnswer(reader, entry));
  entries.unshift(kind === 'array' ? arrayMark : objectMark);
  return entries;
}

/** Converts a value for FORMAT. With EXPAND1, strings, arrays and objects remain JSON text. */
export function expanded(
  reader: Reader,
  location: JsonLocation,
  format: Format,
  layout: Layout,
): Answer {
  const { kind, tag } = location;
  reader.work.add(VALUE_STEPS);
  if (kind === 'boolean') return (reply) => reply.boolean(tag === Tag.true);
  const isContainer = kind === 'array' || kind === 'object';
  if (format !== 'EXPAND' && (isContainer || kind === 'string'))
    return textOf(reader, location, layout);
  if (!isContainer) return scalarAnswer(reader, location);
  const entries = entriesOf(reader, location, (entry) => expanded(reader, entry, format, layout));
  if (kind === 'array') return entries;
  return (reply) => {
    reply.map(entries.length / 2);
    for (const entry of entries) send(entry, reply);
  };
}
