/** Kills a leader with many clients, which then all connect to the other nodes at once. */
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { infoField } from '../../lib/peers/cluster.js';
import { dial, followerPorts, type System } from './systems.js';

export const reconnectingClients = 1000;

export interface Reconnects {
  /** From the kill until the last client has written a key. */
  readonly seconds: number;
  readonly elections: number;
}

async function write(socket: Socket): Promise<void> {
  for (;;) {
    socket.write('INCR reconnects\r\n');
    const [reply] = await once(socket, 'data');
    if (String(reply).startsWith(':')) return;
    await sleep(100);
  }
}

export async function measureReconnects(system: System): Promise<Reconnects> {
  const { nodes } = system.cluster!;
  const leader = nodes.find(({ port }) => port === system.ports[0])!;
  const survivor = nodes.find((node) => node !== leader)!;
  const term = () => infoField(survivor.port, 'raft', 'term');
  const sockets: Socket[] = [];
  const open = (port: number) => {
    sockets.push(dial(system, port).on('error', () => {}));
    return write(sockets.at(-1)!);
  };
  for (let count = 0; count < reconnectingClients; count += 50) {
    await Promise.all(Array.from({ length: 50 }, () => open(system.port)));
  }
  const [termBefore, ports, startMs] = [await term(), followerPorts(system), performance.now()];
  await leader.runner.kill();
  await Promise.all(Array.from({ length: reconnectingClients }, (_, at) => open(ports[at % 2]!)));
  const seconds = (performance.now() - startMs) / 1000;
  const elections = (await term()) - termBefore;
  for (const socket of sockets) socket.destroy();
  return { seconds, elections };
}
