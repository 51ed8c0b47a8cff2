/** How long a failover takes if the leader goes silent. docs/guarantees.md quotes the results. */
import { expect, it } from 'vitest';
import { tickMs } from '../../src/node/time/ticker.js';
import { byTier } from '../harness/tiers/by-tier.js';
import { Cluster } from './cluster.js';

const seeds = byTier({ usual: 300, full: 3000 });
/** The default settings. */
const config = { electionTicks: 1000 / tickMs, heartbeatTicks: 100 / tickMs };

/** Returns the time in ms from the fault until a new leader has committed an entry. */
function measureFailover(seed: number, voters: number): number {
  // Messages and disk writes take up to a tick, so the votes are split now and then.
  const cluster = new Cluster({ seed, voters, config, delayMax: 2, writeDelayMax: 2 });
  const run = (what: string, holds: () => boolean) => cluster.until(what, 10_000, holds) * tickMs;
  run('first leader', () => cluster.leader?.readyToServe === true);
  cluster.run(config.heartbeatTicks + cluster.random(config.heartbeatTicks));
  const old = cluster.leader!;
  const node = cluster.nodes.find(({ core }) => core === old)!;
  cluster.propose(node);
  cluster.isolate(node.id);
  return run('new leader', () => cluster.leader !== old && cluster.leader?.readyToServe === true);
}

it.each([3, 5])(
  'with %i nodes, a silent leader is usually replaced within two seconds',
  (voters) => {
    const times = Array.from({ length: seeds }, (_, at) => measureFailover(at + 1, voters));
    const shareWithin = (ms: number) => times.filter((time) => time <= ms).length / seeds;
    expect(shareWithin(1500)).toBeGreaterThan(0.5);
    expect(shareWithin(2000)).toBeGreaterThanOrEqual(0.98);
    expect(shareWithin(4000)).toBe(1);
  },
);
