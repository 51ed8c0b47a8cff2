/**
 * Checks that the values an application read are as fresh as promised. Each key has a single
 * writer, which writes increasing versions one at a time. A read must therefore return the last
 * version acknowledged before `askedAt - ageMs`, or a newer one.
 *
 * A write with an unknown outcome may take effect at any time. Its version is never too stale, and
 * if it deletes the key or lets it expire, it can explain a missing key.
 */
import type { RecordedOperation } from '../recorder.js';

/** A value that an application received. Times are in ns, as from Recorder.now(). */
export interface Given {
  readonly key: string;
  /** Null if the key did not exist. */
  readonly version: number | null;
  readonly askedAt: number;
  readonly givenAt: number;
  /** How stale the value was allowed to be at `askedAt`. */
  readonly ageMs: number;
  /** The kind of read that returned the value, such as `peek`, `get` or `replica`. */
  readonly by: string;
}

/** A write to a key. `version` is null for a deletion, or if the writer found the key missing. */
interface KeyChange {
  readonly version: number | null;
  readonly call: number;
  /** Infinity if the outcome is unknown. */
  readonly ret: number;
  /** True if the key may expire or be evicted afterwards. */
  readonly ends: boolean;
}

/**
 * Describes the first stale value for each kind of read. If `evicts` is true, any key may have been
 * evicted.
 */
export function tooOld(
  operations: readonly RecordedOperation[],
  given: Iterable<Given>,
  evicts = false,
): string[] {
  const changes = changesOf(operations, evicts);
  const found = new Map<string, string>();
  for (const each of given) {
    if (found.has(each.by)) continue;
    const problem = problemOf(changes.get(each.key) ?? [], each);
    if (problem !== null) found.set(each.by, `${each.by} ${each.key}: ${problem}`);
  }
  return [...found.values()];
}

/**
 * Groups the writes by key. Besides the history format's functions, `f` can be `look` for a read by
 * the writer, or `expiring` for a write with a TTL.
 */
function changesOf(
  operations: readonly RecordedOperation[],
  evicts: boolean,
): Map<string, KeyChange[]> {
  const changes = new Map<string, KeyChange[]>();
  for (const { k, f, a, call, ret, st, r } of operations) {
    // The reads of the writer only matter if the key did not exist.
    if (st === 'fail' || (f === 'look' && (st !== 'ok' || r !== null))) continue;
    const deed = {
      version: f === 'del' || f === 'look' ? null : Number(a),
      call,
      ret: st === 'ok' ? ret : Number.POSITIVE_INFINITY,
      ends: f === 'expiring' || evicts,
    };
    const others = changes.get(k);
    if (others === undefined) changes.set(k, [deed]);
    else others.push(deed);
  }
  return changes;
}

function problemOf(changes: readonly KeyChange[], { version, askedAt, givenAt, ageMs }: Given) {
  const own = changes.findIndex((deed) => deed.version === version);
  if (version !== null && own < 0) return `${version}, which was never written`;
  const limit = askedAt - ageMs * 1e6;
  let newest = changes.length - 1;
  while (newest >= 0 && changes[newest]!.ret > limit) newest--;
  if (newest < 0) return null;
  const due = changes[newest]!;
  const missedMs = Math.round((askedAt - due.ret) / 1e6);
  if (version === null) {
    const isExcused = changes.some(
      (deed, at) =>
        (deed.version === null || deed.ends) &&
        deed.call <= givenAt &&
        (at >= newest || deed.ret === Number.POSITIVE_INFINITY),
    );
    return isExcused ? null : `nothing, though ${due.version} was written ${missedMs} ms before`;
  }
  if (own >= newest || changes[own]!.ret === Number.POSITIVE_INFINITY) return null;
  const next = due.version === null ? 'the key was deleted' : `${due.version} was written`;
  return `${version}, though ${next} ${missedMs} ms before`;
}
