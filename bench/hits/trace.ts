/** A trace of cache requests, the capacities to try it at, and how it is replayed. */

/** Request i happens at i * dtMs; GET 0, SET 1, DEL 2; a GET that misses is followed by a SET. */
export interface Trace {
  readonly n: number;
  readonly nkeys: number;
  readonly dtMs: number;
  readonly key: Uint32Array;
  readonly op: Uint8Array | null;
  /** Charge per key (key, value and 56); null: all alike, and the capacity counts keys. */
  readonly size: Uint32Array | null;
  /** Per key. */
  readonly ttlMs: Float64Array;
}

/** Capacities, as shares of the most that an unlimited cache would hold at one time. */
export const capacityShares = [0.01, 0.05, 0.2] as const;

export interface Capacity {
  /** 0: not limited by this. */
  readonly keys: number;
  readonly bytes: number;
}

/** Smaller than this a cache is not worth the name. */
const keysMin = 500;

export function capacityOf(trace: Trace, share: number): Capacity {
  const most = mostLive(trace);
  const keys = Math.max(keysMin, Math.round(most.keys * share));
  if (trace.size === null) return { keys, bytes: 0 };
  return { keys: 0, bytes: Math.round((most.bytes * keys) / most.keys) };
}

/** How often mostLive() looks. */
const looks = 200;

/** Live keys and their charge at the time when they are most. */
function mostLive(trace: Trace): Capacity {
  const { n, nkeys, key, op, dtMs, ttlMs, size } = trace;
  const due = new Float64Array(nkeys);
  let most: Capacity = { keys: 0, bytes: 0 };
  for (let at = 0; at < n; at++) {
    const nowMs = at * dtMs;
    const name = key[at]!;
    const what = op === null ? Op.get : op[at];
    if (what === Op.del) due[name] = 0;
    else if (what === Op.set || due[name]! <= nowMs) due[name] = nowMs + ttlMs[name]!;
    if ((at + 1) % Math.ceil(n / looks) !== 0 && at !== n - 1) continue;
    let [keys, bytes] = [0, 0];
    for (let each = 0; each < nkeys; each++) {
      if (due[each]! <= nowMs) continue;
      keys++;
      bytes += size?.[each] ?? 0;
    }
    if (bytes > most.bytes || (size === null && keys > most.keys)) most = { keys, bytes };
  }
  return most;
}

export const Op = { get: 0, set: 1, del: 2 } as const;
/** Charge of a key where a trace has no sizes: only the number counts there. */
const plainCharge = 156;
export const keyBytes = 16;
/** What each key is charged in addition to its name and value. */
export const overheadBytes = 56;

/** Bytes of the value that gives the key its charge. */
export function valueBytesOf({ size }: Trace, key: number): number {
  return (size === null ? plainCharge : size[key]!) - keyBytes - overheadBytes;
}

/** Due dates of keys without a TTL lie beyond this. */
export const noTtlMs = 1e14;

/** A cache whose keys are numbers. */
export interface Cache {
  /** Lets the time pass until the request with this number. */
  beginRequest(at: number): void;
  get(key: number): boolean;
  /** Like get(), but the cache does not notice it. */
  has(key: number): boolean;
  set(key: number): void;
  delete(key: number): void;
}

export function replay({ n, key, op }: Trace, cache: Cache): { hits: number; gets: number } {
  let [hits, gets] = [0, 0];
  for (let at = 0; at < n; at++) {
    cache.beginRequest(at);
    const what = op === null ? Op.get : op[at];
    if (what === Op.get) {
      gets++;
      if (cache.get(key[at]!)) hits++;
      else cache.set(key[at]!);
    } else if (what === Op.set) cache.set(key[at]!);
    else cache.delete(key[at]!);
  }
  return { hits, gets };
}
