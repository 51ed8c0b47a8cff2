/**
 * Moves a prefix's deadline in each shard whenever this process has accepted a proof, and otherwise
 * tells the shards why it has none. README.md explains how a proof's age becomes a log time.
 */
import { monotonicMs } from '../client/clock.js';
import type { Keyspace } from '../client/keyspace.js';
import type { Agreement } from '../client/source/agreement.js';
import type { Proof } from '../client/source/proofs.js';
import { type RecordLocation, recordLocations } from '../client/source/records.js';
import { clearInterval, setInterval, type Timer } from '../client/timers.js';

export interface DeadlineKeeperParts {
  readonly keyspace: Keyspace;
  readonly agreement: Pick<Agreement, 'proof' | 'lagMs' | 'stats'>;
  readonly maxLagMs: number;
  readonly onError: (error: Error) => void;
}

/** This must stay well below `agreedLimits.relayRunningMs`. */
const reportEveryMs = 1000;
/** How long a new proof may wait, which also limits the writes if there are many passes. */
const tick = { shareOfMaxLag: 0.05, msMax: 250 };

/** Returns one record's location per shard that can have keys under the prefix. */
export function firstRecords(keyspace: Keyspace): RecordLocation[] {
  return recordLocations(keyspace).filter(({ isSecond }) => !isSecond);
}

/** Gives the prefix a deadline in the record's shard if it has none. Returns that shard's stamp. */
export async function report(keyspace: Keyspace, record: string, cause: string): Promise<string> {
  const names = [keyspace.fullKey(record), keyspace.prefix];
  return String(await keyspace.write(['TGCACHE', 'RELAY-REPORT', ...names, cause]));
}

export class DeadlineKeeper {
  private readonly timer: Timer;
  private last: { readonly proof: Proof | null; readonly atMs: number } | null = null;
  /** The shards that haven't answered yet. Each has one update at a time, and delays no other. */
  private readonly busy = new Set<string>();

  constructor(private readonly parts: DeadlineKeeperParts) {
    const tickMs = Math.min(tick.msMax, tick.shareOfMaxLag * parts.maxLagMs);
    this.timer = setInterval(() => this.tick(), tickMs);
  }

  close(): void {
    clearInterval(this.timer);
  }

  private tick(): void {
    const { keyspace, agreement, onError } = this.parts;
    const [{ proof }, nowMs] = [agreement, monotonicMs()];
    if (this.last?.proof === proof && nowMs - this.last.atMs < reportEveryMs) return;
    this.last = { proof, atMs: nowMs };
    for (const location of firstRecords(keyspace)) {
      if (this.busy.has(location.shard)) continue;
      this.busy.add(location.shard);
      void this.update(location)
        .catch(onError)
        .finally(() => this.busy.delete(location.shard));
    }
  }

  private async update({ shard, key }: RecordLocation): Promise<void> {
    const { keyspace, agreement, maxLagMs } = this.parts;
    const stamp = await report(keyspace, key, agreement.stats.cause ?? '');
    // Measure the age only now that the stamp has arrived, so that no delay can make it too young.
    const proven = agreement.proof?.get(shard);
    if (proven === undefined) return;
    const names = [keyspace.fullKey(proven.key), keyspace.prefix];
    const times = [stamp, String(Math.ceil(this.proofAgeMs)), String(maxLagMs)];
    await keyspace.write(['TGCACHE', 'RELAY-RENEW', ...names, proven.text, ...times]);
  }

  /** The time since the newest proven pass began. */
  private get proofAgeMs(): number {
    return this.parts.agreement.lagMs;
  }
}
