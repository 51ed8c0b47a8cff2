/** Imports an RDB, JSON or CSV file, detecting the format from its first bytes. */
import { isRdb } from '../rdb/rdb-reader.js';
import type { FileImport, ImportOptions } from './file-import.js';
import type { KeySender } from './key-sender.js';
import { RdbImport } from './rdb-import.js';
import { TextImport } from './text-import.js';

/** The number of bytes that are needed to recognize the format. */
const firstBytes = 9;

/** Throws FileError if the file is invalid. Errors from reading `parts` are passed on. */
export async function importFile(
  parts: AsyncIterable<Buffer>,
  sender: KeySender,
  options: ImportOptions,
): Promise<void> {
  let file: FileImport | null = null;
  for await (const part of withWholeStart(parts)) {
    file ??= isRdb(part) ? new RdbImport(sender, options) : new TextImport(part, sender, options);
    await file.add(part);
  }
  await file!.end();
}

/** Yields at least one part. The first one is only shorter than `firstBytes` if the file is. */
async function* withWholeStart(parts: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let first: Buffer | null = Buffer.alloc(0);
  for await (const part of parts) {
    if (first === null) yield part;
    else {
      first = Buffer.concat([first, part]);
      if (first.length < firstBytes) continue;
      yield first;
      first = null;
    }
  }
  if (first !== null) yield first;
}
