/** Which layout a data directory has, and changes of it that are killed at every step. */
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { directoryToRestore } from '../../src/admin/restore/data-directories.js';
import type { NodeConfig } from '../../src/settings/node-config.js';
import { Settings } from '../../src/settings/settings.js';
import { DataDirectory } from '../../src/storage/data-directory.js';
import { IdentityFile, readLayout } from '../../src/storage/identity-file.js';
import { blockBytes } from '../../src/storage/journal/journal-record.js';
import type { Layout } from '../../src/storage/layout.js';
import { LevelDb } from '../../src/storage/leveldb/leveldb-database.js';
import { KeyKind, kindEnd, kindStart } from '../../src/storage/leveldb/leveldb-keys.js';
import { readSealedFile, writeSealedFile } from '../../src/storage/sealed-file.js';
import { SnapshotFileWriter } from '../../src/storage/snapshot-file.js';
import { append, appendOnly, entryAt, metaAt } from '../harness/conformance/log-store.js';
import { currentLimits, setLimits } from '../harness/set-limits.js';
import { byTier } from '../harness/tiers/by-tier.js';
import { copyStill } from './copy-still.js';
import { memoryDir } from './memory-dir.js';

const real = currentLimits();
const journalBytes = 8 * blockBytes;
const chunks = ['first', 'second', 'third'];
const snapshot = metaAt(8, 1);
const entries = Array.from({ length: 20 }, (_, at) => entryAt(at + 1, 1, 3000));
const compactedThrough = 4;

let root: string;
let dirs = 0;
const newDir = () => path.join(root, String(++dirs));

beforeAll(() => {
  root = mkdtempSync(path.join(memoryDir, 'tgcache-layout-'));
  const journalBytesMax = 8 * journalBytes;
  setLimits({ journalBytes, journalBytesMax, journalMoveBytes: 4 * blockBytes });
});
afterEach(() => vi.restoreAllMocks());
afterAll(() => {
  setLimits(real);
  rmSync(root, { recursive: true, force: true });
});

const open = (dir: string, layout?: Layout) =>
  DataDirectory.open(dir, { nodeId: 'n1', durability: 'os', layout });

async function written(layout?: Layout): Promise<string> {
  const dir = newDir();
  const directory = await open(dir, layout);
  const log = directory.logStore(1);
  await log.load(1e6);
  await log.write(append([]));
  for (const entry of entries) await log.write(appendOnly([entry]));
  const writer = await (await directory.snapshotStore(1)).stage(snapshot, 0);
  for (const chunk of chunks) await writer.write(Buffer.from(chunk));
  await writer.commit();
  await log.compact(compactedThrough, snapshot);
  await directory.close();
  return dir;
}

/** Starts and stops as a node does, checks all data, and returns the layout. */
async function start(dir: string, layout?: Layout): Promise<Layout> {
  const directory = await open(dir, layout);
  try {
    const snapshots = await directory.snapshotStore(1);
    const log = await directory.logStore(1).load(1e9);
    await snapshots.accept!();
    await snapshots.followLayout!();
    const found: string[] = [];
    for await (const chunk of snapshots.read(snapshot)) found.push(Buffer.from(chunk).toString());
    expect(found).toEqual(chunks);
    expect(log.hardState).toMatchObject({ term: 1, votedFor: 'n1' });
    const text = ({ data }: { data: Uint8Array }) => Buffer.from(data).toString('hex');
    expect(log.entries.map(text)).toEqual(entries.slice(compactedThrough).map(text));
    return directory.layout;
  } finally {
    await directory.close();
  }
}

async function keysIn(folder: string, kind: number): Promise<number> {
  const database = await LevelDb.open(folder);
  const { length } = await database.pairs(kindStart(1, kind), kindEnd(1, kind));
  await database.close();
  return length;
}

