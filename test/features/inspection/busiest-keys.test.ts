/** The busiest keys, merged over three nodes, for those who may read them. */

import { beforeAll, expect, it } from 'vitest';
import type { BusiestKeyPage } from '../../../src/features/inspection/shapes/busiest-keys.js';
import { type Cluster, startCluster } from '../../harness/scenario/index.js';
import { getJson, runAll } from '../http/requests.js';

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster();
});

/** Returns the answer of a node, which must hold the uses at all nodes. */
async function busiestAt(id: string, more = '', user?: string): Promise<BusiestKeyPage> {
  const basic = { authorization: `Basic ${Buffer.from(`${user}:pw`).toString('base64')}` };
  const path = `/v1/busiest-keys${more}`;
  const page = await getJson<BusiestKeyPage>(
    cluster.node(id),
    path,
    user === undefined ? {} : basic,
  );
  expect(page.silent).toEqual([]);
  return page;
}

/** Runs a command several times at a node, as a client that is no browser. */
const run = (id: string, times: number, ...command: readonly string[]) =>
  runAll(cluster.node(id), ...new Array<readonly string[]>(times).fill(command));

const namesIn = ({ keys }: BusiestKeyPage) => keys.map(({ key }) => key);

it('adds the uses at all nodes, whichever node is asked', async () => {
  const leader = cluster.leader.id;
  const ids = cluster.nodes.map(({ id }) => id);
  for (const id of ids) {
    await run(id, 10, 'GET', 'user:1');
    await run(id, 5, 'SET', 'cart/7', 'x');
  }
  await run(leader, 1, 'SET', 'other', 'x');
  await run(leader, 5, 'GET', 'other');
  for (const id of ids) {
    const page = await busiestAt(id);
    expect(namesIn(page)).toEqual(['user%3A1', 'cart%2F7', 'other']);
    const [user, cart] = page.keys;
    expect(user!.readsPerSecond / cart!.writesPerSecond).toBeCloseTo(2, 1);
    expect([user!.writesPerSecond, cart!.readsPerSecond]).toEqual([0, 0]);
    expect(user!.share).toBeCloseTo(30 / 51, 1);
    expect(page.hidden).toBe(0);
  }
  expect(namesIn(await busiestAt('n1', '?count=1'))).toEqual(['user%3A1']);
  expect(namesIn(await busiestAt('n1', '?db=1'))).toEqual([]);
});

it('does not count what the console reads', async () => {
  const console = { 'sec-fetch-site': 'same-origin' };
  for (let nth = 0; nth < 30; nth++) {
    const { status } = await cluster.leader.http('GET', '/v1/keys/other', { headers: console });
    expect(status).toBe(200);
  }
  expect(namesIn(await busiestAt('n1'))).toEqual(['user%3A1', 'cart%2F7', 'other']);
  await run('n2', 30, 'GET', 'other');
  expect(namesIn(await busiestAt('n1'))[0]).toBe('other');
});

it('hides keys that the user may not read', async () => {
  await run('n1', 1, 'ACL', 'SETUSER', 'ann', 'on', '>pw', '~user:*', '+@read', '+type', '+select');
  const page = await busiestAt('n2', '', 'ann');
  expect(namesIn(page)).toEqual(['user%3A1']);
  expect(page.hidden).toBe(2);
});
