/** What is deleted gives its space back: LevelDB does not see to that by itself. */
import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { LogStore, SnapshotStore } from '../../src/ports.js';
import { DataDirectory } from '../../src/storage/data-directory.js';
import { blockBytes } from '../../src/storage/journal/journal-record.js';
import type { Layout } from '../../src/storage/layout.js';
import { LevelDb } from '../../src/storage/leveldb/leveldb-database.js';
import { chunkKey } from '../../src/storage/leveldb/leveldb-keys.js';
import { LevelDbLogStore } from '../../src/storage/leveldb/leveldb-log-store.js';
import { append, appendOnly, entryAt, metaAt } from '../harness/conformance/log-store.js';
import { currentLimits, setLimits } from '../harness/set-limits.js';
import { layouts } from './layouts.js';

/** No more than this is free, as far as anybody can tell. */
const disk = vi.hoisted(() => ({ freeBytes: Number.POSITIVE_INFINITY }));
vi.mock('../../src/storage/files.js', async (original) => {
  const real = await original<typeof import('../../src/storage/files.js')>();
  const freeBytes = async (folder: string) =>
    Math.min(disk.freeBytes, await real.freeBytes(folder));
  return { ...real, freeBytes };
});

const MiB = 2 ** 20;
const real = currentLimits();
let dir: string;
beforeEach(() => {
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-space-'));
});
afterEach(() => {
  setLimits(real);
  rmSync(dir, { recursive: true });
});

function megabytesIn(folder: string): number {
  const files = readdirSync(path.join(dir, folder));
  // LevelDB may delete a file meanwhile.
  const bytesOf = (name: string) =>
    statSync(path.join(dir, folder, name), { throwIfNoEntry: false })?.size ?? 0;
  return files.reduce((sum, name) => sum + bytesOf(name), 0) / MiB;
}

const open = (layout?: Layout) =>
  DataDirectory.open(dir, { nodeId: 'n1', durability: 'os', layout });

async function take(store: SnapshotStore, index: number, chunks: number): Promise<void> {
  const writer = await store.stage(metaAt(index, 1), chunks * MiB);
  for (let at = 0; at < chunks; at++) await writer.write(Buffer.alloc(MiB, index));
  await writer.commit();
}

describe('snapshots', () => {
  it('take the space of two at most, however many came before', { tags: 'release' }, async () => {
    const directory = await open();
    const store = await directory.snapshotStore(1);
    for (let index = 1; index <= 20; index++) {
      await take(store, index, 10);
      // Beside it LevelDB's own log, of a size of its write buffer.
      expect(megabytesIn('snapshots')).toBeLessThan(10 + 5);
    }
    await directory.close();
  });

  it('in files leave only the newest one, also after a kill', async () => {
    const files = () => readdirSync(dir).filter((name) => name.startsWith('snapshot-'));
    const directory = await open('files');
    const store = await directory.snapshotStore(1);
    for (const index of [1, 2, 3]) await take(store, index, 2);
    expect(files()).toHaveLength(1);
    await directory.close();
    writeFileSync(path.join(dir, 'snapshot-1-99'), 'the beginning of another one');
    const again = await open();
    const found = await again.snapshotStore(1);
    await found.accept!();
    expect(files()).toHaveLength(1);
    expect(await found.latest()).toEqual(metaAt(3, 1));
    const [replaced] = files();
    await take(found, 5, 2);
    expect(files()).toHaveLength(1);
    expect(files()).not.toContain(replaced);
    await again.close();
  });

  it('that are given up leave nothing', async () => {
    const directory = await open();
    const store = await directory.snapshotStore(1);
    const writer = await store.stage(metaAt(1, 1));
    for (let at = 0; at < 20; at++) await writer.write(Buffer.alloc(MiB));
    await writer.abort();
    expect(megabytesIn('snapshots')).toBeLessThan(5);
    await directory.close();
  });

  it('of a build that left their space behind: a start gives it back', {
    tags: 'release',
  }, async () => {
    const directory = await open();
    await take(await directory.snapshotStore(1), 1, 4);
    await directory.close();
    const database = await LevelDb.open(path.join(dir, 'snapshots'));
    for (const id of [2, 3, 4, 5]) {
      const keys = Array.from({ length: 15 }, (_, at) => chunkKey(1, id, at));
      for (const key of keys) {
        await database.batch([{ type: 'put', key, value: Buffer.alloc(MiB, id) }], { sync: false });
      }
      // Deleted, all but the last: as after a kill in the midst of it.
      const gone = id === 5 ? [] : keys;
      await database.batch(
        gone.map((key) => ({ type: 'del', key }) as const),
        { sync: false },
      );
    }
    await database.close();
    expect(megabytesIn('snapshots')).toBeGreaterThan(50);
    const again = await open();
    const store = await again.snapshotStore(1);
    await store.accept!();
    expect(megabytesIn('snapshots')).toBeLessThan(4 + 5);
    let bytes = 0;
    for await (const chunk of store.read(metaAt(1, 1))) bytes += chunk.length;
    expect(bytes).toBe(4 * MiB);
    await again.close();
  });

  it('need more room if the tables are large', async () => {
    const directory = await open();
    const store = await directory.snapshotStore(1);
    const large = vi.spyOn(LevelDb.prototype, 'tableBytes', 'get').mockReturnValue(16 * MiB);
    disk.freeBytes = 40 * MiB;
    await expect(store.stage(metaAt(1, 1))).rejects.toThrow(/^no space left for a snapshot/);
    large.mockRestore();
    await take(store, 2, 1);
    disk.freeBytes = Number.POSITIVE_INFINITY;
    await directory.close();
  });

  it('of a nearly empty cache fit into the reserve of a full disk', async () => {
    const directory = await open();
    const store = await directory.snapshotStore(1);
    disk.freeBytes = 12 * MiB;
    await (await store.stage(metaAt(1, 1), 3 * MiB)).abort();
    await expect(store.stage(metaAt(1, 1), 4 * MiB)).rejects.toThrow(/^no space left/);
    disk.freeBytes = Number.POSITIVE_INFINITY;
    await directory.close();
  });

  it('are not begun without room for them, and later ones are taken', async () => {
    const directory = await open();
    const store = await directory.snapshotStore(1);
    const staged = store.stage(metaAt(1, 1), Number.MAX_SAFE_INTEGER);
    await expect(staged).rejects.toThrow(
      /^no space left for a snapshot: .* MiB, but only \d+ MiB is free/,
    );
    await take(store, 2, 1);
    expect(await store.latest()).toEqual(metaAt(2, 1));
    await directory.close();
  });
});

