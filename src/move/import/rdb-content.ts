/** Validates a whole RDB file and collects statistics about it, before anything is imported. */

import { typeOfKind } from '../../statemachine/api/values.js';
import { whyLeftOut } from '../files/rdb-import.js';
import type { LossLedger } from '../losses/loss-ledger.js';
import { loseKey } from '../losses/lost-keys.js';
import { type RdbKey, type RdbOther, RdbReader } from '../rdb/rdb-reader.js';
import { shownKey } from '../rdb/shown-key.js';

/** The memory of a key in addition to its name and value (docs/operate/eviction.md). */
const keyBytes = 56;

export class RdbContent {
  /** The number of keys to import per database. `types` has the number per type. */
  readonly keysIn = new Map<number, number>();
  readonly types = new Map<string, number>();
  /** The content of each `field` record, by name. */
  readonly fields = new Map<string, string>();
  /** The modules that have stored something that is not a key. */
  readonly modules = new Set<string>();
  keys = 0;
  libraries = 0;
  expired = 0;
  /** The number of keys without a TTL. */
  lasting = 0;
  /** When the last key expires, in unix ms. */
  lastDueMs = 0;
  /** What the keys will count towards `maxmemory`, approximately. */
  bytes = 0;
  /** The number of keys whose type isn't supported. */
  leftOut = 0;
  /** Receives each key that will be imported, without its value. */
  onKey: (key: RdbKey) => void = () => {};
  private readonly reader = new RdbReader();

  constructor(
    private readonly isWanted: (database: number, key: Uint8Array) => boolean,
    private readonly nowMs: number,
    /** Records the keys that can't be imported. Null if the import itself will report them. */
    private readonly ledger: LossLedger | null = null,
  ) {}

  /** Throws RdbError if the file is damaged. */
  add(part: Uint8Array): void {
    for (const record of this.reader.read(part)) this.count(record);
  }

  /** Throws RdbError if the file is not complete. */
  end(): void {
    for (const record of this.reader.finish()) this.count(record);
  }

  private count(record: RdbKey | RdbOther): void {
    if (record.type === 'key') this.countKey(record);
    else if (record.type === 'field') this.fields.set(record.name, shownKey(record.content));
    else if (record.type === 'library') this.libraries++;
    else if (record.type === 'module data') this.modules.add(record.name);
  }

  private countKey(record: RdbKey): void {
    const { database, dueMs, key, kind, valueBytes } = record;
    if (!this.isWanted(database, key)) return;
    if (dueMs !== 0 && dueMs <= this.nowMs) {
      this.expired++;
      return;
    }
    const why = whyLeftOut(record);
    if (why !== null) {
      this.leftOut++;
      if (this.ledger !== null) loseKey(this.ledger, database, key, `'${shownKey(key)}' ${why}`);
      return;
    }
    const { name } = typeOfKind(kind, record.module)!;
    this.onKey(record);
    this.keys++;
    this.keysIn.set(database, (this.keysIn.get(database) ?? 0) + 1);
    this.types.set(name, (this.types.get(name) ?? 0) + 1);
    this.bytes += key.length + valueBytes + keyBytes;
    if (dueMs === 0) this.lasting++;
    this.lastDueMs = Math.max(this.lastDueMs, dueMs);
  }
}
