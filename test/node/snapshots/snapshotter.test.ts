/** Snapshots while entries are applied (requirements 42, 48). */
import { describe, expect, it, vi } from 'vitest';
import { nodeLimits } from '../../../src/node/limits.js';
import { Snapshotter } from '../../../src/node/snapshots/snapshotter.js';
import type { SnapshotWriter } from '../../../src/ports.js';
import type { StateView } from '../../../src/statemachine/state-machine.js';
import { MemoryDisk } from '../../harness/in-memory/memory-disk.js';
import { MemorySnapshotStore } from '../../harness/in-memory/memory-snapshot-store.js';
import { restoredLog, three } from '../../raft/support.js';
import { DriverWorld, settle } from '../consensus/fake-drives.js';

const mib = 1024 * 1024;

class World extends DriverWorld {
  readonly errors: string[] = [];
  streams = 0;
  /** Chunks of the next view. */
  chunks = 0;
  chunkBytes = 8;
  viewsOpen = 0;
  /** The number of event loop iterations that a closed view needs to release its memory. */
  releaseSteps = 0;
  endStream: ((error?: Error) => void) | null = null;
  readonly store = new MemorySnapshotStore(new MemoryDisk());
  readonly snapshotter: Snapshotter;

  loading = false;

  changes = 0;
  slowMs = 0;
  stateBytes = 0;
  maxmemory = 0;
  snapshotBytes = 0;
  cowBytesMax = 64 * mib;
  readonly space = { freeBytes: Number.POSITIVE_INFINITY, own: null, isFull: false };

  /** The log store calls this while only a compaction can free its space. */
  spaceBlocked: (through: number) => void = () => {};

  /** `loadedBytes` is the size of the snapshot with which the node started. */
  constructor(private readonly loadedBytes = 0) {
    super(restoredLog({ configuration: three, terms: new Array(400).fill(1), commit: 401 }));
    this.transport.sendSnapshot = () => {
      this.streams++;
      return new Promise((resolve, reject) => {
        this.endStream = (error) => (error === undefined ? resolve() : reject(error));
      });
    };
    this.logStore.onSpaceBlocked = (listener) => {
      this.spaceBlocked = listener;
    };
    this.snapshotter = new Snapshotter({
      space: this.space,
      groupId: 1,
      driver: this.driver,
      logStore: this.logStore,
      snapshotStore: this.store,
      undo: {
        stage: (meta) => this.store.stage(meta),
        copiedBytes: 0,
        disputedIndexes: [],
        earliest: { index: 0, unixMs: 0 },
      },
      slowMs: () => this.slowMs,
      transport: this.transport,
      clock: this.clock,
      openView: () => this.openView(),
      stateBytes: () => this.stateBytes,
      keyspace: () => ({
        workOwed: false,
        isReleased: false,
        maxmemory: this.maxmemory,
        stats: { snapshotBytes: this.snapshotBytes, allocatedBytes: 0, cowBytesTotal: 0 },
      }),
      cowBytesMax: () => this.cowBytesMax,
      changes: () => this.changes,
      thresholdBytes: () => 64 * mib,
      loadedBytes: this.loadedBytes,
      onDamage: () => {},
      isWrong: () => false,
      isLoading: () => this.loading,
      logger: { info: () => {} },
      onError: (what) => this.errors.push(what),
    });
    this.driver.schedule();
    this.clock.turn();
  }

  private openView(): StateView {
    this.viewsOpen++;
    const next = () => (this.chunks-- > 0 ? new Uint8Array(this.chunkBytes) : null);
    return {
      next,
      giveBack: () => this.releaseSteps-- > 0,
      close: () => {
        this.viewsOpen--;
      },
    };
  }

  /**
   * Counts `entries` entries of 1 MiB from index `from` on. A snapshot is taken where one is due.
   */
  async grow(from: number, entries: number, hasLongValues = false): Promise<void> {
    for (let at = 0; at < entries; at++) this.snapshotter.applied(from + at, mib, hasLongValues);
    this.clock.turn();
    await settle();
  }
}

