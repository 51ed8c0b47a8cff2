/** Starts nodes with stall-probe.ts, and reads what it has recorded. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type BenchNode, type Cluster, startCluster } from '../../lib/peers/cluster.js';
import { type Stall, stallsFile } from './stall-probe.js';

/** A value of `snapshot-threshold-bytes` with which the log causes no snapshot. */
export const never = '1024gb';
const stallMsAim = 20;
const preload = new URL('./stall-probe-preload.js', import.meta.url).href;

export function startProbedCluster(size = 3): Promise<Cluster> {
  return startCluster({
    name: 'tgcache',
    size,
    set: [`snapshot-threshold-bytes=${never}`],
    nodeFlags: () => ['--import', preload],
  });
}

export function readStalls(node: BenchNode): Stall[] {
  const file = path.join(node.runner.dir, stallsFile);
  const lines = existsSync(file) ? readFileSync(file, 'utf8').trim().split('\n') : [];
  return lines.filter((line) => line !== '').map((line) => JSON.parse(line) as Stall);
}

/**
 * Late is what clients see. Computing is the program's own part. The rest is the machine's: waiting
 * for a CPU, or for a lock whose holder, a thread of the pool, waits for one.
 */
export function stallLine(node: BenchNode): string {
  const stalls = readStalls(node);
  const by = (pick: (stall: Stall) => number): Stall | undefined =>
    [...stalls].sort((a, b) => pick(b) - pick(a))[0];
  const [late, computing] = [by(({ lateMs }) => lateMs), by(({ computingMs }) => computingMs)];
  if (late === undefined || computing === undefined) return 'no stall';
  const over = stalls.filter(({ computingMs }) => computingMs > stallMsAim).length;
  return (
    `most late: ${describe(late)}; most computing: ${describe(computing)}, ${over} over ` +
    `${stallMsAim} ms`
  );
}

function describe({ lateMs, computingMs, waitingMs }: Stall): string {
  return (
    `${lateMs.toFixed(1)} ms (computing ${computingMs.toFixed(1)}, waiting for a CPU ` +
    `${waitingMs.toFixed(1)})`
  );
}

export function clearStalls({ nodes }: Cluster): void {
  for (const { runner } of nodes) writeFileSync(path.join(runner.dir, stallsFile), '');
}