it.each(layouts)(
  'a snapshot of unknown length ends before the disk is full, and leaves nothing (%s)',
  async (layout) => {
    const directory = await open(layout);
    const store = await directory.snapshotStore(1);
    const writer = await store.stage(metaAt(1, 1), 0);
    disk.freeBytes = 30 * MiB;
    let written = 0;
    const fill = async () => {
      for (; written < 30; written++) {
        await writer.write(Buffer.alloc(MiB));
        disk.freeBytes -= MiB;
      }
    };
    await expect(fill()).rejects.toThrow(/^no space left for a snapshot/);
    expect(written).toBeGreaterThan(10);
    await writer.abort();
    expect(megabytesIn('snapshots')).toBeLessThan(5);
    expect(readdirSync(dir).filter((name) => name.startsWith('snapshot-'))).toEqual([]);
    disk.freeBytes = Number.POSITIVE_INFINITY;
    await take(store, 2, 1);
    await directory.close();
  },
);

describe('a change of the layout without space', () => {
  afterEach(() => {
    disk.freeBytes = Number.POSITIVE_INFINITY;
  });

  it('is refused, and the directory keeps its layout', async () => {
    await (await open('files')).close();
    disk.freeBytes = 30 * MiB;
    await expect(open('leveldb')).rejects.toMatchObject({
      code: 'STORAGE_FAILED',
      message: expect.stringMatching(/^no space left: .* nothing was changed$/),
    });
    const directory = await open();
    expect(directory.layout).toBe('files');
    await directory.close();
  });

  it('leaves the snapshot where it is, if the disk fills up meanwhile', async () => {
    const before = await open('files');
    await take(await before.snapshotStore(1), 1, 2);
    await before.close();
    const directory = await open('leveldb');
    const store = await directory.snapshotStore(1);
    disk.freeBytes = MiB;
    await expect(store.followLayout!()).rejects.toThrow(/^no space left/);
    let bytes = 0;
    for await (const chunk of store.read(metaAt(1, 1))) bytes += chunk.length;
    expect(bytes).toBe(2 * MiB);
    await directory.close();
  });
});

describe('the log', { tags: 'release' }, () => {
  /** All of it goes through LevelDB: 90 MB, two entries of which are still needed. */
  async function compacted(): Promise<[DataDirectory, LogStore]> {
    setLimits({ journalBytes: blockBytes, journalBytesMax: blockBytes });
    const directory = await open();
    const log = directory.logStore(1);
    await log.load(1e6);
    await log.write(append([]));
    for (let index = 1; index <= 180; index++) {
      // A longer one would stay in the journal.
      await log.write(appendOnly([entryAt(index, 1, 0.49 * MiB)]));
    }
    expect(megabytesIn('log')).toBeGreaterThan(85);
    await log.compact(178, metaAt(179, 1));
    return [directory, log];
  }

  it('gives back what was removed although nothing more comes', { tags: 'release' }, async () => {
    const [directory, log] = await compacted();
    expect(megabytesIn('log')).toBeLessThan(10);
    expect((await log.read(179, 1e9)).map(({ index }) => index)).toEqual([179, 180]);
    await directory.close();
  });

  it('gives back at a start what a kill left of a removal', { tags: 'release' }, async () => {
    const remove = vi.spyOn(LevelDbLogStore.prototype, 'remove').mockResolvedValue();
    const [directory] = await compacted();
    await directory.close();
    remove.mockRestore();
    expect(megabytesIn('log')).toBeGreaterThan(85);
    const again = await open();
    const { entries } = await again.logStore(1).load(1e9);
    expect(entries.map(({ index }) => index)).toEqual([179, 180]);
    expect(megabytesIn('log')).toBeLessThan(10);
    await again.close();
  });
});
