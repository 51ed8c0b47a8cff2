/** This needs an idle machine: a leader that gets no processor time for a second is replaced. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { connect } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { defaultElections, freePorts, TestCluster } from '../../../harness/processes/clusters.js';
import { makeAuthority, writePem } from '../../../net/certificates.js';

it('clients with TLS can all connect at once without a change of the leader', async () => {
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-tls-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const authority = await makeAuthority();
  const pems = { ca: authority.cert, ...(await authority.issue()) };
  const { ca, cert, key } = writePem(dir, pems);
  const ports = await freePorts(3);
  const files = [`tls-cert-file=${cert}`, `tls-key-file=${key}`, `tls-ca-cert-file=${ca}`];
  const cluster = await TestCluster.start({
    set: [defaultElections, ...files],
    env: (at) => ({ TGCACHE_TLS_PORT: String(ports[at]) }),
  });
  onTestFinished(() => cluster.destroy());
  const leader = await cluster.leader();
  const before = (await cluster.raft(leader)).get('term');
  const address = { host: '127.0.0.1', port: ports[cluster.ids.indexOf(leader)]! };
  const sockets = Array.from({ length: 1000 }, () => connect({ ...address, ...pems }));
  await Promise.all(sockets.map((socket) => once(socket, 'secureConnect')));
  expect((await cluster.raft(leader)).get('term')).toBe(before);
  for (const socket of sockets) socket.destroy();
});
