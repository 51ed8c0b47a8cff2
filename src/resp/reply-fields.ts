/**
 * Helps commands write structured replies, such as maps of fields, from plain JavaScript values.
 */
import type { ReplySink } from './reply-sink.js';

type Write = (reply: ReplySink) => void;
/** A number is written as an integer. For other reply types, pass a function that writes it. */
export type FieldValue = string | number | Write | readonly FieldValue[];
/** Fields without a value are left out. */
export type Fields = Readonly<Record<string, FieldValue | undefined>>;

export function writeValue(reply: ReplySink, value: FieldValue): void {
  if (typeof value === 'string') reply.text(value);
  else if (typeof value === 'number') reply.integer(value);
  else if (typeof value === 'function') value(reply);
  else {
    reply.array(value.length);
    for (const each of value) writeValue(reply, each);
  }
}

export function writeFields(reply: ReplySink, fields: Fields): void {
  const present = Object.entries(fields).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, value] as const],
  );
  writeValue(reply, mapOf(present));
}

export function fieldsOf(fields: Fields): Write {
  return (reply) => writeFields(reply, fields);
}

/** Returns a function that writes these entries as a map. Names may repeat. */
export function mapOf(entries: readonly (readonly [name: FieldValue, value: FieldValue])[]): Write {
  return (reply) => {
    reply.map(entries.length);
    for (const each of entries.flat()) writeValue(reply, each);
  };
}

export function setOf(values: readonly FieldValue[]): Write {
  return (reply) => {
    reply.set(values.length);
    for (const each of values) writeValue(reply, each);
  };
}

export function doubleOf(value: number): Write {
  return (reply) => reply.double(value);
}
