/** Sentinel clients find the leader by the name that their applications have built in. */
import { expect, it } from 'vitest';
import { startCluster } from '../../harness/scenario/index.js';

it('sentinel-master-name is the name in questions, answers and events', async () => {
  const cluster = await startCluster({ nodes: 2, set: { 'sentinel-master-name': 'mymaster' } });
  const node = cluster.leader;
  const address = (name: string) => node.command('SENTINEL', 'get-master-addr-by-name', name);
  expect(await address('mymaster')).toEqual(['127.0.0.1', '7001']);
  expect(await address('tgcache')).toBeNull();
  expect(String(await node.command('SENTINEL', 'masters'))).toMatch(/^name,mymaster,/);
  await expect(node.command('CONFIG', 'SET', 'sentinel-master-name', 'a b')).rejects.toThrow(
    'without spaces',
  );
  const client = await node.connect();
  client.send('SUBSCRIBE +switch-master\r\n');
  await client.until(() => client.received !== '');
  await cluster.changeLeader();
  await client.until(() => client.received.includes('mymaster 127.0.0.1 7001 127.0.0.1 7002'));
});
