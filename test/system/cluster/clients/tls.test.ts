/**
 * Stock clients with TLS and client certificates, while the leader is killed and changed, and while
 * all certificates are renewed.
 */
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';
import { Redis } from 'ioredis';
import { connect as connectToCluster } from 'tgcache';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type ClientKind, Fleet } from '../../../harness/clients/fleet.js';
import { type Haproxy, startHaproxy } from '../../../harness/clients/haproxy.js';
import { ioredisPlain } from '../../../harness/clients/ioredis-kinds.js';
import { type ClientFiles, kindsWithTls } from '../../../harness/clients/tls-kinds.js';
import { freePorts, TestCluster, waitFor } from '../../../harness/processes/clusters.js';
import { Recorder } from '../../../harness/processes/recorder.js';
import { makeAuthority, type TestAuthority, writePem } from '../../../net/certificates.js';

const ids = ['n1', 'n2', 'n3'];
let authority: TestAuthority;
let folder: string;
let files: ClientFiles;
let tlsPorts: readonly number[];
let httpPorts: readonly number[];
let cluster: TestCluster;
let haproxy: Haproxy | null = null;
let fleet: Fleet | null = null;

const tlsPort = (id: string) => tlsPorts[ids.indexOf(id)]!;
const idAt = (plainPort: number) =>
  cluster.nodes.find(({ clientPort }) => clientPort === plainPort)!.id;

const throughHaproxy: ClientKind = {
  name: 'ioredis through HAProxy with TLS',
  connect: () => {
    const tls = { ca: readFileSync(files.ca), ...texts(files) };
    const client = new Redis({ host: '127.0.0.1', port: haproxy!.leaderPort, tls });
    client.on('error', () => {});
    return {
      set: (key, value) => client.set(key, value),
      get: (key) => client.get(key),
      close: () => client.disconnect(),
    };
  },
  mayFail: new RegExp(`^MOVED |${ioredisPlain.mayFail.source}`),
};

const ownClient: ClientKind = {
  name: 'connect() with TLS',
  connect: async () => {
    const servers = tlsPorts.map((port) => `rediss://127.0.0.1:${port}`);
    const socket = { tls: true, ca: readFileSync(files.ca), ...texts(files) } as const;
    const client = await connectToCluster({ servers, socket });
    return {
      set: (key, value) => client.set(key, value),
      get: (key) => client.get(key),
      close: () => client.destroy(),
    };
  },
  mayFail: /^$/,
};

const texts = ({ cert, key }: ClientFiles) => ({
  cert: readFileSync(cert),
  key: readFileSync(key),
});

async function renewAll(): Promise<void> {
  const [node, client] = await Promise.all([authority.issue(), authority.issue({ cn: 'renewed' })]);
  writePem(folder, { key: node.key, cert: node.cert });
  writePem(folder, { 'client-key': client.key, 'client-cert': client.cert });
  writeFileSync(path.join(folder, 'client-both.pem'), client.cert + client.key);
  const { serialNumber } = new X509Certificate(node.cert);
  const shown = async (id: string) => {
    const socket = await openConnection(tlsPort(id));
    const serial = socket.getPeerCertificate().serialNumber;
    socket.destroy();
    return serial === serialNumber ? true : null;
  };
  for (const id of ids) await waitFor(`the new certificate of ${id}`, () => shown(id));
}

function openConnection(port: number): Promise<TLSSocket> {
  return new Promise((resolve, reject) => {
    const options = { host: '127.0.0.1', port, ca: readFileSync(files.ca), ...texts(files) };
    const socket = connect(options, () => resolve(socket));
    socket.once('error', reject);
  });
}

