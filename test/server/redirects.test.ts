/** MOVED in the form that clients with a map of the slots need. */
import { beforeEach, expect, it } from 'vitest';
import { type Client, startCluster } from '../harness/scenario/index.js';

const moved = (slot: number) => `-MOVED ${slot} 127.0.0.1:7001\r\n`;
let client: Client;

beforeEach(async () => {
  const cluster = await startCluster({ set: { 'follower-writes': 'redirect' } });
  client = await cluster.node('n2').connect();
});

async function says(sent: string, expected: string): Promise<void> {
  expect(await client.ask(sent, expected.length)).toBe(expected);
}

it('names the slot of the first key, also in a pipeline', async () => {
  await says('SET k v\r\n', moved(7629));
  await says('SET foo v\r\n', moved(12182));
  await says('DEL foo k\r\nSET k v\r\nFLUSHALL\r\n', moved(12182) + moved(7629) + moved(0));
});
