/**
 * Registers the history of recent removals as a part of the state machine, and defines TGCACHE
 * FENCE. Guarded fills use this history to refuse values that were invalidated while being
 * computed. A snapshot stores it as a line of JSON with the fences and the ring buffers' lengths,
 * followed by the ring buffers' bytes.
 */

import { Level } from '../../../levels.js';
import { mix } from '../../bytes/fingerprints.js';
import { latin1Bytes, latin1Text, textOfBytes } from '../../bytes/latin1.js';
import { corrupt } from '../../keyspace/snapshots/snapshot-format.js';
import type { RemovalHistory } from '../../keyspace/state/removal-history.js';
import type { WriteSpec } from '../../specs/command-spec.js';
import { noCheck, noKeys, writeSpec } from '../../specs/spec-helpers.js';
import type { Part, PartHost, PartView } from '../part.js';
import { ChunkedText, tableView } from '../text-chunks.js';

const chunkKind = 104;

/**
 * `index` is the last applied log entry. A fence invalidates all keys under a prefix, and is stored
 * with the index of the entry that set it.
 */
interface Head {
  readonly index: number;
  readonly lengths: readonly number[];
  readonly fences: readonly (readonly [index: number, prefix: string])[];
  /** The number of real removals, if they are listed separately. */
  readonly realCount?: number;
}

/**
 * The history's ring buffers: for each recent entry, the newest key version and the number of
 * removals so far, and then the hashes and versions of all removals and of the real ones.
 */
const ringsOf = ({ versions, removalCounts, all, real }: RemovalHistory) => [
  versions,
  removalCounts,
  all.hashes,
  all.versions,
  real.hashes,
  real.versions,
];

/** Returns how many rings a snapshot has. Each level that added some kept the earlier bytes. */
function storedRingCount({ hasRealRemovals, all }: RemovalHistory): number {
  if (hasRealRemovals) return 6;
  return all.versions.length > 0 ? 4 : 3;
}

function openView(history: RemovalHistory): PartView {
  if (!history.hasBegun) return tableView(chunkKind, 0, []);
  const stored = ringsOf(history).slice(0, storedRingCount(history));
  const rings = stored.map((ring) => new Uint8Array(ring.copy().buffer));
  const head: Head = {
    index: history.index,
    lengths: rings.map(({ length }) => length),
    fences: history.fences.map(({ index, prefix }) => [index, latin1Text(prefix)]),
    ...(history.hasRealRemovals && { realCount: history.real.count }),
  };
  const line = `${JSON.stringify(head)}\n`;
  function* texts() {
    yield line;
    for (const bytes of rings) yield textOfBytes(bytes, 0, bytes.length);
  }
  return tableView(
    chunkKind,
    head.lengths.reduce((sum, each) => sum + each, line.length),
    texts(),
  );
}

class HistoryRestorer extends ChunkedText {
  finish(length: string | null, { keyspace: { history } }: PartHost): RemovalHistory {
    const { text } = this;
    if (text.length !== Number(length ?? 0)) throw corrupt('history of removals');
    if (text === '') return history;
    let at = text.indexOf('\n') + 1;
    const head = JSON.parse(text.slice(0, at)) as Head;
    history.index = head.index;
    for (const [index, prefix] of head.fences)
      history.fences.push({ index, prefix: latin1Bytes(prefix) });
    for (const [nth, ring] of ringsOf(history).entries()) {
      const bytes = latin1Bytes(text.slice(at, at + (head.lengths[nth] ?? 0)));
      for (const value of new Int32Array(bytes.buffer)) ring.push(value);
      at += bytes.length;
    }
    history.all.count = history.removalCounts.at(0);
    history.hasRealRemovals = head.realCount !== undefined;
    history.real.count = head.realCount ?? 0;
    return history;
  }
}

export const fenceSpec: WriteSpec = {
  ...writeSpec(
    473,
    'fence',
    3,
    {
      keys: { ...noKeys, prefixAt: 2 },
      group: 'generic',
      flags: ['fast', 'noscript', 'no_multi'],
      since: '7.2.4',
      level: Level.guardedFills,
      summary:
        'Refuses all guarded fills under a prefix whose positions are older than this command.',
      syntax: 'prefix',
    },
    noCheck,
    ({ keyspace }, args, reply) => {
      keyspace.history.fence(args.view(2));
      keyspace.listener?.fenced?.(args.view(2));
      reply.ok();
    },
  ),
  container: 'tgcache',
};

export const historyPart: Part<RemovalHistory> = {
  commands: [fenceSpec],
  create: ({ keyspace }) => keyspace.history,
  stored: {
    name: 'removal-history',
    chunkKind,
    openView,
    restorer: () => new HistoryRestorer(chunkKind),
    fingerprint: ({ fences }) => mix(fences.length, fences.at(-1)?.index ?? 0),
  },
  beginLog: (history) => history.clear(),
};
