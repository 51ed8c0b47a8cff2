/**
 * Operations on one key as clients observed them, and the effect of each on a string value. Unlike
 * jepsen-lite's model, this one checks APPEND's reply, lets a transaction abort even if the watched
 * value is unchanged, and allows the reads of evicted values that `lease-all` permits.
 */
export type Kind =
  | 'read'
  | 'write'
  | 'cas'
  | 'del'
  | 'incr'
  | 'setnx'
  | 'getset'
  | 'getdel'
  | 'sappend'
  /** RPUSH. The elements are joined, and each ends with a semicolon. */
  | 'rpush'
  /**
   * Added by the recorder: the key may be deleted (by TTL or eviction) if it still holds `value`,
   * and by the return time it is.
   */
  | 'expire'
  /** The exception of `lease-all`: after `evict`, the key is missing for all but `late-read`. */
  | 'evict'
  | 'late-read';

export type Value = string | null;

export interface Operation {
  /** The connection. Its operations take effect in their order. */
  readonly process: number;
  readonly key: string;
  readonly kind: Kind;
  /** The virtual time in ms before the command was sent. */
  readonly call: number;
  /**
   * The virtual time of the reply. Null if the result is unknown: the operation may take effect at
   * any time after `call`, or never.
   */
  return: number | null;
  /** The written value, or the delta of incr. */
  readonly value: string;
  /** The value that cas expects. */
  readonly expected: string;
  /** read, getset, getdel: the value; incr: the sum; cas, setnx, del: '1' or '0'; length. */
  result: Value;
}

/** Stands before the last value of a key that was evicted. */
const evicted = '\0evicted ';
const isDeleting = (kind: Kind) => kind === 'del' || kind === 'getdel';

/**
 * Returns the next state, or undefined if the operation cannot have had its result in this state.
 */
export function stepOf(state: Value, operation: Operation): Value | undefined {
  const { kind, value, result } = operation;
  const known = operation.return !== null;
  if (state?.startsWith(evicted)) {
    if (kind === 'late-read' && state === evicted + result) return state;
    const next = stepOf(null, operation);
    return next === null && !isDeleting(kind) ? state : next;
  }
  switch (kind) {
    case 'evict':
      return state === value ? evicted + value : undefined;
    case 'late-read':
    case 'read':
      return !known || state === result ? state : undefined;
    case 'write':
      return value;
    case 'expire':
      if (state !== value) return known ? state : undefined;
      return null;
    case 'cas':
      if (!known) return state === operation.expected ? value : state;
      if (result === '1') return state === operation.expected ? value : undefined;
      return state;
    case 'del':
      return !known || (result === '1') === (state !== null) ? null : undefined;
    case 'setnx':
      if (known && (result === '1') !== (state === null)) return undefined;
      return state ?? value;
    case 'getset':
      return !known || state === result ? value : undefined;
    case 'getdel':
      return !known || state === result ? null : undefined;
    case 'incr': {
      const sum = String(Number(state ?? 0) + Number(value));
      return !known || sum === result ? sum : undefined;
    }
    case 'rpush': {
      const longer = (state ?? '') + value;
      const elements = longer.split(';').length - 1;
      return !known || String(elements) === result ? longer : undefined;
    }
    case 'sappend': {
      const longer = (state ?? '') + value;
      return !known || String(longer.length) === result ? longer : undefined;
    }
  }
}
