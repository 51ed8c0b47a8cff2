/** Builds the rows of a key list, with each key's type, TTL and size. */

import { ReadableKeys } from '../../../server/acl/readable-keys.js';
import { remainingTtlMs } from '../../../server/remaining-ttl.js';
import type { StreamedView } from '../../../statemachine/api/keys.js';
import { typeOfValue } from '../../../statemachine/api/values.js';
import type { Exchange } from '../../http/exchange.js';
import type { NamedRow } from '../../http/long-json.js';
import type { KeyRow } from '../../http/shapes/keys.js';
import { inspectionLimits } from '../limits.js';
import { keyOf } from './key-stats.js';

/** Hides the TTLs and sizes that the user isn't allowed to see. */
export class KeyRows {
  readonly all: NamedRow<Omit<KeyRow, 'key'>>[] = [];
  private nameBytes = 0;
  /** The keys whose TTL the user may see. */
  private readonly timed: ReadableKeys;
  /** The keys whose size the user may see. */
  private readonly measured: ReadableKeys;

  constructor(private readonly exchange: Pick<Exchange, 'caller' | 'server'>) {
    const { caller, server } = exchange;
    const { user } = caller.client.session;
    this.timed = new ReadableKeys(user, server.table.named('pttl')!);
    this.measured = new ReadableKeys(user, server.table.named('memory|usage')!);
  }

  /** Whether the names are so long that the list must end here. */
  get isFull(): boolean {
    return this.nameBytes >= inspectionLimits.httpPageNameBytesMax;
  }

  add(keyspace: StreamedView, record: number): void {
    const key = keyOf(keyspace, record);
    const mayTime = this.timed.has(key, 0, key.length);
    const mayMeasure = this.measured.has(key, 0, key.length);
    this.all.push({
      key,
      fields: {
        type: typeOfValue(keyspace, record).name,
        ...(mayTime ? { ttlMs: remainingTtlMs(this.exchange.server.group, record) } : {}),
        bytes: mayMeasure ? keyspace.charge(record) : null,
      },
    });
    this.nameBytes += key.length;
  }
}
