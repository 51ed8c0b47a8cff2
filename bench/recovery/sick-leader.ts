/**
 * The rows of `npm run bench -- failover` in which the leader stays alive but is sick, beside etcd
 * and Redis with Sentinel. A client writes new keys at a healthy node, or at the primary that the
 * Sentinels name, and looks for all acknowledged ones in the end.
 */

import { setTimeout as pause } from 'node:timers/promises';
import { hangMs } from '../../test/harness/processes/shared/slow-disks.js';
import { median } from '../lib/load/load-result.js';
import { until } from '../lib/peers/peer.js';
import { isInstalled } from '../lib/peers/redis.js';
import type { System } from '../published/headline/results.js';
import { type Connection, type Servers, starters } from '../published/headline/systems.js';

interface Sickness {
  readonly name: string;
  /** The time after the fault at which the latency is measured. */
  readonly afterMs: number;
  /** Resolves to a function that ends the fault. */
  readonly strike: (servers: Servers) => Promise<() => void>;
}

const sicknesses: readonly Sickness[] = [
  { name: 'sick: hung disk', afterMs: 10_000, strike: (servers) => servers.delayDisk(hangMs) },
  { name: 'sick: disk of 300 ms', afterMs: 30_000, strike: (servers) => servers.delayDisk(300) },
  { name: 'sick: stops for 0.6 s of each second', afterMs: 30_000, strike: keepPausing },
];

const programs: Readonly<Record<System, readonly string[]>> = {
  tgcache: ['cc'],
  etcd: ['etcd', 'strace'],
  sentinel: ['redis-server', 'strace'],
};

/** Writes are sent at a fixed rate. One that waited for each reply would miss the pauses. */
const writeEveryMs = 20;
const measureMs = 3000;

async function keepPausing({ leader }: Servers): Promise<() => void> {
  let step = 0;
  const timer = setInterval(() => leader.signal(step++ % 5 < 3 ? 'SIGSTOP' : 'SIGCONT'), 200);
  return () => {
    clearInterval(timer);
    leader.signal('SIGCONT');
  };
}

/** Measures the rows whose names contain `only`. */
export async function benchSickLeaders(rounds: number, only: string): Promise<void> {
  for (const sickness of sicknesses) {
    for (const system of ['tgcache', 'etcd', 'sentinel'] as const) {
      const row = `${sickness.name}, ${system}`;
      if (!row.includes(only)) continue;
      const missing = programs[system].find((program) => !isInstalled(program));
      if (missing !== undefined) console.log(`${row}: left out, install ${missing}`);
      else
        for (let at = 0; at < rounds; at++) console.log(`${row}: ${await once(system, sickness)}`);
    }
  }
}

class Writer {
  /** The key of a write is its position. `doneAt` is Infinity unless it was acknowledged. */
  readonly writes: { readonly sentAt: number; doneAt: number }[] = [];
  readonly timer = setInterval(() => void this.send(), writeEveryMs);

  constructor(public connection: Connection) {}

  private async send(): Promise<void> {
    const write = { sentAt: performance.now(), doneAt: Number.POSITIVE_INFINITY };
    const key = String(this.writes.push(write) - 1);
    const [{ status }] = await Promise.allSettled([this.connection.write(key)]);
    if (status === 'fulfilled') write.doneAt = performance.now();
  }

  async medianMs(): Promise<number> {
    const from = this.writes.length;
    await pause(measureMs);
    const measured = this.writes.slice(from);
    await pause(1000);
    return median(measured.map(({ sentAt, doneAt }) => doneAt - sentAt));
  }

  /** Returns the longest time without an acknowledgement from `fromAt` until now. */
  longestGapMs(fromAt: number): number {
    const times = this.writes.map(({ doneAt }) => doneAt).filter((at) => at > fromAt);
    const ends = [...times.filter(Number.isFinite), performance.now()].sort((a, b) => a - b);
    return Math.max(...ends.map((at, nth) => at - (ends[nth - 1] ?? fromAt)));
  }
}

async function once(system: System, { afterMs, strike }: Sickness): Promise<string> {
  const servers = await starters[system]('sick');
  const writer = new Writer(servers.connect(servers.followerPort ?? servers.port));
  let heal = () => {};
  try {
    await pause(1000);
    const usualMs = await writer.medianMs();
    heal = await strike(servers);
    const faultAt = performance.now();
    let successor: number | null = null;
    while (successor === null && performance.now() < faultAt + afterMs) {
      await pause(100);
      // A server that does not answer in time is asked again.
      successor = await servers.successor().catch(() => null);
    }
    const leader =
      successor === null
        ? 'the leader stays'
        : `new leader after ${shown(performance.now() - faultAt)}`;
    if (successor !== null && servers.followerPort === null) {
      writer.connection.close();
      writer.connection = servers.connect(successor);
    }
    await pause(Math.max(0, faultAt + afterMs - performance.now()));
    const laterMs = await writer.medianMs();
    const gapMs = writer.longestGapMs(faultAt);
    clearInterval(writer.timer);
    const done = writer.writes.flatMap(({ doneAt }, key) => (Number.isFinite(doneAt) ? [key] : []));
    heal();
    const kept = new Set(await until('the keys', () => writer.connection.keys()));
    const lost = done.filter((key) => !kept.has(String(key))).length;
    return (
      `${leader}, longest gap ${shown(gapMs)}, median ${shown(usualMs)} before and ` +
      `${shown(laterMs)} after ${afterMs / 1000} s, ${lost} of ${done.length} acknowledged lost`
    );
  } finally {
    clearInterval(writer.timer);
    heal();
    writer.connection.close();
    await servers.stop();
  }
}

const shown = (ms: number) =>
  Number.isFinite(ms) ? `${ms.toFixed(ms < 100 ? 1 : 0)} ms` : 'no reply';