describe('Snapshotter', () => {
  it('requirement 48: keeps the log above a snapshot on its way, until it arrived', async () => {
    const world = new World();
    const { core } = world.driver;
    Object.defineProperty(core, 'lastApplied', { get: () => applied, configurable: true });
    let applied = 64;
    const peer = { id: 'n3', matchIndex: 0, recentlyActive: true };
    const status = core.status();
    core.status = () => ({ ...status, commitIndex: applied, peers: [peer as never] });
    await world.grow(1, 64);
    expect(world.compactions.at(-1)?.through).toBe(64 - nodeLimits.logTailBytes / mib);
    world.snapshotter.send('n3');
    await settle();
    applied = 192;
    await world.grow(65, 128);
    // The follower's next entry is 65, and the term of entry 64 is needed too.
    expect(world.compactions.at(-1)?.through).toBe(63);
    peer.recentlyActive = false;
    applied = 320;
    await world.grow(193, 128);
    expect(world.compactions.at(-1)!.through).toBeGreaterThan(200);
  });

  it.each([
    ['is current', 300, 268],
    ['is down', 220, 219],
    ['was down when this leader was elected', 0, 204],
    ['lacks more than a snapshot', 100, 268],
  ])('keeps the right tail for a follower that %s', async (_, matchIndex, through) => {
    const world = new World();
    const { core } = world.driver;
    Object.defineProperty(core, 'lastApplied', { get: () => 300 });
    const status = core.status();
    core.status = () => ({ ...status, peers: [{ id: 'n3', matchIndex } as never] });
    Object.assign(world, { chunks: 1, chunkBytes: 64 * mib });
    await world.grow(1, 300);
    expect(world.compactions.at(-1)?.through).toBe(through);
  });

  it.each([
    [300, 32],
    [180, 64],
  ])(
    'with %i MiB free, keeps only a tail that leaves space for the next',
    async (free, through) => {
      const world = new World();
      Object.defineProperty(world.driver.core, 'lastApplied', { get: () => 64 });
      world.space.freeBytes = free * mib;
      world.stateBytes = 64 * mib;
      for (let index = 1; index <= 64; index++) world.snapshotter.applied(index, mib, false);
      void world.snapshotter.takeNow();
      world.stateBytes = 100 * mib;
      expect(world.snapshotter.bytesBeforeNext).toBe((free - 100) * mib);
      await world.grow(65, 0);
      expect(world.compactions.at(-1)?.through).toBe(through);
    },
  );

  it('a reservation only postpones a snapshot until it is about to stop fitting', async () => {
    const world = new World();
    world.stateBytes = 20 * mib;
    world.snapshotter.reserve();
    await world.grow(1, 40);
    for (const [free, isSaving] of [
      [80, false],
      [60, true],
    ] as const) {
      world.space.freeBytes = free * mib;
      world.snapshotter.checkSpace();
      expect(world.snapshotter.isSaving).toBe(isSaving);
    }
  });

  it('does not call a follower that refuses for every heartbeat it answers', async () => {
    const world = new World();
    await world.grow(1, 64);
    world.snapshotter.send('n3');
    await settle();
    world.endStream?.(new Error('refused by the peer'));
    await settle();
    world.snapshotter.send('n3');
    await settle();
    expect([world.streams, world.errors.length]).toEqual([1, 1]);
    world.clock.turn();
    world.snapshotter.send('n3');
    await settle();
    expect(world.streams).toBe(2);
  });

  it('a start knows what a snapshot writes: the first is not due earlier than others', async () => {
    const world = new World(400 * mib);
    await world.grow(1, 199);
    expect(world.snapshotter.info().taken).toBe(0);
    await world.grow(200, 1);
    expect(world.snapshotter.info().taken).toBe(1);
  });

  it.each([
    [0, 64],
    [10, 84],
    [100, 256],
    [400, 712],
  ])('after one of %i MiB, the next is due after %i MiB of long values', async (last, due) => {
    const world = new World(last * mib);
    await world.grow(1, due - 1, true);
    expect(world.snapshotter.info().taken).toBe(0);
    await world.grow(due, 1, true);
    expect(world.snapshotter.info().taken).toBe(1);
  });

  it('is taken when somebody asks, one at a time, and says whether it worked', async () => {
    const world = new World();
    world.changes = 5;
    const taken = world.snapshotter.takeNow();
    expect(world.snapshotter.takeNow()).toBeNull();
    world.clock.turn();
    world.changes = 7;
    expect(world.snapshotter.info().changes).toBe(7);
    expect(await taken).toBe(true);
    expect(world.snapshotter.info().changes).toBe(2);
    expect(world.snapshotter.info().taken).toBe(1);
    expect(await world.store.latest()).not.toBeNull();
    world.store.stage = () => Promise.reject(new Error('no room'));
    const failed = world.snapshotter.takeNow();
    world.clock.turn();
    expect([await failed, world.errors.length]).toEqual([false, 1]);
  });

  it('leaves no part of what is being loaded to the next start', async () => {
    const world = new World();
    world.loading = true;
    await world.grow(1, 100);
    expect(world.snapshotter.info().taken).toBe(0);
    world.loading = false;
    await world.grow(101, 1);
    expect(world.snapshotter.info().taken).toBe(1);
  });

  it('rests after each chunk', async () => {
    const world = new World();
    world.chunks = 2;
    await world.grow(1, 64);
    expect([world.chunks, world.snapshotter.info().taken]).toEqual([1, 0]);
    world.clock.turn();
    await settle();
    expect([world.chunks, world.snapshotter.info().taken]).toEqual([0, 0]);
    world.clock.turn();
    await settle();
    expect([world.viewsOpen, world.snapshotter.info().taken]).toEqual([0, 1]);
  });

  it('does not rest once the log has grown by as much again', async () => {
    const world = new World();
    world.chunks = 3;
    await world.grow(1, 64);
    for (let at = 65; at <= 128; at++) world.snapshotter.applied(at, mib, false);
    world.clock.turn();
    await settle();
    expect([world.chunks, world.snapshotter.info().taken]).toEqual([-1, 1]);
  });

  it('does not rest if the log of a start is that long already', async () => {
    const world = new World();
    world.chunks = 3;
    world.loading = true;
    await world.grow(1, 95);
    world.loading = false;
    await world.grow(96, 1);
    expect([world.chunks, world.snapshotter.info().taken]).toEqual([-1, 1]);
  });

  it('does not rest while that would lead to a temporary file', async () => {
    const world = new World();
    Object.assign(world, { chunks: 10, chunkBytes: mib, snapshotBytes: 10 * mib });
    world.cowBytesMax = 9 * mib;
    await world.grow(1, 64);
    expect(world.chunks).toBe(9);
    // This is just over half of what may change before the file is needed.
    await world.grow(65, 4);
    expect(world.chunks).toBe(4);
  });

  it('gives up what it writes when a newer snapshot was received', async () => {
    const world = new World();
    world.chunks = 3;
    await world.grow(1, 64);
    const ended = world.snapshotter.received(1000);
    world.clock.turn();
    await ended;
    expect([world.viewsOpen, await world.store.latest()]).toEqual([0, null]);
  });

  it('gives up what it writes when the node stops', async () => {
    const world = new World();
    world.chunks = 3;
    await world.grow(1, 64);
    const stopped = world.snapshotter.stop();
    world.clock.turn();
    await stopped;
    expect([world.viewsOpen, await world.store.latest()]).toEqual([0, null]);
  });
});

