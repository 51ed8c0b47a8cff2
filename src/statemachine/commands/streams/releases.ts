/** Implements XNACK, which releases pending entries so that any consumer can claim them at once. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { parseInt64 } from '../../bytes/numbers.js';
import type { StreamId } from '../../keyspace/trees/stream-ids.js';
import type { ApplyContext, WriteSpec } from '../../specs/command-spec.js';
import {
  integerAt,
  notAnInteger,
  oneKey,
  withKeyUses,
  writeSpec,
} from '../../specs/spec-helpers.js';
import { changeGroup, deliveriesMax } from './group-values.js';
import { idsFrom, invalidId } from './stream-id-arguments.js';

/** How each mode changes an entry's delivery count. */
const modes: Readonly<Record<string, (deliveries: bigint) => bigint>> = {
  SILENT: (deliveries) => (deliveries > 0n ? deliveries - 1n : 0n),
  FAIL: (deliveries) => deliveries,
  FATAL: () => deliveriesMax,
};

interface ReleaseOptions {
  readonly ids: readonly StreamId[];
  /** Returns an entry's new delivery count, given its current one. */
  readonly count: (deliveries: bigint) => bigint;
  /** True to also release entries that aren't pending, which adds them to the pending list. */
  readonly isForced: boolean;
}

function releaseOptionsIn(args: Args): ReleaseOptions | string {
  let count = Object.entries(modes).find(([mode]) => args.is(3, mode))?.[1];
  if (count === undefined) return 'ERR mode must be SILENT, FAIL, or FATAL';
  let [from, end, isForced] = [0, 0, false];
  for (let at = 4; at < args.count; at++) {
    const hasValue = at + 1 < args.count;
    if (args.is(at, 'FORCE')) isForced = true;
    else if (hasValue && args.is(at, 'IDS')) {
      const number = integerAt(args, at + 1) ?? 0;
      if (number < 1 || number >= 2 ** 31) return 'ERR numids must be a positive integer';
      [from, end] = [at + 2, at + 2 + number];
      if (end > args.count) return "ERR number of IDs doesn't match numids";
      at = end - 1;
    } else if (hasValue && args.is(at, 'RETRYCOUNT')) {
      const given = parseInt64(args.bytes, args.start(++at), args.end(at));
      if (given === null) return notAnInteger;
      if (given < 0) return 'ERR Invalid RETRYCOUNT value, must be >= 0';
      count = () => BigInt(given);
    } else return `ERR Unrecognized XNACK option '${args.printed(at)}'`;
  }
  if (from === 0) return 'ERR syntax error, expected IDS keyword';
  const ids = idsFrom(args, from, end);
  return ids === null ? invalidId : { ids, count, isForced };
}

function xnack(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { ids, count, isForced } = releaseOptionsIn(args) as ReleaseOptions;
  changeGroup(context, args, reply, (stream, group) => {
    const { groups } = stream;
    const released = ids.filter((id) => {
      const pending = groups.findPending(group, id);
      if (pending === null && !(isForced && stream.has(id))) return false;
      groups.giveBack(group, id, count(pending?.deliveries ?? 0n), pending);
      return true;
    });
    reply.integer(released.length);
    return released.length === 0 ? null : [];
  });
}

export const releases: readonly WriteSpec[] = [
  writeSpec(
    460,
    'xnack',
    -7,
    {
      group: 'stream',
      level: Level.releasedStreamEntries,
      keys: withKeyUses(oneKey, 'RW update'),
      since: '8.8.0',
      complexity: 'O(N) with N IDs.',
      summary:
        "Releases a group's pending entries, so that any consumer can claim them immediately.",
      syntax: 'key group <SILENT | FAIL | FATAL> IDS numids id [id ...] [RETRYCOUNT count] [FORCE]',
      // A group's first XNACK indexes all its pending entries by delivery time.
      isQuick: () => false,
    },
    (args) => {
      const options = releaseOptionsIn(args);
      return typeof options === 'string' ? options : null;
    },
    xnack,
  ),
];
