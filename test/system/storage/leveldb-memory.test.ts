/** The memory of LevelDB, as Linux reports it. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { LevelDb } from '../../../src/storage/leveldb-database.js';

const MiB = 2 ** 20;
const status = '/proc/self/status';

/** Memory of this process that no file stands behind, in bytes. */
function ownMemory(): number {
  return Number(/^RssAnon:\s+(\d+) kB/m.exec(readFileSync(status, 'latin1'))![1]) * 1024;
}

it('keeps nothing of the batches it wrote', async () => {
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-level-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const database = await LevelDb.open(dir);
  const value = Buffer.alloc(MiB, 7);
  const write = () => database.batch([{ type: 'put', key: Buffer.from('key'), value }], false);
  for (let warmUp = 0; warmUp < 20; warmUp++) await write();
  const before = ownMemory();
  for (let written = 0; written < 100; written++) await write();
  // 100 to 200 MiB where each batch stays until a collection of garbage.
  expect(ownMemory() - before).toBeLessThan(50 * MiB);
  await database.close();
});
