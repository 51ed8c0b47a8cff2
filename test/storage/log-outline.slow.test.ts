/** The outline of the log: what LevelDB lost is noticed; what an older build wrote is no damage. */
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { seal, unseal } from '../../src/codec/sealed.js';
import type { LogStore } from '../../src/ports.js';
import { DataDirectory } from '../../src/storage/data-directory.js';
import { Journal } from '../../src/storage/journal/journal.js';
import { type BatchOperation, LevelDb } from '../../src/storage/leveldb/leveldb-database.js';
import { journalKey } from '../../src/storage/leveldb/leveldb-keys.js';
import { storageLimits } from '../../src/storage/limits.js';
import { append, appendOnly, metaAt, range } from '../harness/conformance/log-store.js';
import { memoryDir } from './memory-dir.js';
import { afterAllVerbs } from './unchanged.js';

/** These tests change entries in the journal, where only this layout leaves them. */
const options = { nodeId: 'n1', durability: 'fsync', layout: 'files' } as const;
const key = journalKey(1);
let root: string;
beforeAll(() => {
  root = mkdtempSync(path.join(memoryDir, 'tgcache-outline-'));
});
afterEach(() => vi.restoreAllMocks());
afterAll(() => rmSync(root, { recursive: true, force: true }));

let dirs = 0;
const newDir = () => path.join(root, String(++dirs));

/** The log that a start finds, as "index@term"; then `use` goes on with it. */
async function start(dir: string, use?: (store: LogStore) => Promise<void>): Promise<string> {
  const directory = await DataDirectory.open(dir, options);
  try {
    const store = directory.logStore(1);
    const { entries } = await store.load(1e6);
    await use?.(store);
    return entries.map(({ index, term }) => `${index}@${term}`).join(' ');
  } finally {
    await directory.close();
  }
}

async function inLevelDb<T>(dir: string, use: (database: LevelDb) => Promise<T>): Promise<T> {
  const database = await LevelDb.open(path.join(dir, 'log'));
  try {
    return await use(database);
  } finally {
    await database.close();
  }
}

const named = (dir: string) =>
  inLevelDb(dir, async (database) => Buffer.from((await database.get(key))!));
const name = (dir: string, value: Uint8Array) =>
  inLevelDb(dir, (database) => database.batch([{ type: 'put', key, value }], { sync: true }));

/** As a build that keeps no outline: entries from 3 on are replaced by ones of term 2. */
async function olderBuild(dir: string, salt: string, last: number): Promise<void> {
  const fields = unseal(await named(dir), 'the generations', 3);
  const generations = [];
  for (let at = 0; at < fields.length; at += 2) {
    generations.push({ salt: fields[at] as Uint8Array, through: fields[at + 1] as number });
  }
  const file = path.join(dir, 'journal-1');
  const capacity = storageLimits.journalBytes;
  const journal = await Journal.open({ file, capacity, capacityMax: capacity, fsync: false });
  await journal.recover(generations, 0);
  const next = journal.generationsAfter(2, Buffer.from(salt));
  journal.begin(next, 2);
  await journal.append(range(3, last, 2));
  journal.close();
  const sealed = seal(
    next.flatMap((one) => [one.salt, one.through]),
    3,
  );
  await name(dir, sealed);
}

const truncation = () => append(range(3, 3, 2), { hardState: null, truncateFrom: 3 });

describe('the outline of the log', () => {
  it('tells when LevelDB has lost that entries were replaced', async () => {
    const dir = newDir();
    let before = Buffer.alloc(0);
    await start(dir, async (store) => store.write(append(range(1, 3, 1))));
    await start(dir);
    before = await named(dir);
    await start(dir, (store) => store.write(truncation()));
    await name(dir, before);
    await expect(afterAllVerbs(dir, () => start(dir))).rejects.toMatchObject({
      code: 'CORRUPT',
      message: expect.stringContaining('outline-1 describes a newer log than the one in LevelDB'),
    });
  });

  it('is rebuilt after an older version ran, and then works again', {
    tags: 'release',
  }, async () => {
    const dir = newDir();
    await start(dir, async (store) => store.write(append(range(1, 4, 1))));
    await olderBuild(dir, 'saltsalt', 5);
    const left = await named(dir);
    expect(await start(dir)).toBe('1@1 2@1 3@2 4@2 5@2');
    await start(dir, (store) => store.write(appendOnly(range(6, 6, 3))));
    expect(await start(dir)).toBe('1@1 2@1 3@2 4@2 5@2 6@3');
    const copy = newDir();
    cpSync(dir, copy, { recursive: true });
    // What the older build named is back: LevelDB lost all that came later.
    const lost = {
      code: 'CORRUPT',
      message: expect.stringContaining('newer log than the one in LevelDB'),
    };
    await name(copy, left);
    await expect(afterAllVerbs(copy, () => start(copy))).rejects.toMatchObject(lost);
    await inLevelDb(copy, (database) => database.batch([{ type: 'del', key }], { sync: true }));
    await expect(afterAllVerbs(copy, () => start(copy))).rejects.toMatchObject(lost);
    await olderBuild(dir, 'SALTSALT', 6);
    expect(await start(dir)).toBe('1@1 2@1 3@2 4@2 5@2 6@2');
  });

  it('is missed', async () => {
    const dir = newDir();
    await start(dir, async (store) => store.write(append(range(1, 3, 1))));
    rmSync(path.join(dir, 'outline-1'));
    await expect(afterAllVerbs(dir, () => start(dir))).rejects.toMatchObject({
      code: 'CORRUPT',
      message: expect.stringContaining('outline-1 is missing'),
    });
  });

  it('fits the log wherever a change of it was cut short', async () => {
    const dir = newDir();
    const cuts: string[] = [];
    const batch = LevelDb.prototype.batch;
    const cut = () => {
      cuts.push(newDir());
      cpSync(dir, cuts.at(-1)!, { recursive: true });
    };
    const cutBeside = async (change: () => Promise<void>): Promise<string[]> => {
      vi.spyOn(LevelDb.prototype, 'batch').mockImplementation(async function (
        this: LevelDb,
        operations: BatchOperation[],
        { sync }: { sync: boolean },
      ) {
        cut();
        await batch.call(this, operations, { sync });
        cut();
      });
      await change();
      vi.restoreAllMocks();
      return Promise.all(cuts.splice(0).map((left) => start(left)));
    };
    await cutBeside(async () => {
      expect(await start(dir)).toBe('');
    }).then((found) => expect(new Set(found)).toEqual(new Set([''])));
    await start(dir, async (store) => {
      await store.write(append(range(1, 4, 1)));
      const replaced = await cutBeside(() => store.write(truncation()));
      expect(replaced).toEqual(['1@1 2@1 3@1 4@1', '1@1 2@1']);
      const reset = await cutBeside(() => store.reset(metaAt(2, 1)));
      expect(reset.slice(0, 2)).toEqual(['1@1 2@1 3@2', '']);
    });
  });
});