/** Checks that the data is where the layout has it, and that no copy is left. */
async function expectLayout(dir: string, layout: Layout): Promise<void> {
  const files = readdirSync(dir).filter((name) => name.startsWith('snapshot-')).length;
  const inLevelDb = await keysIn(path.join(dir, 'snapshots'), KeyKind.chunk);
  expect([files, inLevelDb]).toEqual(layout === 'files' ? [1, 0] : [0, chunks.length]);
  if (layout === 'files') return;
  expect(await keysIn(path.join(dir, 'log'), KeyKind.entry)).toBe(
    entries.length - compactedThrough,
  );
  expect(statSync(path.join(dir, 'journal-1')).size).toBeLessThanOrEqual(journalBytes);
}

describe('the layout of a data directory', () => {
  it('is leveldb in a new one', async () => {
    const dir = await written();
    await expectLayout(dir, 'leveldb');
    expect(await start(dir)).toBe('leveldb');
  });

  it('stays files until another one is asked for', async () => {
    const dir = await written('files');
    expect(await start(dir)).toBe('files');
    await expectLayout(dir, 'files');
    expect(statSync(path.join(dir, 'journal-1')).size).toBeGreaterThan(journalBytes);
  });

  it('is files after a release that knows no layouts has written the identity', async () => {
    const dir = await written();
    const identity = path.join(dir, 'identity');
    await writeSealedFile(identity, (await readSealedFile(identity))!.slice(0, 5), { sync: false });
    expect(await start(dir)).toBe('files');
    await expectLayout(dir, 'files');
  });

  it.each([
    [null, undefined, 'leveldb'],
    [null, 'files', 'files'],
    ['files', undefined, 'files'],
    ['files', 'leveldb', 'leveldb'],
  ] as const)('that was %s, restored with storage %s, is %s', async (before, value, after) => {
    const dataDir = before === null ? newDir() : await written(before);
    const settings = new Settings(value ? [{ name: 'storage', value, from: '--set' }] : []);
    const restored = directoryToRestore({ id: 'n1', dataDir, settings } as NodeConfig);
    await restored.begin({ by: 'restore', members: [] }, 0);
    await restored.deleteContents();
    await (await restored.open()).close();
    expect(await readLayout(dataDir)).toBe(after);
  });

  it('of a later release is not guessed', async () => {
    const dir = await written();
    const identity = path.join(dir, 'identity');
    await writeSealedFile(identity, [...(await readSealedFile(identity))!.slice(0, 5), 'x'], {
      sync: false,
    });
    await expect(open(dir)).rejects.toMatchObject({ code: 'UNKNOWN_FORMAT' });
  });
});

/** Returns a list that gets a copy of the directory after each write of any kind. */
function copiesAtEachStep(dir: string): string[] {
  const copies: string[] = [];
  const watch = (type: { prototype: object }, ...methods: string[]) => {
    const prototype = type.prototype as Record<string, (...args: unknown[]) => Promise<unknown>>;
    for (const method of methods) {
      const original = prototype[method]!;
      vi.spyOn(prototype, method).mockImplementation(async function (this: unknown, ...args) {
        const result = await original.apply(this, args);
        copies.push(newDir());
        copyStill(dir, copies.at(-1)!);
        return result;
      });
    }
  };
  watch(IdentityFile, 'save');
  watch(LevelDb, 'batch', 'reclaim');
  watch(SnapshotFileWriter, 'write', 'end');
  return copies;
}

describe.each(
  byTier({ quick: 1 }, [
    ['files', 'leveldb'],
    ['leveldb', 'files'],
  ] as const),
)('a change from %s to %s', (from, to) => {
  it('that is killed at any step is completed by the next start, or can be undone', async () => {
    const dir = await written(from);
    const copies = copiesAtEachStep(dir);
    expect(await start(dir, to)).toBe(to);
    vi.restoreAllMocks();
    await expectLayout(dir, to);
    expect(copies.length).toBeGreaterThan(8);
    for (const copy of copies) {
      const undone = newDir();
      copyStill(copy, undone);
      expect(await start(copy)).toBe(to);
      await expectLayout(copy, to);
      expect(await start(undone, from)).toBe(from);
      await expectLayout(undone, from);
    }
  });
});
