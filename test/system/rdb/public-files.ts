/**
 * Files that Redis, Valkey and other programs have saved, from their public repositories. They are
 * not part of this one, so tests that read them are skipped where they are missing.
 */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const dir = path.join(root, '../shared/data/rdb');
const list = path.join(dir, 'MANIFEST.tsv');

export interface PublicFile {
  readonly name: string;
  /** Such as `redis 11`. */
  readonly version: string;
  readonly keys: number;
  /** The kinds of its values, as in the file. */
  readonly kinds: readonly number[];
  /** Functions, data of modules and similar. */
  readonly others: string;
  readonly checksum: string;
}

function readList(): readonly PublicFile[] {
  if (!existsSync(list)) {
    console.warn(`skipped: ${list} is not there`);
    return [];
  }
  const rows = readFileSync(list, 'utf8').trim().split('\n').slice(1);
  return rows.map((row) => {
    const cells = row.split('\t');
    const [name = '', , , , , version = '', keys, kinds = '', others = '', checksum = ''] = cells;
    const numbers = kinds === '' ? [] : kinds.split(',').map(Number);
    return { name, version, keys: Number(keys), kinds: numbers, others, checksum };
  });
}

export const publicFiles = readList();

export function readPublicFile({ name }: PublicFile): Buffer {
  return readFileSync(path.join(dir, name));
}
