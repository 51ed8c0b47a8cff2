/** Recorded traces contain only keys, so this gives them a duration and TTLs. */
import type { Trace } from '../trace.js';
import { day, pickTtl, toTtlMs, ttlMixes } from './ttls.js';

/** How many days a trace lasts with each kind of TTL. */
const spanDays = { none: 7, tw52: 7, tw27: 2, tw4: 1, tw24: 1, half: 1, hotshort: 1, coldshort: 1 };
type TtlKind = keyof typeof spanDays;
export const ttlKinds = Object.keys(spanDays) as TtlKind[];

const shortTtl = 1800;

/** The keys must be numbered from 0, without gaps. */
export function addTtls(key: Uint32Array, kind: TtlKind): Trace {
  const nkeys = key.reduce((most, each) => Math.max(most, each + 1), 0);
  const counts = new Uint32Array(nkeys);
  for (const each of key) counts[each]!++;
  const hotAbove = counts.slice().sort()[Math.floor(0.9 * nkeys)]!;
  const ttlMs = Float64Array.from(counts, (count, each) => {
    if (kind === 'hotshort') return toTtlMs(count > hotAbove ? shortTtl : day);
    if (kind === 'coldshort') return toTtlMs(count === 1 ? shortTtl : day);
    return toTtlMs(pickTtl(ttlMixes[kind], hashToFraction(each)));
  });
  const dtMs = (spanDays[kind] * day * 1000) / key.length;
  return { n: key.length, nkeys, dtMs, key, op: null, size: null, ttlMs };
}

/** Uses the MurmurHash3 finalizer. */
function hashToFraction(key: number): number {
  let hash = Math.imul(key, 0x9e3779b1) ^ 1;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return ((hash ^ (hash >>> 16)) >>> 0) / 2 ** 32;
}
