/** A spare replaces a lost member while clients write, and the member returns as a spare. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TestCluster, waitFor } from '../system/harness.js';
import { missing, Writers } from '../system/writers.js';

let cluster: TestCluster;
beforeAll(async () => {
  // The least time is five election timeouts.
  const set = ['election-timeout-ms=400', 'heartbeat-interval-ms=50', 'replace-after=2'];
  cluster = await TestCluster.start({ set });
});
afterAll(() => cluster?.destroy());

/** Waits until the leader reports this value in INFO raft. */
function reported(field: string, value: string): Promise<true> {
  return waitFor(`${field}:${value}`, async () => {
    const info = await cluster.raft(await cluster.leader());
    return info.get(field) === value || null;
  });
}

it('a spare replaces a lost leader, which becomes a spare when it returns', async () => {
  await cluster.place('n4', [...cluster.joining(), '--spare']);
  cluster.restart('n4');
  await reported('spares', 'n4');
  const writers = new Writers(cluster, 4);
  const lost = await cluster.leader();
  const staying = cluster.ids.filter((id) => id !== lost);
  await cluster.kill(lost);
  await reported('voters', staying.join(','));
  await reported('replaced', lost);
  const logs = staying.map((id) => cluster.log(id)).join('');
  expect(logs).toMatch(
    new RegExp(`${lost} has been unreachable for \\d+ s: the spare n4 replaces it`),
  );

  // The returning node does not know the new member yet, and only the leader can take it back.
  await cluster.changeLeader('n4');
  cluster.restart(lost);
  await reported('spares', lost);
  await reported('replaced', '');
  await writers.stop();
  expect(await missing(cluster, writers.acknowledged)).toEqual([]);
  await cluster.equalDigest();
  expect((await cluster.raft(lost)).get('state')).toBe('learner');
});
