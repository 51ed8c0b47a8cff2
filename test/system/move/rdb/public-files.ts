/** Files that Redis, Valkey and other programs have saved, from their public repositories. */
import { readShared, sharedTable } from '../../../harness/processes/shared-data.js';

export const listOfFiles = 'rdb/MANIFEST.tsv';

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
  const [, ...rows] = sharedTable(listOfFiles);
  return rows.map((cells) => {
    const [name = '', , , , , version = '', keys, kinds = '', others = '', checksum = ''] = cells;
    const numbers = kinds === '' ? [] : kinds.split(',').map(Number);
    return { name, version, keys: Number(keys), kinds: numbers, others, checksum };
  });
}

export const publicFiles = readList();

export function readPublicFile({ name }: PublicFile): Buffer {
  return readShared(`rdb/${name}`);
}
