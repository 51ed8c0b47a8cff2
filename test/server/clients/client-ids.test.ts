/** Behind a proxy, the connections of one program can reach different nodes. */
import { expect, it } from 'vitest';
import { startCluster } from '../../harness/scenario/index.js';

it('REDIRECT refuses the id of a client at another node, and takes one at its own', async () => {
  const cluster = await startCluster();
  const [here, there] = [cluster.node('n2'), cluster.node('n3')];
  const own = Number(await (await here.connect()).call('CLIENT', 'ID'));
  const foreign = Number(await (await there.connect()).call('CLIENT', 'ID'));
  const reader = await here.connect();
  const redirect = (id: number) => reader.call('CLIENT', 'TRACKING', 'ON', 'REDIRECT', id);
  await expect(redirect(foreign)).rejects.toThrow('open both connections to the same node');
  expect(await redirect(own)).toBe('OK');
  expect(Math.max(own, foreign)).toBeLessThan(2 ** 31);
});