describe('when an entry keeps the log store from giving back space', () => {
  async function blockedAt(world: World, index: number): Promise<number> {
    world.spaceBlocked(index);
    await world.grow(0, 0);
    return world.snapshotter.info().taken;
  }

  it('a snapshot compacts the tail through that entry, once it is applied', async () => {
    const world = new World();
    Object.defineProperty(world.driver.core, 'lastApplied', { get: () => 20 });
    await world.grow(1, 20);
    expect([await blockedAt(world, 21), await blockedAt(world, 15)]).toEqual([0, 1]);
    expect(world.compactions.at(-1)?.through).toBe(15);
  });

  it('such snapshots are at least a minute apart', async () => {
    const world = new World();
    Object.defineProperty(world.driver.core, 'lastApplied', { get: () => 20 });
    const now = vi.spyOn(world.clock, 'monotonicMs');
    const taken = [];
    for (const ms of [0, 59_000, 60_000]) {
      now.mockReturnValue(ms);
      taken.push(await blockedAt(world, 15));
    }
    expect(taken).toEqual([1, 1, 2]);
  });
});

describe('to keep the journal from filling up, a snapshot', () => {
  function watchWriter(world: World) {
    const writer = {
      write: vi.fn<SnapshotWriter['write']>(async () => {}),
      commit: vi.fn<SnapshotWriter['commit']>(async () => {}),
      abort: async () => {},
    };
    world.store.stage = async () => writer;
    return writer;
  }

  it.each([
    [0, 0, 1],
    [200, 0, 3],
    [1000, 0, 8],
    [500, 1e12, 1],
  ])(
    'that is late, with %i MiB in it and %i free, writes %i chunks at a time',
    async (backlog, room, count) => {
      const world = new World();
      const { write } = watchWriter(world);
      Object.assign(world.logStore, { backlog: { bytes: backlog * mib, roomBytes: room * mib } });
      Object.assign(world, { chunks: 2, stateBytes: 2 * mib });
      await world.grow(1, 64);
      await world.grow(65, 64);
      expect(write.mock.calls.map(([, chunksPerWrite]) => chunksPerWrite)).toEqual([1, count]);
    },
  );

  it.each([
    ['rests while the journal has enough space', 500, 500, true],
    ['stops resting if the journal would fill up first', 500, 100, false],
    ['stops resting if the journal is full', 500, 0, false],
    ['keeps resting if the journal is too small for the state anyway', 150, 30, true],
  ])('%s', async (_, backlog, room, isResting) => {
    const world = new World();
    Object.assign(world, { chunks: 100, chunkBytes: mib, stateBytes: 100 * mib });
    Object.assign(world.logStore, { backlog: { bytes: backlog * mib, roomBytes: room * mib } });
    void world.snapshotter.takeNow();
    await world.grow(0, 0);
    await world.grow(1, 4);
    // A snapshot that rests writes one chunk per iteration.
    expect(world.chunks === 98).toBe(isResting);
  });

  it('compacts the log while its view is still being released', async () => {
    const world = new World();
    world.releaseSteps = 5;
    await world.grow(1, 64);
    expect([world.compactions.length, world.snapshotter.isSaving]).toEqual([1, true]);
  });

  it('compacts the log before the old snapshot is deleted', async () => {
    const world = new World();
    const { commit } = watchWriter(world);
    const removeOld = vi.fn(async () => world.compactions.length);
    Object.assign(world.store, { removeOld });
    await world.grow(1, 64);
    expect(commit).toHaveBeenCalledWith({ keepsOlder: true });
    expect(removeOld).toHaveResolvedWith(1);
  });
});

it('a snapshot is overtaken after half of maxmemory, until it is written', async () => {
  const world = new World();
  const { snapshotter } = world;
  const isOvertakenWith = (mebibytes: number) => {
    world.maxmemory = mebibytes * mib;
    return snapshotter.info().isOvertaken;
  };
  const taken = snapshotter.takeNow();
  snapshotter.applied(1, 100 * mib, false);
  expect([0, 200, 199].map(isOvertakenWith)).toEqual([false, false, true]);
  world.clock.turn();
  await taken;
  expect(isOvertakenWith(199)).toBe(false);
});

it.each([
  [0, 1000],
  [100 * mib, 10_240],
])('with a state of %i bytes, slow entries make a snapshot due after %i ms', (bytes, dueMs) => {
  const world = new World();
  world.stateBytes = bytes;
  const isDueAfter = (ms: number) => {
    world.slowMs = ms;
    world.snapshotter.applied(1, 100, false);
    return world.snapshotter.isSaving;
  };
  expect([isDueAfter(dueMs - 1), isDueAfter(dueMs)]).toEqual([false, true]);
});
