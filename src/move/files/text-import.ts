/**
 * Imports a JSON or CSV file by decoding it, splitting it into records and sending their commands.
 */

import { limits } from '../../limits.js';
import { bytesOf } from '../../resp/words.js';
import { FileError } from '../file-error.js';
import { AnyRecords } from './any-records.js';
import { Base64Value } from './base64-value.js';
import { decoderOf } from './encodings.js';
import type { FileImport, ImportOptions } from './file-import.js';
import type { FileRecord } from './file-records.js';
import type { KeySender } from './key-sender.js';
import { commandIn, isBlessedIn } from './record-commands.js';

export class TextImport implements FileImport {
  private readonly records: AnyRecords;
  private readonly decode: (part?: Buffer) => Buffer;

  /**
   * `first` is the file's first part, which is only used to detect the encoding. Throws FileError
   * if the file isn't text, or if database 0 isn't selected for import.
   */
  constructor(
    first: Buffer,
    private readonly sender: KeySender,
    private readonly options: ImportOptions,
  ) {
    const { databaseOf, onGrow, valueBytesMax } = options;
    if (databaseOf(0) === null) {
      throw new FileError('only RDB files can have keys outside database 0');
    }
    this.decode = decoderOf(first);
    // Reserve memory for the longest record that we parse at once. A base64 value may be longer,
    // and reports its own memory through `onGrow`.
    onGrow(limits.httpJsonBytesMax);
    this.records = new AnyRecords(new Base64Value(valueBytesMax, onGrow));
  }

  async add(part: Buffer): Promise<void> {
    for (const record of this.records.read(this.decode(part))) await this.take(record);
  }

  async end(): Promise<void> {
    for (const record of this.records.read(this.decode())) await this.take(record);
    for (const record of this.records.end()) await this.take(record);
  }

  private async take({ line, fields }: FileRecord): Promise<void> {
    const { sender } = this;
    if (typeof fields === 'string') return sender.refuse({ line }, fields);
    let command: ReturnType<typeof commandIn>;
    let isBlessed: boolean;
    try {
      command = commandIn(fields, sender.keepsKnown);
      isBlessed = isBlessedIn(fields);
    } catch (error) {
      return sender.refuse({ line }, (error as Error).message);
    }
    if (this.options.isWanted(bytesOf(command[1]!)))
      await sender.set({ line }, command, { isBlessed });
  }
}
