/** TGCACHE INPUT. */
import { expect, it } from 'vitest';
import { pass, startCluster } from '../../harness/scenario/index.js';
import { ask, logIn } from '../../harness/scenario/users.js';

it('reports the state of a connection, but only to its own node and user', async () => {
  const cluster = await startCluster();
  const node = cluster.leader;
  const client = await node.connect();
  const handle = String(await client.call('TGCACHE', 'INPUT'));
  const state = () => node.command('TGCACHE', 'INPUT', handle);
  await pass(2000);
  expect(await state()).toEqual(['idle', expect.closeTo(2000, -1)]);
  client.send('*3\r\n$5\r\nBLPOP\r\n$4\r\njo');
  await pass(500);
  expect(await state()).toEqual(['partial', expect.closeTo(500, -1)]);
  const withBytes = await node.command('TGCACHE', 'INPUT', handle, 'withbytes');
  expect(withBytes).toEqual(['partial', expect.any(Number), 21]);
  client.send('bs\r\n$1\r\n0\r\n');
  await pass(100);
  expect(await state()).toEqual(['busy', expect.any(Number)]);

  const other = await logIn(node, 'other');
  expect(await ask(other, `TGCACHE INPUT ${handle}`)).toEqual(['']);
  expect(await cluster.followers[0]!.command('TGCACHE', 'INPUT', handle)).toBeNull();
  expect(await node.command('TGCACHE', 'INPUT', 'nonsense')).toBeNull();
  client.close();
  await pass(100);
  expect(await state()).toEqual(['closed', 0]);
});
