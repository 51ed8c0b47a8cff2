/** A TLS connection takes far more memory than a plain one, and a node allows for that. */
import { once } from 'node:events';
import { Agent, get } from 'node:https';
import { connect, createSecureContext, type TLSSocket } from 'node:tls';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { peakOf } from '../../../../bench/memory/clients/servers.js';
import { freePorts, TestCluster, waitFor } from '../../../harness/processes/clusters.js';
import { makeTemporaryDir, removeDir } from '../../../harness/processes/shared/runner.js';
import { makeAuthority, writePem } from '../../../net/certificates.js';

const limit = 512;

async function startNode(reserve: string) {
  const [dir, authority] = [makeTemporaryDir(), await makeAuthority()];
  onTestFinished(() => removeDir(dir));
  const { ca, cert, key } = writePem(dir, { ca: authority.cert, ...(await authority.issue()) });
  const [tlsPort, httpPort] = (await freePorts(2)) as [number, number];
  const set = [
    ...[`memory-limit=${limit}mb`, `memory-reserve=${reserve}`, 'maxmemory=auto'],
    ...[`tls-cert-file=${cert}`, `tls-key-file=${key}`, `tls-ca-cert-file=${ca}`],
    ...[`tls-port=${tlsPort}`, 'tls-auth-clients=no', 'http-tls=yes'],
    'maxmemory-policy=allkeys-tlru',
  ];
  const cluster = await TestCluster.start({ nodes: 1, set, httpPort: () => httpPort });
  onTestFinished(() => cluster.destroy());
  const secureContext = createSecureContext({ ca: authority.cert });
  const [port, { pid }] = [cluster.port('n1'), cluster.runner('n1')];
  return { port, tlsPort, httpPort, pid, secureContext };
}

async function fill(port: number): Promise<void> {
  const redis = new Redis(port, '127.0.0.1');
  const value = Buffer.alloc(500_000, 'v');
  for (let at = 0; /^evicted_keys:0\b/m.test(await redis.info('stats')); at++)
    await redis.set(`k${at}`, value);
  redis.disconnect();
}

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
  const { port, tlsPort, pid, secureContext } = await startNode(reserve);
  const sockets: TLSSocket[] = [];
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
  });
  const open = () => connect({ host: '127.0.0.1', port: tlsPort, secureContext });
  await fill(port);
  let served = 0;
  while (sockets.length < 2 * promised) {
    const more = Array.from({ length: 10 }, open);
    sockets.push(...more);
    served += (await Promise.all(more.map(isServed))).filter(Boolean).length;
  }
  expect(served).toBeGreaterThanOrEqual(promised);
  expect(peakOf({ role: 'node', port, pid }).sum).toBeLessThan(limit);
});

it('closes idle HTTPS connections as the cache fills, and still answers probes', async () => {
  const { port, httpPort, secureContext } = await startNode('small');
  const ask = async (path: string, agent: Agent) => {
    const [response] = await once(
      get({ host: '127.0.0.1', port: httpPort, path, agent }),
      'response',
    );
    await once(response.resume(), 'end');
    return response.statusCode;
  };
  const agents = Array.from({ length: 1300 }, () => new Agent({ keepAlive: true, secureContext }));
  onTestFinished(() => {
    for (const agent of agents) agent.destroy();
  });
  for (const agent of agents) expect(await ask('/v1/keys/absent', agent)).toBe(404);
  await fill(port);
  const isOpen = (agent: Agent) => Object.keys(agent.freeSockets).length > 0;
  await waitFor('fewer connections', () => agents.filter(isOpen).length < 1100);
  expect(agents.filter(isOpen).length).toBeGreaterThan(650);
  await waitFor(
    'the probe',
    async () => (await ask('/livez', new Agent({ secureContext }))) === 200,
  );
});
