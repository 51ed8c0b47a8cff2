/**
 * Reports protected lists that take much of the memory although no client is waiting for them. They
 * may be replies that arrived after their caller timed out, which nobody will ever read.
 */
import { notice } from '../../group/findings.js';
import type { Finding } from '../../group/node-reports.js';
import { ReadableKeys } from '../../server/acl/readable-keys.js';
import type { Server } from '../../server/server.js';
import { Protection, type StreamedView } from '../../statemachine/api/keys.js';
import { encodePrefix } from '../../statemachine/api/links.js';
import { typeOfValue } from '../../statemachine/api/values.js';
import { waitingLimits } from './limits.js';
import type { WaitQueue } from './wait-queue.js';

/** The lists are reported once they take up this fraction of `maxmemory`. */
const noticedShare = 0.5;
const examplesMax = 3;
const exampleBytesMax = 120;

interface Tally {
  lists: number;
  bytes: number;
  readonly examples: Buffer[];
}

const newTally = (): Tally => ({ lists: 0, bytes: 0, examples: [] });

export class UnreadLists {
  /** The result of the last complete scan. */
  private found = newTally();
  /** The totals of the scan in progress. `record` is the position of the next key to examine. */
  private counting = newTally();
  private record = 0;

  constructor(
    private readonly server: Pick<Server, 'group' | 'acl'>,
    private readonly queue: Pick<WaitQueue, 'hasWaiters'>,
  ) {}

  /** Scans the next few keys. Only the leader does that, because it knows all waiting clients. */
  tick(): void {
    const { group } = this.server;
    const keyspace = group.keyspace();
    if (!group.isLeader || keyspace.isReleased || !isMuch(keyspace, keyspace.protectedBytes)) {
      this.found = newTally();
      return this.restart();
    }
    const end = Math.min(
      keyspace.recordLimit,
      this.record + waitingLimits.unreadListRecordsPerCheck,
    );
    for (; this.record < end; this.record++) this.count(keyspace, this.record);
    if (this.record < keyspace.recordLimit) return;
    this.found = this.counting;
    this.restart();
  }

  private restart(): void {
    this.counting = newTally();
    this.record = 0;
  }

  /** Counts a list if it is protected from eviction because clients have blocked on it before. */
  private count(keyspace: StreamedView, record: number): void {
    if (keyspace.protections.reasonOf(record) !== Protection.waitedFor || !keyspace.isLive(record))
      return;
    if (typeOfValue(keyspace, record).name !== 'list') return;
    const start = keyspace.keyStart(record);
    const name = Buffer.from(
      keyspace.keyBuffer(record).subarray(start, start + keyspace.keyLength(record)),
    );
    if (keyspace.names.hasPrefix(name, 0, name.length)) return;
    if (this.queue.hasWaiters(name.toString('latin1'))) return;
    const { counting } = this;
    counting.lists++;
    counting.bytes += keyspace.charge(record);
    const isExample = counting.examples.length < examplesMax && name.length <= exampleBytesMax;
    if (isExample) counting.examples.push(name);
  }

  notices(): Finding[] {
    const keyspace = this.server.group.keyspace();
    const { lists, bytes, examples } = this.found;
    if (lists === 0 || !isMuch(keyspace, bytes)) return [];
    const names = examples.filter((name) => this.isPublic(name)).map(encodePrefix);
    const such = names.length === 0 ? '' : `, such as ${names.join(', ')},`;
    const percent = Math.round((100 * bytes) / keyspace.maxmemory);
    return [
      notice(
        'unread-lists',
        null,
        `Lists that no client is waiting for${such} take ${percent}% of maxmemory. They can't ` +
          'be evicted, because clients have blocked on them before.',
        "The console's Queues page shows them. If they hold jobs, check their workers. If they " +
          'hold no jobs, but late replies for example, add their pattern to evictable-queues.',
      ),
    ];
  }

  /** Any user may see a notice, so it only names the keys that all of them may read. */
  private isPublic(name: Buffer): boolean {
    return this.server.acl.all.every(
      (user) => !user.enabled || new ReadableKeys(user, null).has(name, 0, name.length),
    );
  }
}

function isMuch({ maxmemory, policy }: StreamedView, bytes: number): boolean {
  return maxmemory > 0 && policy !== 'noeviction' && bytes >= maxmemory * noticedShare;
}
