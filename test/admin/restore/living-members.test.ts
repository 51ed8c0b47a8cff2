/** A recovery finds out which other members may still run before it makes a new cluster. */
import { createServer } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import { livingMembers } from '../../../src/admin/restore/living-members.js';
import { loneTransport } from '../../../src/assembly/lone-transport.js';
import { SystemClock } from '../../../src/node/time/system-clock.js';
import { nodeConfig } from '../../../src/settings/node-config.js';
import { freePorts } from '../../../src/testing/ports.js';
import { TcpTransport } from '../../../src/transport/tcp-transport.js';
import { helloOf, RecordingHandler } from '../../transport/peer-fixtures.js';

const secret = 'a secret of all nodes';
const self = { ...helloOf('n1'), term: 3, votedFor: null };
const ends: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0)) await end();
});

/** Runs the peer port of a node. Returns the member that the log of n1 knows at this address. */
async function running(id: string, hello = {}) {
  const [port] = await freePorts(1);
  const transport = new TcpTransport({
    nodeId: id,
    listenHost: '127.0.0.1',
    listenPort: port!,
    clock: new SystemClock(),
    secrets: [secret],
  });
  const handler = new RecordingHandler(id);
  handler.hello_ = { ...handler.hello_, ...hello };
  await transport.start(handler);
  ends.push(() => transport.stop());
  return memberAt(id, port!);
}

const memberAt = (id: string, port: number) => ({
  id,
  peerAddress: `127.0.0.1:${port}`,
  incarnation: `incarnation of ${id}`,
});

async function living(members: Parameters<typeof livingMembers>[0], known = secret) {
  const given = { id: 'n1', 'data-dir': 'data', 'cluster-secret': known };
  const options = Object.entries(given).map(([name, value]) => ({ name, value, from: 'test' }));
  const config = nodeConfig(options);
  return livingMembers([memberAt('n1', 1), ...members], config, self, await loneTransport(config));
}

it('names members that answer, and not those that are down or lost their data', async () => {
  const [unused] = await freePorts(1);
  const alive = await running('n2');
  const wiped = await running('n3', { clusterId: null, incarnation: 'new' });
  const replaced = { ...(await running('n9', { incarnation: 'new' })), id: 'n4' };
  const found = await living([alive, wiped, replaced, memberAt('n5', unused!)]);
  expect(found).toEqual([`n2 at ${alive.peerAddress} answers`]);
});

it('takes a process that accepts connections for a member that may run', async () => {
  const [port] = await freePorts(1);
  const server = createServer((socket) => socket.destroy());
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  ends.push(() => server.close());
  const [text, ...others] = await living([memberAt('n2', port!)]);
  expect(text).toMatch(/^n2 at \S+ accepts connections, but doesn't respond like a node \(.+\)$/);
  expect(others).toEqual([]);
  expect(await living([await running('n3')], '')).toEqual([
    expect.stringContaining('this node requires a cluster-secret'),
  ]);
});
