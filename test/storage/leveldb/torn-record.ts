/** Leaves a closed LevelDB database as a power failure during a `MANIFEST` write would. */
import { appendFile } from 'node:fs/promises';
import path from 'node:path';
import { manifestName } from '../../../src/storage/leveldb/leveldb-tables.js';

const headerBytes = 7;
const bodyBytes = 1200;

/** Appends a record of which only the header (checksum, length and type) reached the disk. */
export async function appendTornRecord(database: string): Promise<void> {
  const record = Buffer.alloc(headerBytes + bodyBytes);
  record.writeUInt32LE(0x12345678, 0);
  record.writeUInt16LE(bodyBytes, 4);
  record.writeUInt8(1, 6);
  await appendFile(path.join(database, (await manifestName(database))!), record);
}
