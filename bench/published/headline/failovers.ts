/**
 * Writes new keys at a fixed rate while the leader fails, and then looks for each acknowledged one
 * at the new leader. The client stays with the old leader until another server names a new one.
 */

import { setTimeout as pause } from 'node:timers/promises';
import { until } from '../../lib/peers/peer.js';
import { type Failover, type Fault, type Headline, lostIn, type System } from './results.js';
import { type Connection, starters } from './systems.js';

export const writesPerSecond = 500;
/** How long the client writes before the fault. */
export const beforeMs = 1500;
/** How long it writes after the new leader has acknowledged a write. */
const afterMs = { kill: 300, cut: 1500 } as const;

/** Redis comes first, so that the chart can show tgcache for as long. */
const measured: Readonly<Record<Fault, readonly System[]>> = {
  kill: ['sentinel', 'tgcache', 'etcd'],
  cut: ['sentinel', 'tgcache'],
};

export async function measureFailovers(rounds: number): Promise<Headline['failovers']> {
  const all: Record<Fault, Partial<Record<System, Failover[]>>> = { kill: {}, cut: {} };
  for (const fault of ['kill', 'cut'] as const) {
    for (let round = 0; round < rounds; round++) {
      for (const system of measured[fault]) {
        const leastMs = fault === 'cut' ? (all.cut.sentinel?.[round]?.endMs ?? 0) : 0;
        const run = await failOver(system, fault, leastMs);
        all[fault][system] = [...(all[fault][system] ?? []), run];
        const lost = `${lostIn(run)} of ${run.writes.length} acknowledged writes lost`;
        console.log(`${fault}, ${system}: ${run.tookMs.toFixed(0)} ms, ${lost}`);
      }
    }
  }
  return all;
}

class PacedWriter {
  /** The time at which each key was acknowledged. */
  readonly acknowledged = new Map<string, number>();
  /** The time of the first acknowledgement on the present connection. */
  firstAt: number | null = null;
  private sent = 0;
  private readonly startedAt = performance.now();
  private readonly timer = setInterval(() => this.sendDue(), 4);

  constructor(public connection: Connection) {}

  moveTo(connection: Connection): void {
    this.connection.close();
    this.connection = connection;
    this.firstAt = null;
  }

  stop(): void {
    clearInterval(this.timer);
  }

  private sendDue(): void {
    const due = ((performance.now() - this.startedAt) * writesPerSecond) / 1000;
    while (this.sent < due) void this.send(`key:${this.sent++}`);
  }

  private async send(key: string): Promise<void> {
    const { connection } = this;
    // Writes are expected to fail during a failover. They do not count as acknowledged.
    const [{ status }] = await Promise.allSettled([connection.write(key)]);
    if (status === 'rejected') return;
    this.acknowledged.set(key, performance.now());
    if (connection === this.connection) this.firstAt ??= performance.now();
  }
}

/** Writes for at least `leastMs` after the fault. */
async function failOver(system: System, fault: Fault, leastMs: number): Promise<Failover> {
  const servers = await starters[system](fault);
  const writer = new PacedWriter(servers.connect(servers.port));
  try {
    await until(`a write at ${system}`, async () => writer.firstAt);
    // The first writes are slow, and are left out of the chart.
    await pause(1000 + beforeMs);
    const faultAt = performance.now();
    servers.strike();
    writer.moveTo(servers.connect(await until(`a new leader of ${system}`, servers.successor)));
    const tookMs = (await until('a write at the new leader', async () => writer.firstAt)) - faultAt;
    const endMs = Math.max(leastMs, tookMs + afterMs[fault]);
    await pause(Math.max(0, faultAt + endMs - performance.now()));
    writer.stop();
    const acknowledged = [...writer.acknowledged];
    const kept = new Set(await writer.connection.keys());
    const writes = acknowledged.map(([key, at]) => ({
      atMs: at - faultAt,
      isLost: !kept.has(key),
    }));
    return { tookMs, endMs, writes };
  } finally {
    writer.stop();
    writer.connection.close();
    await servers.stop();
  }
}
