/** An encrypted connection takes far more memory than a plain one, and a node allows for that. */

import { connect, type TLSSocket } from 'node:tls';
import { expect, it } from 'vitest';
import { temporaryCertificates } from '../../../../bench/lib/peers/certificates.js';
import { infoField, startCluster } from '../../../../bench/lib/peers/cluster.js';
import { ask } from '../../../../bench/lib/peers/peer.js';
import { peakOf } from '../../../../bench/memory/clients/servers.js';
import { contextOf } from '../../../../bench/published/tls/systems.js';

const limit = 512;

/** Resolves with whether the node has accepted the connection. */
function isServed(socket: TLSSocket): Promise<boolean> {
  return new Promise((resolve) => {
    socket.on('data', (reply) => resolve(String(reply) === '+PONG\r\n'));
    socket.on('error', () => resolve(false)).on('close', () => resolve(false));
    socket.write('PING\r\n');
  });
}

it.each([
  ['normal', 2100],
  ['small', 650],
])('a full node with a %s reserve serves %i, within its limit', async (reserve, promised) => {
  const { ca, cert, key } = await temporaryCertificates();
  const set = [
    ...[`memory-limit=${limit}mb`, `memory-reserve=${reserve}`, 'maxmemory=auto'],
    ...[`tls-cert-file=${cert}`, `tls-key-file=${key}`, `tls-ca-cert-file=${ca}`],
    ...['tls-auth-clients=no', 'maxmemory-policy=allkeys-tlru'],
  ];
  const cluster = await startCluster({ name: 'limited', size: 1, set, withTls: true });
  const { id, port, tlsPort, runner } = cluster.nodes[0]!;
  const sockets: TLSSocket[] = [];
  const open = () => connect({ host: '127.0.0.1', port: tlsPort, secureContext: contextOf(ca) });
  try {
    for (let at = 0; (await infoField(port, 'stats', 'evicted_keys')) === 0; at++)
      await ask(port, `SETRANGE k${at} 500000 v`);
    let served = 0;
    while (sockets.length < 5000) {
      const more = Array.from({ length: 10 }, open);
      sockets.push(...more);
      served += (await Promise.all(more.map(isServed))).filter(Boolean).length;
    }
    expect(served).toBeGreaterThanOrEqual(promised);
    expect(peakOf({ role: id, port, pid: runner.pid }).sum).toBeLessThan(limit);
  } finally {
    for (const socket of sockets) socket.destroy();
    await cluster.stop();
  }
});
