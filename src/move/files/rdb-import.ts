/**
 * Imports a Redis or Valkey RDB file by sending each key's serialized value in a RESTORE command.
 */
import { FAR_DUE_MAX_MS } from '../../agreed-limits.js';
import { bitmapKind, dumpOf } from '../../statemachine/api/payloads.js';
import { typeOfKind } from '../../statemachine/api/values.js';
import { type RdbKey, type RdbOther, RdbReader } from '../rdb/rdb-reader.js';
import { nameOfKind, whyBitmapIsLeftOut } from '../rdb/value-shapes.js';
import type { FileImport, ImportOptions } from './file-import.js';
import type { KeySender } from './key-sender.js';

/** Returns why a key can't be imported, or null if its type is supported. */
export function whyLeftOut({ kind, module, valueBytes }: RdbKey): string | null {
  if (kind === bitmapKind) return whyBitmapIsLeftOut(valueBytes);
  if (typeOfKind(kind, module) !== null) return null;
  const what = module === null ? nameOfKind(kind) : `a value from the module ${module}`;
  return `is ${what}, which is not supported`;
}

export class RdbImport implements FileImport {
  private readonly reader: RdbReader;
  /** The file's database whose keys are being sent. `refusal` is the error if SELECT failed. */
  private database = -1;
  private refusal: string | null = null;
  /** The number of keys read so far, for `Source.line`. */
  private line = 0;

  constructor(
    private readonly sender: KeySender,
    private readonly options: ImportOptions,
  ) {
    const { databaseOf, isWanted, onGrow, valueBytesMax } = options;
    const wants = (database: number, key: Uint8Array, kind: number, module: string | null) =>
      typeOfKind(kind, module) !== null && databaseOf(database) !== null && isWanted(key);
    this.reader = new RdbReader({ wants, onGrow, valueBytesMax });
  }

  async add(part: Buffer): Promise<void> {
    for (const record of this.reader.read(part)) await this.take(record);
  }

  async end(): Promise<void> {
    for (const record of this.reader.finish()) await this.take(record);
  }

  private take(record: RdbKey | RdbOther): Promise<void> {
    return record.type === 'key' ? this.takeKey(record) : this.takeOther(record);
  }

  private async takeKey(record: RdbKey): Promise<void> {
    const { options, sender } = this;
    const { database, dueMs, isBlessed, key, kind, value } = record;
    const source = { line: ++this.line, key, database };
    const target = options.databaseOf(database);
    if (target === null || !options.isWanted(key)) return;
    if (dueMs !== 0 && dueMs <= options.nowMs()) return sender.expired();
    const leftOut = whyLeftOut(record);
    if (leftOut !== null) return sender.refuse(source, leftOut);
    if (value === null) return sender.refuse(source, 'is longer than proto-max-bulk-len');
    // Copy the value before any `await`, because the reader reuses its buffer.
    const payload = dumpOf(kind, [value], Buffer.allocUnsafe);
    if (database !== this.database) {
      this.refusal = await sender.run('SELECT', String(target));
      this.database = database;
    }
    if (this.refusal !== null) {
      return sender.refuse(source, `is in database ${target}: ${this.refusal}`);
    }
    const replace = sender.keepsKnown ? [] : ['REPLACE'];
    // Cap the expiry time. As a double, Redis's maximum rounds up to a time that RESTORE rejects.
    const due = String(Math.min(dueMs, FAR_DUE_MAX_MS));
    await sender.set(source, ['RESTORE', key, due, payload, 'ABSTTL', ...replace], { isBlessed });
  }

  /**
   * Always ignores a `field`. Without `takesFunctions`, it ignores the other records too, including
   * module data.
   */
  private async takeOther({ type, name, content }: RdbOther): Promise<void> {
    const { line, options, sender } = this;
    if (type === 'field' || !options.takesFunctions) return;
    if (type === 'library') {
      const replace = sender.keepsKnown ? [] : ['REPLACE'];
      const refusal = await sender.run('FUNCTION', 'LOAD', ...replace, content);
      if (refusal !== null) await sender.refuse({ line }, `a function library: ${refusal}`);
    } else if (type === 'module data') {
      await sender.refuse({ line }, `the module ${name} has stored data, which is not supported`);
    } else {
      await sender.refuse(
        { line },
        'functions from a Redis 7.0 release candidate are not supported',
      );
    }
  }
}
