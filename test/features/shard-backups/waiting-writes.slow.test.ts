/** How long a backup of all shards delays writes, in virtual time. */
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { ownSlots } from '../../../src/statemachine/api/shards.js';
import { tagOfSlot } from '../../../src/statemachine/api/slots.js';
import { MemorySnapshotStore } from '../../harness/in-memory/memory-snapshot-store.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { now, pass } from '../../harness/scenario/index.js';
import { scenario, testRegion } from '../../harness/scenario/scenario.js';
import type { ScenarioNode } from '../../harness/scenario/scenario-node.js';
import { startShards, stateOf } from '../../harness/scenario/shards.js';
import { Desk, nodesOf } from './backup-tools.js';

beforeEach(hostApplications);

const roundTripMs = 40;
/** Each step whose cost depends on a shard's size takes this long. */
const slowStepMs = 400;

/** Makes nodes slow to save a snapshot, as they are with many keys. */
function slowDownSnapshots() {
  const { stage } = MemorySnapshotStore.prototype;
  const spy = vi.spyOn(MemorySnapshotStore.prototype, 'stage');
  onTestFinished(() => spy.mockRestore());
  return spy.mockImplementation(async function (this: MemorySnapshotStore, meta) {
    await pass(slowStepMs);
    return stage.call(this, meta);
  });
}

it('writes wait for a few round trips, however long it takes to save the shards', async () => {
  const shards = (await startShards(2, { isSpread: true })).slice(0, 2);
  for (const { region } of shards.flatMap(({ nodes }) => nodes)) {
    scenario().setDistance(testRegion, region, roundTripMs / 2);
  }
  let [longestMs, isOver] = [0, false];
  const write = async (node: ScenarioNode, key: string) => {
    const client = await node.connect();
    while (!isOver) {
      const fromMs = now();
      expect(await client.call('SET', key, 1)).toBe('OK');
      longestMs = Math.max(longestMs, now() - fromMs);
    }
  };
  const writers = shards.flatMap((shard) => {
    const key = tagOfSlot(ownSlots(stateOf(shard))[0]![0]);
    return [shard.leader, shard.followers[0]!].map((node) => write(node, key));
  });
  await pass(5 * roundTripMs);
  const usualMs = longestMs;

  const snapshots = slowDownSnapshots();
  const desk = new Desk();
  desk.onPiece = (file) => pass(file === 'manifest.json' ? 0 : slowStepMs);
  const backup = desk.backUp(nodesOf(shards[0]!)).finally(() => (isOver = true));
  await Promise.all([backup, ...writers]);

  expect(snapshots).toHaveBeenCalledTimes(2);
  expect(desk.files.size).toBe(3);
  // The hold covers the reply to HOLD, all of FIX and the request for RELEASE: two round trips.
  // Within FIX, a follower also has to catch up with its leader.
  expect(longestMs - usualMs).toBeGreaterThan(roundTripMs / 2);
  expect(longestMs - usualMs).toBeLessThan(3 * roundTripMs);
});