beforeAll(async () => {
  authority = await makeAuthority();
  const [node, client] = await Promise.all([authority.issue(), authority.issue({ cn: 'ada' })]);
  [tlsPorts, httpPorts] = await Promise.all([freePorts(3), freePorts(3)]);
  folder = mkdtempSync(path.join(tmpdir(), 'tgcache-tls-'));
  const paths = writePem(folder, {
    ca: authority.cert,
    cert: node.cert,
    key: node.key,
    'client-cert': client.cert,
    'client-key': client.key,
    'client-both': client.cert + client.key,
  });
  files = { ca: paths.ca, cert: paths['client-cert'], key: paths['client-key'] };
  cluster = await TestCluster.start({
    set: [
      `tls-cert-file=${paths.cert}`,
      `tls-key-file=${paths.key}`,
      `tls-ca-cert-file=${paths.ca}`,
      'http-tls=yes',
      'http-tls-auth-clients=yes',
    ],
    env: (at) => ({ TGCACHE_TLS_PORT: String(tlsPorts[at]) }),
    httpPort: (id) => httpPorts[ids.indexOf(id)]!,
  });
  const certificateAndKey = paths['client-both'];
  haproxy = await startHaproxy(cluster, { port: tlsPort, ca: paths.ca, certificateAndKey });
}, 120_000);
afterAll(async () => {
  await fleet?.close();
  haproxy?.stop();
  await cluster?.destroy();
  rmSync(folder, { recursive: true, force: true });
});

describe('stock clients with TLS', () => {
  it('are given the ports for TLS, and others those for plain text', async () => {
    const [leader, [follower]] = [await cluster.leader(), await cluster.followers()];
    const secure = new Redis({
      host: '127.0.0.1',
      port: tlsPort(follower!),
      tls: { ca: readFileSync(files.ca), ...texts(files) },
    });
    const slots = await secure.cluster('SLOTS');
    expect(slots[0]![2]!.slice(0, 2)).toEqual(['127.0.0.1', tlsPort(leader)]);
    await secure.readonly();
    await expect(secure.set('k', 'v')).rejects.toThrow(`:${tlsPort(leader)}`);
    expect(await secure.call('ROLE')).toEqual(
      expect.arrayContaining(['slave', '127.0.0.1', tlsPort(leader)]),
    );
    secure.disconnect();
    const role = (await cluster.command(follower!, 'ROLE')) as unknown[];
    expect(role[2]).toBe(cluster.port(leader));
  });

  it('send and receive nothing that others can read', async () => {
    const recorder = new Recorder();
    const leader = await cluster.leader();
    const secrets = ['the-secret-key', 'the-secret-value'] as const;
    const seenAt = async (target: number, tls?: ConnectionOptions) => {
      const port = await recorder.relay('', target);
      const client = new Redis({ host: '127.0.0.1', port, ...(tls === undefined ? {} : { tls }) });
      await client.set(...secrets);
      expect(await client.get(secrets[0])).toBe(secrets[1]);
      client.disconnect();
      return recorder.seen(secrets);
    };
    try {
      expect(await seenAt(cluster.port(leader))).toEqual(secrets);
      const tls = { ca: readFileSync(files.ca), ...texts(files) };
      expect(await seenAt(tlsPort(leader), tls)).toEqual([]);
    } finally {
      recorder.close();
    }
  });

  it('can all connect at once', async () => {
    const port = tlsPort(await cluster.leader());
    const sockets = await Promise.all(Array.from({ length: 200 }, () => openConnection(port)));
    expect(sockets.filter(({ authorized }) => !authorized)).toEqual([]);
    for (const socket of sockets) socket.destroy();
  });

  it('lose no write while leaders and certificates change', async () => {
    const kinds = kindsWithTls({
      files,
      portOf: (port) => tlsPort(idAt(port)),
      httpsPortOf: (port) => httpPorts[ids.indexOf(idAt(port))]!,
    });
    kinds.push(ownClient, throughHaproxy);
    const started = await Fleet.start(cluster, kinds);
    fleet = started;
    await started.through(async (progress) => {
      await progress('start');
      const killed = await cluster.leader();
      await cluster.kill(killed);
      await cluster.leader();
      cluster.restart(killed);
      await cluster.ready();
      await cluster.changeLeader();
      await renewAll();
      await progress('kill');
    });
    for (const kind of kinds) await started.judge(kind);
  }, 240_000);
});
