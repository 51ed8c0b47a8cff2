/** Files that Redis, Valkey and other programs have saved, from their public repositories. */
import { readFileSync } from 'node:fs';
import { hasOutsideData, readOutsideFile } from '../../../harness/outside-data.js';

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
  const list = readFileSync(new URL('public-files.tsv', import.meta.url), 'utf8');
  const [, ...rows] = list
    .trim()
    .split('\n')
    .map((line) => line.split('\t'));
  return rows.map((cells) => {
    const [name = '', , , , , version = '', keys, kinds = '', others = '', checksum = ''] = cells;
    const numbers = kinds === '' ? [] : kinds.split(',').map(Number);
    return { name, version, keys: Number(keys), kinds: numbers, others, checksum };
  });
}

export const publicFiles = hasOutsideData ? readList() : [];

export function readPublicFile({ name }: PublicFile): Buffer {
  return readOutsideFile(`rdb/${name}`);
}
