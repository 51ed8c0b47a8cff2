/** How much of a disk's free space a node lets writes use. */
import { describe, expect, it } from 'vitest';
import { MiB, snapshotSpareBytes } from '../../../src/limits.js';
import { type SnapshotUse, SpaceWatch } from '../../../src/node/health/space-watch.js';
import type { PeerHello } from '../../../src/ports.js';

const dataBytes = 100 * MiB;

function watching(freeMiB: number, snapshotter: SnapshotUse | null = null) {
  let nowMs = 0;
  const members = [{ id: 'n1' }, { id: 'n2' }, { id: 'n3' }];
  const watch = new SpaceWatch({
    self: 'n1',
    clock: { monotonicMs: () => nowMs },
    readFreeBytes: async () => freeMiB * MiB,
    diskShare: { id: 'ours', nodeCount: 1 },
    voters: () => ['n1'],
    members: () => members,
    snapshotter: () => snapshotter,
    send() {},
    onChange() {},
  });
  const measure = async (unsavedBytes: number | null = null) => {
    nowMs += 10_000;
    watch.tick({ dataBytes, loggedBytes: 0, unmovedBytes: 0, unsavedBytes });
    await new Promise(setImmediate);
    return watch.own!;
  };
  const peerUp = (nodeId: string, diskId?: string) =>
    watch.peerUp({ nodeId, messageKinds: 0, diskId } as PeerHello);
  return { watch, members, measure, peerUp };
}

describe('a snapshot', () => {
  it('that is due gets its space before any writes do', async () => {
    expect(await watching(140).measure()).toMatchObject({ bytesForData: 108 * MiB });
    const due = { unsavedBytes: null as number | null, bytesBeforeNext: 500 * MiB };
    const snapshotter = Object.assign(due, {
      checkSpace() {
        due.unsavedBytes = dataBytes;
      },
    });
    const space = await watching(140, snapshotter).measure();
    expect(space).toMatchObject({ bytesForData: 8 * MiB, isFreeing: true });
  });

  it.each([200, 5000])('in progress leaves space for the next, with %i MiB free', async (free) => {
    const snapshotter = { checkSpace() {}, unsavedBytes: MiB, bytesBeforeNext: 40 * MiB };
    const { bytesForData, bytesForDeletions } = await watching(free, snapshotter).measure(MiB);
    expect(bytesForData).toBe(8 * MiB);
    expect(bytesForDeletions).toBeGreaterThan(150 * MiB);
  });

  it('in progress keeps the spare space without which the store would give up', async () => {
    const { bytesForData, bytesForDeletions } = await watching(100).measure(60 * MiB);
    expect(bytesForData).toBe(8 * MiB);
    expect(40 * MiB - bytesForDeletions).toBeGreaterThan(snapshotSpareBytes(dataBytes) + MiB);
  });
});

describe("a disk's free space", () => {
  it('is divided among the members on it, even while they are down', async () => {
    const { watch, members, measure, peerUp } = watching(300);
    for (const id of ['n2', 'n3']) peerUp(id, 'ours');
    watch.peerDown('n3');
    expect((await measure()).bytesForData).toBe(68 * MiB);
    members.pop();
    await measure();
    expect([watch.freeBytes, watch.diskShare.nodeCount]).toEqual([150 * MiB, 2]);
  });

  it("isn't divided with members that are on another disk, or don't report one", async () => {
    const { watch, measure, peerUp } = watching(300);
    peerUp('n2', 'ours');
    peerUp('n2', 'theirs');
    peerUp('n3');
    await measure();
    expect(watch.freeBytes).toBe(300 * MiB);
  });
});
