/**
 * What the Keys page shows. It is part of the address, so that other pages can link to it and the
 * Back button works.
 */
import { type KeyId, keyOfBytes } from '../../data/bytes.js';
import { linkTo, usePlace } from '../../data/route.js';

/** The sort order, as in the API. A minus sign reverses it. */
export type Order = 'key' | '-key' | 'bytes' | '-bytes' | 'ttl' | '-ttl';

export interface KeysPlace {
  readonly db: number;
  /** The search as it was typed. pattern.ts converts it. */
  readonly match: string;
  /** Type of the keys. Empty for all types. */
  readonly type: string;
  readonly order: Order;
  /** The open key. Null if there is none. */
  readonly key: KeyId | null;
}

/**
 * Parses the key in an address, which may have been typed by hand: what is not an escape such as
 * %41 stands for itself.
 */
function idOf(text: string): KeyId {
  const parts = text.match(/%[\da-f]{2}|[^%]+|%/gi) ?? [];
  const bytes = parts.flatMap((part) =>
    /^%../.test(part) ? [Number.parseInt(part.slice(1), 16)] : [...new TextEncoder().encode(part)],
  );
  return keyOfBytes(Uint8Array.from(bytes));
}

export function useKeysPlace(): KeysPlace {
  const { words } = usePlace();
  const db = Number(words.get('db') ?? 0);
  const order = words.get('order') ?? '';
  const key = words.get('key');
  return {
    db: Number.isInteger(db) && db > 0 && db < 16 ? db : 0,
    match: words.get('match') ?? '',
    type: words.get('type') ?? '',
    order: /^-?(key|bytes|ttl)$/.test(order) ? (order as Order) : 'key',
    key: key === null ? null : idOf(key),
  };
}

export function linkToKeys({ db, match, type, order, key }: KeysPlace): string {
  return linkTo('keys', {
    db: db === 0 ? null : String(db),
    match,
    type,
    order: order === 'key' ? null : order,
    key,
  });
}
