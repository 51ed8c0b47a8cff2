/** INFO skips idle clients and reuses lines, but its values must always be current. */
import { expect, it } from 'vitest';
import { SectionText } from '../../../src/server/commands/info-text.js';
import { pass, startNode } from '../../harness/scenario/index.js';

it.each([
  ['BLPOP jobs 0\r\n', 'blocked_clients'],
  ['WATCH k\r\n', 'watching_clients'],
  ['SUBSCRIBE news\r\n', 'pubsub_clients'],
  ['*2\r\n$3\r\nGET\r\n$9\r\nhalf', 'client_recent_max_input_buffer'],
])('counts an idle client again when it sends %j', async (bytes, field) => {
  const node = await startNode();
  const client = await node.connect();
  await client.call('PING');
  expect(await node.command('INFO')).toContain(`${field}:0`);
  expect([...node.server.activeClients.values()]).toEqual([]);
  client.send(bytes);
  await pass(50);
  expect(await node.command('INFO')).toMatch(new RegExp(`${field}:[1-9]`));
  client.close();
  await pass(50);
  expect(await node.command('INFO')).toContain(`${field}:0`);
});

it('formats fields that change, appear or disappear', () => {
  const text = new SectionText('T');
  const format = (fields: Record<string, string | number>) => text.format(Object.entries(fields));
  expect(format({ a: 1, b: 2 })).toBe('# T\r\na:1\r\nb:2\r\n');
  expect(format({ a: 1 })).toBe('# T\r\na:1\r\n');
  expect(format({ a: 1, b: 2 })).toBe('# T\r\na:1\r\nb:2\r\n');
  expect(format({ c: 1, b: 'é' })).toBe('# T\r\nc:1\r\nb:\xc3\xa9\r\n');
});

it('shows the memory of a write, and a changed setting, immediately', async () => {
  const client = await (await startNode()).connect();
  expect(await client.call('INFO')).toContain('used_memory:0');
  await client.call('SET', 'k', 'v');
  expect(await client.call('INFO')).not.toContain('used_memory:0');
  await client.call('CONFIG', 'SET', 'maxmemory-clients', '64mb');
  expect(await client.call('INFO')).toContain('maxmemory_clients_human:64.00M');
});
