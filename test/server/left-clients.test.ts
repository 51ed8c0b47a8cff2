/**
 * Commands that wait when their client disconnects must not run, because the client sends them
 * again.
 */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { waitFor } from '../system/harness.js';
import { encode, RawClient, startServer, until, type World } from './harness.js';

let world: World;
beforeEach(async () => {
  world = await startServer();
});
afterEach(() => world.stop());

async function ask(client: RawClient, ...words: string[]): Promise<string> {
  client.received = '';
  client.send(encode(...words));
  await client.until(() => client.received.endsWith('\r\n'));
  return client.received;
}

/** A client whose INCR has to wait. */
async function waiting(): Promise<RawClient> {
  const client = await RawClient.open(world.port);
  client.send(encode('INCR', 'n').repeat(2));
  const { clients } = world.server;
  await waitFor('the command to wait', () =>
    [...clients.values()].some(({ stall }) => stall === 'wait') ? true : null,
  );
  return client;
}

describe('a command that waits dies with its connection', () => {
  it.each(['no-leader', 'overloaded'] as const)('while the group says %s', async (refusal) => {
    world.group.refusal = refusal;
    const client = await waiting();
    client.socket.end();
    // A client that has only stopped sending still receives the reply.
    expect(await client.rest()).toMatch(/^(-(CLUSTERDOWN|TRYAGAIN) .*\r\n){2}$/);
    world.group.refusal = null;
    const other = await RawClient.open(world.port);
    expect(await ask(other, 'INCR', 'n')).toBe(':1\r\n');
    other.close();
  });

  it('is refused once, also while an answer before it is still on its way', async () => {
    world.group.held = true;
    const client = await RawClient.open(world.port);
    client.send(encode('GET', 'n'));
    await until(() => world.group.waitingCount === 1);
    world.group.refusal = 'no-leader';
    client.send(encode('INCR', 'n'));
    const [connection] = world.server.clients.values();
    await until(() => connection!.stall === 'wait');
    client.socket.end();
    await until(() => connection!.stall === null);
    world.group.refusal = null;
    // Waiting commands are tried again at the end of the event loop iteration.
    world.group.changed();
    await new Promise<void>((resolve) => setImmediate(() => setImmediate(resolve)));
    world.group.release();
    expect(await client.rest()).toMatch(/^\$-1\r\n-CLUSTERDOWN .*\r\n$/);
    expect(world.group.writes).toBe(0);
  });

  it('while CLIENT PAUSE holds it', async () => {
    const other = await RawClient.open(world.port);
    expect(await ask(other, 'CLIENT', 'PAUSE', '100000', 'WRITE')).toBe('+OK\r\n');
    const client = await waiting();
    client.socket.end();
    await client.until(() => client.closed);
    expect(await ask(other, 'CLIENT', 'UNPAUSE')).toBe('+OK\r\n');
    expect(await ask(other, 'INCR', 'n')).toBe(':1\r\n');
    other.close();
  });
});

it('what can be done at once is done for who sends and ends (printf ... | nc)', async () => {
  const client = await RawClient.open(world.port);
  client.send(encode('INCR', 'n').repeat(2));
  client.socket.end();
  expect(await client.rest()).toBe(':1\r\n:2\r\n');
});
