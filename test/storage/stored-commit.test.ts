/** After a crash, the stored commit index never covers an entry that was about to be replaced. */
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import path from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { DataDirectory } from '../../src/storage/data-directory.js';
import { LevelDb } from '../../src/storage/leveldb/leveldb-database.js';
import { append, range } from '../harness/conformance/log-store.js';
import { memoryDir } from './memory-dir.js';

it.each(['leveldb', 'files'] as const)(
  'with storage %s, a write that changes the term, truncates and commits may stop at any batch',
  async (layout) => {
    const root = mkdtempSync(path.join(memoryDir, 'tgcache-commit-'));
    onTestFinished(() => {
      vi.restoreAllMocks();
      rmSync(root, { recursive: true, force: true });
    });
    const open = (dir: string) =>
      DataDirectory.open(dir, { nodeId: 'n1', durability: 'fsync', layout });
    const running = path.join(root, 'running');
    const directory = await open(running);
    const store = directory.logStore(1);
    await store.load(1e6);
    await store.write(
      append(range(1, 4, 1), { hardState: { term: 1, votedFor: null, commit: 2 } }),
    );

    const crashes: string[] = [];
    const { batch } = LevelDb.prototype;
    vi.spyOn(LevelDb.prototype, 'batch').mockImplementation(async function (
      this: LevelDb,
      ...args
    ) {
      await batch.apply(this, args);
      crashes.push(path.join(root, String(crashes.length)));
      cpSync(running, crashes.at(-1)!, { recursive: true });
    });
    const hardState = { term: 2, votedFor: null, commit: 4 };
    await store.write(append(range(3, 4, 2), { hardState, truncateFrom: 3 }));
    vi.restoreAllMocks();
    await directory.close();

    expect(crashes.length).toBeGreaterThanOrEqual(2);
    for (const dir of crashes) {
      const restarted = await open(dir);
      const log = await restarted.logStore(1).load(1e6);
      await restarted.close();
      const committed = log.entries.filter(({ index }) => index <= log.hardState.commit);
      expect(committed.filter(({ index, term }) => index > 2 && term === 1)).toEqual([]);
    }
  },
);
