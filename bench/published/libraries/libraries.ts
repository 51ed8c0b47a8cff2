/**
 * `npm run bench -- libraries`: a workload's rate and CPU time on three nodes, compared with Redis
 * and two replicas. All servers sync to disk.
 */
import { setTimeout as rest } from 'node:timers/promises';
import { cpuSeconds } from '../../lib/load/load-result.js';
import { startCluster } from '../../lib/peers/cluster.js';
import type { Peer } from '../../lib/peers/peer.js';
import { appendfsyncAlways, startReplicated, versionOf } from '../../lib/peers/redis.js';
import { printComparison } from '../../lib/results/comparison.js';
import { takeTurns } from '../../lib/results/turns.js';
import { drive, type Running, type Workload } from './workloads.js';

export interface LibrariesOptions {
  readonly rounds: number;
  readonly seconds: number;
  /** For how many seconds each tgcache cluster runs the workload before it is measured. */
  readonly warmUp: number;
  readonly redis: boolean;
  readonly baseline?: string;
}

interface System {
  readonly name: string;
  readonly peer: Peer;
  readonly leaderPid: number;
  readonly running: Running;
}

interface Round {
  readonly perSecond: number;
  readonly leaderMicros: number;
  readonly allMicros: number;
}

/** How long followers and replicas get to catch up before their CPU time is read. */
const catchUpMs = 100;

export async function benchLibraries(workload: Workload, options: LibrariesOptions): Promise<void> {
  const { baseline } = options;
  const systems: System[] = [];
  const add = async (peer: Peer, leaderPid: number): Promise<System> => {
    const running = await workload.start(peer.ports[0]!);
    systems.push({ name: peer.name, peer, leaderPid, running });
    return systems.at(-1)!;
  };
  try {
    const builds = [
      { name: 'tgcache' },
      ...(baseline ? [{ name: 'baseline', dist: baseline }] : []),
    ];
    for (const build of builds) {
      const cluster = await startCluster(build);
      const leader = cluster.nodes.find(({ port }) => port === cluster.ports[0])!;
      await measure(await add(cluster, leader.runner.pid), options.warmUp);
    }
    if (options.redis) {
      const redis = await startReplicated(versionOf('redis-server'), appendfsyncAlways);
      await add(redis, redis.pids()[0]!);
    }
    const run = (system: System) => measure(system, options.seconds);
    const { name, unit } = workload;
    printComparison(name, await takeTurns(systems, options.rounds, run), {
      [`Rate (${unit}s per second)`]: (round) => round.perSecond,
      [`The leader's CPU time per ${unit} (µs)`]: (round) => round.leaderMicros,
      [`All servers' CPU time per ${unit} (µs)`]: (round) => round.allMicros,
    });
  } finally {
    for (const { running, peer } of systems) {
      await running.close();
      await peer.stop();
    }
  }
}

async function measure({ peer, leaderPid, running }: System, seconds: number): Promise<Round> {
  const pids = peer.pids();
  const [leaderBefore, allBefore] = [cpuSeconds([leaderPid], true), cpuSeconds(pids, true)];
  const startMs = performance.now();
  const units = await drive(running, () => performance.now() < startMs + 1000 * seconds);
  const perSecond = (1000 * units) / (performance.now() - startMs);
  await rest(catchUpMs);
  return {
    perSecond,
    leaderMicros: (1e6 * (cpuSeconds([leaderPid], true) - leaderBefore)) / units,
    allMicros: (1e6 * (cpuSeconds(pids, true) - allBefore)) / units,
  };
}
