/**
 * Moves a prefix's deadline in each shard whenever this process has accepted a proof, and otherwise
 * tells the shards why it has none. README.md explains how a proof's age becomes a log time.
 */
import { monotonicMs } from '../client/clock.js';
import type { Keyspace } from '../client/keyspace.js';
import type { Agreement } from '../client/source/agreement.js';
import type { Proof } from '../client/source/proofs.js';
import type { RecordLocation } from '../client/source/records.js';
import { clearInterval, setInterval, type Timer } from '../client/timers.js';
import type { Pairing } from './pairing.js';
import { firstRecords } from './prefix.js';

export interface DeadlineKeeperParts {
  readonly keyspace: Keyspace;
  readonly agreement: Pick<Agreement, 'proof' | 'provenOrigin' | 'lagMs' | 'stats'>;
  readonly pairing: Pick<Pairing, 'report'>;
  readonly maxLagMs: number;
  readonly onError: (error: Error) => void;
}

/** This must stay well below `agreedLimits.relayRunningMs`. */
const reportEveryMs = 1000;
/** How long a new proof may wait, which also limits the writes if there are many passes. */
const tick = { shareOfMaxLag: 0.05, msMax: 250 };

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
    const { keyspace, agreement, pairing, maxLagMs } = this.parts;
    const stamp = await pairing.report(key, agreement.stats.cause ?? '', agreement.provenOrigin);
    // Measure the age only now that the stamp has arrived, so that no delay can make it too young.
    const [proven, origin] = [agreement.proof?.get(shard), agreement.provenOrigin];
    if (proven === undefined || origin === null || !stamp.covers(origin)) return;
    const names = [keyspace.fullKey(proven.key), keyspace.prefix];
    const times = [stamp.text, String(Math.ceil(this.proofAgeMs)), String(maxLagMs)];
    await keyspace.write(['TGCACHE', 'RELAY-RENEW', ...names, proven.text, ...times]);
  }

  /** The time since the newest proven pass began. */
  private get proofAgeMs(): number {
    return this.parts.agreement.lagMs;
  }
}
