/** The password of the default user, where each node is started with another one. */
import { startLocal } from 'tgcache/testing';
import { expect, it } from 'vitest';
import { full } from '../full.js';
import { PlainClient } from '../system/plain-client.js';

it.runIf(full)('a password of ACL SETUSER replaces requirepass on all nodes for good', async () => {
  await using cluster = await startLocal({ nodes: 3, settings: { requirepass: 'old' } });
  const ports = cluster.urls.map((url) => Number(new URL(url).port));
  const accepted = async (port: number) => {
    const client = new PlainClient([port], port);
    const answers = [await client.command('AUTH', 'old'), await client.command('AUTH', 'new')];
    client.close();
    return answers.map((answer) => answer === 'OK');
  };
  for (const port of ports) expect(await accepted(port)).toEqual([true, false]);
  const admin = new PlainClient(ports, ports[0]!);
  expect(await admin.command('AUTH', 'old')).toBe('OK');
  const words = ['ACL', 'SETUSER', 'default', 'resetpass', '>new'];
  expect(await admin.command(...words)).toBe('OK');
  admin.close();
  for (const port of ports) expect(await accepted(port)).toEqual([false, true]);
  await cluster.restart(cluster.nodes[1]!);
  expect(await accepted(ports[1]!)).toEqual([false, true]);
});
