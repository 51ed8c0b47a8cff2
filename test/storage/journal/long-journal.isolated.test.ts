/** A journal that is long for one value, and holds more records than a call takes arguments. */
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it, vi } from 'vitest';
import { Journal } from '../../../src/storage/journal/journal.js';
import type { FoundRecord } from '../../../src/storage/journal/journal-record.js';
import { memoryDir } from '../memory-dir.js';

const records = 140_000;
const bytes = 4096;
const salt = Buffer.from('saltsalt');

/** Half a GiB to write and to read, otherwise. */
vi.mock('../../../src/storage/journal/journal-record.js', async (original) => ({
  ...(await original<typeof import('../../../src/storage/journal/journal-record.js')>()),
  journalRecordsAfter: async (): Promise<FoundRecord[]> =>
    Array.from({ length: records }, (_, nth) => ({
      at: nth * bytes,
      bytes,
      firstIndex: nth + 1,
      lastIndex: nth + 1,
      salt,
      spans: [],
    })),
}));

it('starts with any number of records', async () => {
  const dir = mkdtempSync(path.join(memoryDir, 'tgcache-long-'));
  const file = path.join(dir, 'journal');
  writeFileSync(file, '');
  truncateSync(file, records * bytes);
  const sizes = { capacity: bytes, capacityMax: bytes };
  const journal = await Journal.open({ file, ...sizes, fsync: false });
  await journal.recover([{ salt, through: Number.MAX_SAFE_INTEGER }], 0);
  expect(journal.last).toBe(records);
  await journal.size.stopGrowing();
  journal.close();
  rmSync(dir, { recursive: true });
});
