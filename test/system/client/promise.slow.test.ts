/**
 * Real applications, each a process with a near cache and a replica, on a real cluster that is
 * hurt: nothing they are given is older than promised. With a fault planted into the cache the same
 * test finds it.
 */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  type NearCachesOptions,
  nearCaches,
} from '../../../jepsen-lite/applications/near-caches.js';
import { nemeses } from '../../../jepsen-lite/catalog.js';
import { eviction } from '../../../jepsen-lite/eviction.js';
import { runPhase } from '../../../jepsen-lite/phase.js';
import { type Rig, startRig } from '../../../jepsen-lite/rig.js';
import type { MakeWorkload } from '../../../jepsen-lite/workload.js';
import { Prng } from '../../../src/statemachine/bytes/prng.js';
import { byTier } from '../../harness/tiers/by-tier.js';

let rig: Rig;
beforeAll(async () => {
  const random = new Prng();
  random.seed(20);
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-promise-'));
  const network = 'relays';
  const holdMs = byTier({ usual: 3000, full: 6000 });
  rig = await startRig({
    dir,
    nodes: 3,
    spares: 0,
    set: [],
    network,
    disks: false,
    random,
    holdMs,
  });
});
afterAll(() => rig.stop(true));

async function problems(
  name: string,
  options: NearCachesOptions = {},
  ...others: MakeWorkload[]
): Promise<readonly string[]> {
  const result = await runPhase({
    nemesis: nemeses.find((each) => each.name === name)!,
    workloads: [nearCaches(options), ...others],
    harm: rig.harm,
    name: `${name}:${JSON.stringify(options)}`,
    forward: false,
    electionTimeoutMs: 1000,
    judgesTimes: false,
  });
  console.log(`${name} ${JSON.stringify(options)}: ${result.operations} operations`);
  return result.problems;
}

const harmful = ['kill-leader', 'pause-minority', 'pause-leader', 'partition-leader', 'kill-all'];
it.each(harmful)('holds through %s', async (name) => {
  expect(await problems(name)).toEqual([]);
});

it('detects a cache that misses some changes', async () => {
  expect((await problems('none', { fault: 'deaf' })).join()).toMatch(
    /^application \d: (get|peek) /,
  );
});

it('holds while keys are evicted all the time', async () => {
  const { cluster } = rig.harm;
  await cluster.command(
    await cluster.leader(),
    'CONFIG',
    'SET',
    'maxmemory-policy',
    'allkeys-tlru',
    'maxmemory',
    '300kb',
  );
  expect(await problems('pause-leader', { evicts: true }, eviction)).toEqual([]);
});
