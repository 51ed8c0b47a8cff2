/** Each byte of a table of LevelDB is checked, and nothing that does not belong to the database. */
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { LevelDb } from '../../../src/storage/leveldb/leveldb-database.js';
import { checkTables } from '../../../src/storage/leveldb/leveldb-tables.js';
import { memoryDir } from '../memory-dir.js';

let root: string;
let dir: string;
beforeAll(async () => {
  root = mkdtempSync(path.join(memoryDir, 'tgcache-tables-'));
  dir = path.join(root, 'whole');
  // Each opening makes a table; the fourth merges them.
  for (let round = 0; round < 6; round++) {
    const database = await LevelDb.open(dir, true);
    for (let at = 0; at < 40; at++) {
      const key = Buffer.from(`key ${at * (round + 1)}`);
      const value = Buffer.alloc(at * 100, round);
      await database.batch([{ type: 'put', key, value }], { sync: false });
    }
    await database.close();
  }
});
afterAll(() => rmSync(root, { recursive: true, force: true }));

const tables = () => readdirSync(dir).filter((name) => name.endsWith('.ldb'));

const codeOf = (folder: string) =>
  checkTables(folder).then(
    () => 'whole',
    (error: { code: string }) => error.code,
  );

/** What is said when `change` happened to a copy. */
async function verdict(change: (copy: string) => void): Promise<string> {
  const copy = path.join(root, 'copy');
  rmSync(copy, { recursive: true, force: true });
  cpSync(dir, copy, { recursive: true });
  change(copy);
  return codeOf(copy);
}

describe('the tables of LevelDB', () => {
  it('are whole as they were written, and where there are none', async () => {
    expect(tables().length).toBeGreaterThan(0);
    expect(await verdict(() => {})).toBe('whole');
    expect(await verdict((copy) => rmSync(copy, { recursive: true }))).toBe('whole');
  });

  it('are damaged by one flipped bit, or a lost end', async () => {
    for (const name of tables()) {
      const file = path.join(dir, name);
      const bytes = readFileSync(file);
      // The padding of the footer, in front of its last 8 bytes, means nothing.
      const places = Array.from({ length: 40 }, (_, at) => (at * 7919) % (bytes.length - 48));
      for (const at of [...places, bytes.length - 49, bytes.length - 48, bytes.length - 1]) {
        const changed = Buffer.from(bytes);
        changed[at]! ^= 1 << (at % 8);
        writeFileSync(file, changed);
        expect(await codeOf(dir), `${name} byte ${at}`).toBe('CORRUPT');
      }
      for (const length of [0, 20, bytes.length / 2, bytes.length - 1]) {
        writeFileSync(file, bytes.subarray(0, length));
        expect(await codeOf(dir)).toBe('CORRUPT');
      }
      writeFileSync(file, bytes);
    }
  });

  it('do not count where a crash left them half written', async () => {
    const torn = (copy: string) => writeFileSync(path.join(copy, '000999.ldb'), 'torn');
    expect(await verdict(torn)).toBe('whole');
  });

  it('are left to LevelDB where they are missing, or their list is, but not its name', async () => {
    const [table] = tables();
    expect(await verdict((copy) => rmSync(path.join(copy, table!)))).toBe('whole');
    const list = readdirSync(dir).find((name) => name.startsWith('MANIFEST'));
    expect(await verdict((copy) => rmSync(path.join(copy, list!)))).toBe('whole');
    const change = (to: string) => (copy: string) => writeFileSync(path.join(copy, 'CURRENT'), to);
    expect(await verdict(change(''))).toBe('whole');
    // LevelDB would tell of a file that it cannot open.
    expect(await verdict(change(`${list!.slice(0, 7)}\0`))).toBe('CORRUPT');
  });
});
