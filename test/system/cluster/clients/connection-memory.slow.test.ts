/** A node's memory must level off while clients keep opening and closing connections. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import tls from 'node:tls';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { freePorts, TestCluster, waitFor } from '../../../harness/processes/clusters.js';
import { makeAuthority, type TestAuthority, writePem } from '../../../net/certificates.js';

const roundsMax = 15;
const clients = 10;
const connectionsPerRound = 1000;
/** Leaking the issuers would cost over 40 KB per connection. */
const bytesPerConnectionMax = 1000;
const issuerCopies = 10;
const collectEveryMs = 1000;
/** Frequent collections keep garbage out of the measurement. */
const collector = `data:text/javascript,setInterval(gc,${collectEveryMs}).unref()`;

const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-tls-'));
afterAll(() => rmSync(dir, { recursive: true }));
const [authority, other] = await Promise.all([makeAuthority(), makeAuthority('Other CA')]);
const own = await authority.issue({ uris: ['tgcache://node/n1'] });
const files = writePem(dir, { ca: authority.cert, ...own });

/** Clients usually send their CA's certificate along. Several copies make a leak stand out. */
async function contextFrom(issuer: TestAuthority) {
  const { cert, key } = await issuer.issue();
  const chain = cert + issuer.cert.repeat(issuerCopies);
  return tls.createSecureContext({ ca: authority.cert, cert: chain, key });
}

const [trusted, untrusted] = await Promise.all([contextFrom(authority), contextFrom(other)]);
const anonymous = tls.createSecureContext({ ca: authority.cert });
const ping = { send: 'PING\r\n', reply: /^\+PONG/ };
const get = { send: 'GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n', reply: /^HTTP\/1.1 200/ };
const https = ['http-tls=yes', 'http-tls-auth-clients=yes'];
const io = ['io-processes=1'];

it.each([
  { kind: 'plain text', port: 'plain', context: null, set: [], ...ping },
  { kind: 'plain text with an I/O process', port: 'plain', context: null, set: io, ...ping },
  { kind: 'TLS', port: 'tls', context: anonymous, set: ['tls-auth-clients=no'], ...ping },
  { kind: 'a client certificate', port: 'tls', context: trusted, set: [], ...ping },
  { kind: 'a certificate with an I/O process', port: 'tls', context: trusted, set: io, ...ping },
  { kind: 'a refusal', port: 'tls', context: untrusted, set: [], ...ping, reply: /not issued/ },
  { kind: 'HTTP', port: 'http', context: null, set: [], ...get },
  { kind: 'HTTPS', port: 'http', context: trusted, set: https, ...get },
  { kind: 'the peer port', port: 'peer', context: trusted, set: [], send: '', reply: null },
] as const)('memory levels off: $kind', { timeout: 600_000 }, async (each) => {
  const [tlsPort, httpPort] = (await freePorts(2)) as [number, number];
  const cluster = await TestCluster.start({
    nodes: 1,
    set: [
      `tls-port=${tlsPort}`,
      'tls-replication=yes',
      `tls-ca-cert-file=${files.ca}`,
      `tls-cert-file=${files.cert}`,
      `tls-key-file=${files.key}`,
      ...each.set,
    ],
    httpPort: () => httpPort,
    env: () => ({ NODE_OPTIONS: `--expose-gc --import=${collector}` }),
  });
  onTestFinished(() => cluster.destroy());
  const peerPort = Number(cluster.node('n1').peerAddress.split(':')[1]);
  const ports = { plain: cluster.port('n1'), tls: tlsPort, http: httpPort, peer: peerPort };
  const address = { host: '127.0.0.1', port: ports[each.port] };
  const pid = Number((await cluster.info('n1', 'server')).get('process_id'));

  async function visit(): Promise<void> {
    const { context } = each;
    const socket = context
      ? tls.connect({ ...address, secureContext: context })
      : net.connect(address);
    socket.setNoDelay().write(each.send);
    try {
      // A session ticket shows that the node has completed its side of the handshake.
      if (each.reply === null) await once(socket.resume(), 'session');
      else expect(String(await once(socket, 'data'))).toMatch(each.reply);
    } finally {
      socket.destroy();
    }
  }

  // The node has been elected, but `/readyz` fails until it has confirmed that it's up to date.
  if (each.port === 'http') await waitFor('readiness', () => visit().then(() => true));

  async function runClient(): Promise<void> {
    for (let at = 0; at < connectionsPerRound / clients; at++) await visit();
  }

  // Memory also grows while the node warms up, but a leak never stops.
  const sizes: number[] = [];
  let growth = Number.POSITIVE_INFINITY;
  while (growth >= bytesPerConnectionMax && sizes.length < roundsMax) {
    await Promise.all(Array.from({ length: clients }, runClient));
    await sleep(1.5 * collectEveryMs);
    const pids = [pid, ...cluster.ioProcesses('n1')];
    sizes.push(pids.reduce((sum, id) => sum + residentBytes(id), 0));
    if (sizes.length > 2) growth = (sizes.at(-1)! - sizes.at(-3)!) / (2 * connectionsPerRound);
  }
  expect(growth, `resident bytes after each round: ${sizes}`).toBeLessThan(bytesPerConnectionMax);
});

function residentBytes(pid: number): number {
  return 1024 * Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))![1]);
}
