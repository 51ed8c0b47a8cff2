/** Turns the records of JSON and CSV files into commands. */

import type { Word } from '../../resp/words.js';
import { typeNamed, valueTypes } from '../../statemachine/api/values.js';
import { dumpOfJson } from '../json/collection-json.js';
import { decodePercent } from '../json/percent-decoding.js';
import { bytesOfText } from '../json/utf8-text.js';
import { withKnownNames } from './field-names.js';
import type { Fields } from './file-records.js';
import { ttlMsIn } from './ttl.js';

/** Lists the types that can be written as JSON, for error messages. */
function types(): string {
  const names = valueTypes.filter(({ json }) => json !== undefined).map(({ name }) => name);
  return `${names.slice(0, -1).join(', ')} or ${names.at(-1)}`;
}

function valueIn({ value, base64 }: Fields): Word {
  if (typeof value === 'string') return bytesOfText(value);
  if (typeof value === 'object' && value !== null) {
    throw new Error(`its value is not a string: put it in quotes, or add a type (${types()})`);
  }
  if (value !== undefined) throw new Error('its value is not a string: put it in quotes');
  return bytesIn(base64);
}

function bytesIn(base64: unknown): Uint8Array {
  if (base64 instanceof Uint8Array) return base64;
  if (typeof base64 !== 'string') throw new Error('its value is missing');
  if (!/^[\w+/-]*={0,2}$/.test(base64)) throw new Error('its value is not base64');
  return Buffer.from(base64, 'base64');
}

/**
 * Returns the key's bytes. Keys are literal unless `keyEncoding` says otherwise, as in our exports.
 */
function keyIn({ key, keyEncoding }: Fields): Word {
  if (typeof key !== 'string') throw new Error('its key is missing, or is not a string');
  const bytes = bytesOfText(key);
  if (keyEncoding === undefined || keyEncoding === null) return bytes;
  if (keyEncoding === 'percent') return decodePercent(bytes.toString('latin1'));
  throw new Error("its keyEncoding is unknown: use 'percent', or leave it out");
}

function typeIn({ type }: Fields): string {
  const found = typeNamed(
    String(type ?? 'string')
      .normalize('NFKC')
      .trim(),
  );
  if (found !== null) return found.name;
  throw new Error(`its type is unknown: use string, ${types()}`);
}

/**
 * Returns the payload for RESTORE. In a CSV file, a collection is a cell that contains JSON text.
 */
function payloadIn(type: string, { value, base64 }: Fields): Uint8Array {
  if (value === undefined) return bytesIn(base64);
  if (typeof value !== 'string' || typeNamed(type)!.json!.isText) return dumpOfJson(type, value);
  try {
    return dumpOfJson(type, JSON.parse(value));
  } catch (error) {
    throw error instanceof SyntaxError ? new Error(`its ${type} is not valid JSON`) : error;
  }
}

function isSet(fields: Fields, name: 'noEvict' | 'reloadable' | 'blessed'): boolean {
  const text = String(fields[name] ?? '')
    .trim()
    .toLowerCase();
  if (text === 'true' || text === 'false' || text === '') return text === 'true';
  throw new Error(`${name} must be true or false`);
}

/** Returns true if the key of a record must be blessed. Throws like commandIn(). */
export const isBlessedIn = (given: Fields) => isSet(withKnownNames(given), 'blessed');

/**
 * Returns the command that sets the key of a record. Throws an Error that explains what is wrong
 * with the record.
 */
export function commandIn(given: Fields, keepsKnown: boolean): readonly Word[] {
  const fields = withKnownNames(given);
  const [key, type, ttlMs] = [keyIn(fields), typeIn(fields), ttlMsIn(fields)];
  const [isProtected, isReloadable] = [isSet(fields, 'noEvict'), isSet(fields, 'reloadable')];
  if (isReloadable && type !== 'string') throw new Error('reloadable only applies to a string');
  if (isProtected && (type !== 'string' || ttlMs === null)) {
    throw new Error('noEvict only applies to a string with a TTL');
  }
  if (type !== 'string') {
    const payload = payloadIn(type, fields);
    return ['RESTORE', key, String(ttlMs ?? 0), payload, ...(keepsKnown ? [] : ['REPLACE'])];
  }
  const expiry = ttlMs === null ? [] : ['PX', String(ttlMs), ...(isProtected ? ['NOEVICT'] : [])];
  const options = [...(isReloadable ? ['RELOADABLE'] : []), ...(keepsKnown ? ['NX'] : [])];
  return ['SET', key, valueIn(fields), ...expiry, ...options];
}
