/** Reads values, with the tag that identifies their version. */
import type { KeyFacts } from '../../../src/features/inspection/shapes/key-facts.js';
import { ResponseError, read, readJson } from '../../data/api.js';
import { isSame, type KeyId, textOf } from '../../data/bytes.js';

/** A key in a database. */
export interface KeyAt {
  readonly db: number;
  readonly key: KeyId;
}

export interface Value extends Marks {
  /** The whole value, or its beginning. */
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly length: number;
  /** The bytes in the key. They differ from `bytes` if the value was opened for the editor. */
  readonly stored: Uint8Array<ArrayBuffer>;
  /** The ETag of this version. Empty if the user may not run WATCH. */
  readonly tag: string;
  /** Expiry on the clock of performance.now(). Null if the key does not expire. */
  readonly until: number | null;
}

/** What decides whether a value may be evicted. Only withMarks() finds these out. */
export interface Marks {
  /** True if NOEVICT protects the key. */
  readonly isProtected?: boolean;
  /** True if a guarded fill or SET with RELOADABLE stored the value. */
  readonly isReloadable?: boolean;
  /** True if BLESS protects the key. */
  readonly isBlessed?: boolean;
}

/** Maximum number of bytes that are shown of a value. */
export const shownBytesMax = 64 * 1024;
/** Maximum size of a value that is read as a whole because its beginning cannot be shown. */
export const wholeBytesMax = 4 * 1024 * 1024;
/** Maximum size of a value that can be edited, or restored after it was deleted. */
export const keptBytesMax = 1024 * 1024;
/** Maximum size of all values that are kept to undo one change. */
const allKeptBytesMax = 128 * 1024 * 1024;

/** Returns the maximum size of a value if as many keys as this are changed together. */
export function keptBytesOf(keys: number): number {
  return Math.min(keptBytesMax, Math.floor(allKeptBytesMax / keys));
}

export const sameKey = (one: KeyAt, other: KeyAt) => one.db === other.db && one.key === other.key;

/** `words` are additional parameters of the query. `part` is added to the path after the key. */
export function pathOf({ db, key }: KeyAt, words = '', part = ''): string {
  const query = [db === 0 ? '' : `db=${db}`, words].filter((word) => word !== '').join('&');
  return `v1/keys/${key}${part}${query === '' ? '' : `?${query}`}`;
}

/** Headers that make a change depend on the version, if it is known. */
export function withTag({ tag }: Value): Record<string, string> {
  return tag === '' ? {} : { 'if-match': tag };
}

/** Returns whether the key was not changed in between. Without tags, it has the same value. */
export function isSameVersion(one: Value, other: Value): boolean {
  return one.tag === '' ? isSame(one.stored, other.stored) : one.tag === other.tag;
}

/** Reads at most `most` bytes. The rest does not have to be sent. */
export async function firstBytes(
  body: ReadableStream<Uint8Array>,
  most: number,
): Promise<Uint8Array<ArrayBuffer>> {
  const reader = body.getReader();
  const pieces: Uint8Array[] = [];
  let length = 0;
  while (length < most) {
    const { value } = await reader.read();
    if (value === undefined) break;
    pieces.push(value);
    length += value.length;
  }
  await reader.cancel();
  return new Uint8Array(await new Blob(pieces as BlobPart[]).slice(0, most).arrayBuffer());
}

/** Removes an incomplete character from the end of text that was cut. */
export function withoutCutChar(bytes: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer> {
  const cuts = [0, 1, 2, 3].map((cut) => bytes.subarray(0, bytes.length - cut));
  return cuts.find((some) => textOf(some) !== null) ?? bytes;
}

export interface ReadOptions {
  readonly bytesMax: number;
  /** Tag of the version that the page already has. */
  readonly known?: string | undefined;
  readonly signal?: AbortSignal;
}

export type Answer =
  | { readonly kind: 'value'; readonly value: Value }
  /** The value is unchanged. Only its TTL may be different. */
  | { readonly kind: 'same'; readonly until: number | null }
  | { readonly kind: 'none' }
  /** The key is not a string, the user has no permission, or there is no leader. */
  | { readonly kind: 'refused'; readonly status: number; readonly why: string };

/** The status of a response about a value that is no string. */
export const noStringStatus = 409;

/** Rejects if no node responds. */
export async function readValue(at: KeyAt, options: ReadOptions): Promise<Answer> {
  const { bytesMax, known, signal } = options;
  try {
    const response = await read(pathOf(at), {
      cache: 'no-store',
      // Other types would be sent as JSON, with all their members.
      headers: {
        accept: 'application/octet-stream',
        ...(known === undefined ? {} : { 'if-none-match': known }),
      },
      ...(signal === undefined ? {} : { signal }),
    });
    const { headers } = response;
    const left = headers.get('ttl-ms');
    const until = left === null ? null : performance.now() + Number(left);
    if (response.status === 304) return { kind: 'same', until };
    // Proxies that compress responses make the tag a weak one.
    const tag = (headers.get('etag') ?? '').replace(/^W\//, '');
    const length = Number(headers.get('content-length'));
    const first = await firstBytes(response.body!, bytesMax);
    const bytes = length > first.length ? withoutCutChar(first) : first;
    const value = { bytes, stored: bytes, length: Math.max(length, first.length), tag, until };
    return { kind: 'value', value };
  } catch (error) {
    if (!(error instanceof ResponseError)) throw error;
    if (error.status === 404) return { kind: 'none' };
    return { kind: 'refused', status: error.status, why: error.message };
  }
}

export function readFacts(
  { db, key }: KeyAt,
  signal: AbortSignal | null = null,
): Promise<KeyFacts> {
  return readJson(`v1/key-facts/${key}${db === 0 ? '' : `?db=${db}`}`, { signal });
}

/** Adds the marks, which are needed to recreate the key. Rejects if no node can tell now. */
export async function withMarks(at: KeyAt, value: Value): Promise<Value> {
  try {
    const { kept, isMarkedReloadable = false, isBlessed = false } = await readFacts(at);
    return {
      ...value,
      isProtected: kept === 'noevict',
      isReloadable: isMarkedReloadable,
      isBlessed,
    };
  } catch (error) {
    // The key has just been deleted, or the user may not see its details.
    if (error instanceof ResponseError && error.status < 500) return value;
    throw error;
  }
}

const retryMs = 500;

/**
 * Retries until a node responds. Returns null if the key does not exist, and undefined if the user
 * may not read it.
 */
export async function readForSure(at: KeyAt): Promise<Value | 'other-type' | null | undefined> {
  for (;;) {
    try {
      const answer = await readValue(at, { bytesMax: keptBytesMax });
      if (answer.kind === 'value') return answer.value;
      if (answer.kind === 'none') return null;
      if (answer.kind === 'refused' && answer.status < 500) {
        return answer.status === noStringStatus ? 'other-type' : undefined;
      }
    } catch {
      // No node responds yet.
    }
    await new Promise((resolve) => setTimeout(resolve, retryMs));
  }
}
