/**
 * Percent-encodes and decodes bytes in paths and queries. Keys and values need not be UTF-8, so
 * decodeURIComponent and URLSearchParams, which only support text, cannot be used.
 */
import { decodePercent } from '../../move/json/percent-decoding.js';
import { Escapes } from '../../statemachine/api/bytes.js';
import { HttpError } from './http-error.js';

/** Throws HttpError 400 if the encoding is invalid. */
export function decodePart(text: string): Buffer {
  try {
    return decodePercent(text);
  } catch (error) {
    throw new HttpError(400, (error as Error).message);
  }
}

const plain = /[A-Za-z0-9\-_.~]/;
const escapes = new Escapes((byte) => {
  const char = String.fromCharCode(byte);
  return plain.test(char) ? char : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
});

/**
 * Escapes everything except unreserved characters, so that the result can be used in any part of a
 * URL.
 */
export function encodePart(bytes: Uint8Array): string {
  const { buffer, byteOffset, length } = escapes.escape(bytes);
  return Buffer.from(buffer, byteOffset, length).toString('latin1');
}

/** The names and values of a query string in their order. A name can occur more than once. */
export class Query {
  private constructor(readonly pairs: readonly (readonly [name: string, value: Buffer])[]) {}

  static of(text: string): Query {
    const parts = text.split('&').filter((part) => part !== '');
    return new Query(
      parts.map((part) => {
        const spaced = part.replaceAll('+', ' ');
        const at = spaced.indexOf('=');
        const name = at < 0 ? spaced : spaced.slice(0, at);
        return [decodePart(name).toString(), decodePart(at < 0 ? '' : spaced.slice(at + 1))];
      }),
    );
  }

  without(name: string): Query {
    return new Query(this.pairs.filter(([known]) => known !== name));
  }

  has(name: string): boolean {
    return this.pairs.some(([known]) => known === name);
  }

  /**
   * Returns true if the parameter is `true` or has no value. Throws HttpError 400 unless it is true
   * or false.
   */
  flag(name: string): boolean {
    const text = this.text(name);
    if (text === null || text === 'false') return false;
    if (text === '' || text === 'true') return true;
    throw new HttpError(400, `${name} must be true or false`);
  }

  bytes(name: string): Buffer | null {
    return this.pairs.find(([known]) => known === name)?.[1] ?? null;
  }

  text(name: string): string | null {
    return this.bytes(name)?.toString() ?? null;
  }

  /**
   * Returns null if the parameter is missing. Throws HttpError 400 unless it is a whole number
   * within these bounds.
   */
  number(name: string, least = 0, most = Number.MAX_SAFE_INTEGER): number | null {
    const text = this.text(name);
    if (text === null) return null;
    const value = /^\d{1,16}$/.test(text) ? Number(text) : -1;
    if (value >= least && value <= most) return value;
    throw new HttpError(400, `${name} must be a whole number from ${least} to ${most}`);
  }

  /** Returns null if the parameter is missing. Throws HttpError 400 for any other value. */
  choice<T extends string>(name: string, values: readonly T[]): T | null {
    const text = this.text(name);
    if (text === null) return null;
    const found = values.find((value) => value === text);
    if (found !== undefined) return found;
    const expected = values.length === 2 ? values.join(' or ') : `one of ${values.join(', ')}`;
    throw new HttpError(400, `${name} must be ${expected}`);
  }

  /**
   * Throws HttpError 400 for any other parameter. If it were ignored, a typing error would go
   * unnoticed.
   */
  allow(...names: readonly string[]): void {
    const unknown = this.pairs.find(([name]) => !names.includes(name));
    if (unknown !== undefined) {
      const hint =
        names.length === 0 ? 'this path has no parameters' : `expected one of ${names.join(', ')}`;
      throw new HttpError(400, `unknown parameter '${unknown[0].slice(0, 100)}': ${hint}`);
    }
    const given = new Set(this.pairs.map(([name]) => name));
    if (given.size < this.pairs.length)
      throw new HttpError(400, 'a parameter occurs more than once');
  }
}
