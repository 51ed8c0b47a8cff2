/**
 * Streams one of this node's snapshots in the backup format. The snapshot is written to disk first,
 * so a slow reader doesn't tie up memory, and the state can keep changing. The stream pauses after
 * each piece, as the snapshot writer does, to leave most of the time for clients.
 */

import type { BackupReservation, OpenBackup } from '../../group/group-report.js';
import type { Clock } from '../../ports.js';
import { encodeBackup } from '../../storage/backup-format.js';
import { version } from '../../version.js';
import { nodeLimits } from '../limits.js';
import type { Snapshotter } from './snapshotter.js';
import type { OpenSnapshot } from './stored-snapshots.js';

export interface BackedUpNode {
  readonly self: string;
  readonly clusterId: string;
  readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs' | 'after'>;
}

/** Returns null if the snapshot could not be written. */
export async function openBackup(
  snapshotter: Snapshotter,
  node: BackedUpNode,
): Promise<OpenBackup | null> {
  return backupOf(await snapshotter.open(), node);
}

export function reserveBackup(snapshotter: Snapshotter, node: BackedUpNode): BackupReservation {
  snapshotter.reservations++;
  return {
    get isReady() {
      return !snapshotter.isSaving;
    },
    async fix() {
      const fixed = await snapshotter.fix();
      return fixed && { opened: fixed.opened.then((snapshot) => backupOf(snapshot, node)) };
    },
    end: () => void snapshotter.reservations--,
  };
}

function backupOf(
  snapshot: OpenSnapshot | null,
  { self: node, clusterId, clock }: BackedUpNode,
): OpenBackup | null {
  if (snapshot === null) return null;
  const { meta, bytes, chunks } = snapshot;
  const { lastIncludedIndex: index, lastIncludedTerm: term } = meta;
  const takenAtMs = Math.floor(clock.wallMs());
  const head = { index, term, clusterId, node, version, takenAtMs, bytes };
  const pieces = paced(encodeBackup(head, chunks), clock);
  const close = () => {
    // Close both, because a generator that hasn't started doesn't close its source. Closing
    // `chunks` deletes the snapshot if a newer one has replaced it. An error from that is ignored
    // here, because the next write to the store reports it.
    for (const each of [pieces, chunks]) each.return().catch(() => {});
  };
  return { index, bytes, takenAtMs, pieces, close };
}

async function* paced(
  pieces: AsyncGenerator<Uint8Array, void, void>,
  clock: BackedUpNode['clock'],
): AsyncGenerator<Uint8Array, void, void> {
  let fromMs = clock.monotonicMs();
  for await (const piece of pieces) {
    const restMs = (clock.monotonicMs() - fromMs) * nodeLimits.snapshotPauseFactor;
    yield piece;
    await new Promise<void>((resolve) =>
      clock.after(Math.min(nodeLimits.snapshotRestMsMax, restMs), resolve),
    );
    fromMs = clock.monotonicMs();
  }
}
