/**
 * `npm run bench -- tls`: SETs and GETs with and without TLS, alternately within one run, of a
 * cluster and of redis-server with the same certificate. Clients show none. The programs that make
 * the load need more CPU time with TLS too, so compare the CPU time per operation first.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createAuthority, issueCertificate } from '../src/certificates/authority.js';
import { closedLoop } from './closed-loop.js';
import { fillKeys } from './fill.js';
import { type LoadResult, medianResult } from './load-result.js';
import { makeLoad } from './loads.js';
import { type Cluster, startCluster } from './peers/cluster.js';
import { freePort, type Peer } from './peers/process.js';
import { isInstalled, noPersistence, startRedis } from './peers/redis.js';
import { newReport, type Report, tableHead, tableRow } from './report.js';

export interface TlsOptions {
  readonly rounds: number;
  readonly seconds: number;
  readonly connections: number;
  readonly keys: number;
}

const pipelines = [1, 16] as const;
const loads = ['SET', 'GET'] as const;
const valueBytes = 100;

/** Paths of PEM files. */
export interface Files {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

export async function benchTls(options: TlsOptions): Promise<Report> {
  const report = newReport({ ...options, valueBytes });
  const { cores, model, node } = report.machine;
  console.log(`${cores} cores, ${model}, Node ${node}`);
  const dir = mkdtempSync(path.join(tmpdir(), 'bench-tls-'));
  const started: Peer[] = [];
  try {
    const files = await writeCertificates(dir);
    const peers = await startPeers(files, started);
    const shape = { keys: options.keys, valueBytes };
    for (const peer of peers) if (peer.tlsCa === undefined) await fillKeys(peer, shape);
    for (const pipeline of pipelines) {
      for (const load of loads) await measure(peers, load, pipeline, options, report);
    }
  } finally {
    await Promise.all(started.map((peer) => peer.stop()));
    rmSync(dir, { recursive: true, force: true });
  }
  return report;
}

export async function writeCertificates(dir: string): Promise<Files> {
  const now = new Date();
  const authority = await createAuthority(now);
  const subject = { kind: 'node', name: 'bench', hosts: ['127.0.0.1'] } as const;
  const { certificate, privateKey } = await issueCertificate(authority, subject, now, 1);
  const write = (name: string, text: string) => {
    const file = path.join(dir, name);
    writeFileSync(file, text, { mode: 0o600 });
    return file;
  };
  return {
    ca: write('ca.crt', authority.certificate),
    cert: write('server.crt', certificate),
    key: write('server.key', privateKey),
  };
}

/** Each server is measured at its port for plain text and at the one for TLS. */
async function startPeers(files: Files, started: Peer[]): Promise<readonly Peer[]> {
  const { ca, cert, key } = files;
  const cluster = await startCluster({
    name: 'tgcache',
    set: [`tls-cert-file=${cert}`, `tls-key-file=${key}`, 'tls-auth-clients=no'],
    withTls: true,
  });
  started.push(cluster);
  const own = [cluster, withTls(cluster, await tlsPortOfLeader(cluster), ca)];
  if (!isInstalled('redis-server')) {
    console.log('redis-server is not installed: no comparison with it');
    return own;
  }
  const port = await freePort();
  const redis = await startRedis('redis-server', [
    ...noPersistence,
    ...['--tls-port', String(port), '--tls-auth-clients', 'no'],
    ...['--tls-cert-file', cert, '--tls-key-file', key, '--tls-ca-cert-file', ca],
  ]);
  started.push(redis);
  return [...own, redis, withTls(redis, port, ca)];
}

async function tlsPortOfLeader({ nodes, leaderPort }: Cluster): Promise<number> {
  const leader = await leaderPort();
  return nodes.find(({ port }) => port === leader)!.tlsPort;
}

function withTls({ name, pids, stop }: Peer, port: number, tlsCa: string): Peer {
  return { name: `${name} with TLS`, ports: [port], tlsCa, pids, stop };
}

async function measure(
  peers: readonly Peer[],
  load: (typeof loads)[number],
  pipeline: number,
  { rounds, seconds, connections, keys }: TlsOptions,
  report: Report,
): Promise<void> {
  const results = new Map<Peer, LoadResult[]>(peers.map((peer) => [peer, []]));
  const length = { warmUpMs: 300, measureMs: seconds * 1000 };
  for (let round = 0; round < rounds; round++) {
    for (const peer of peers) {
      const made = makeLoad(load, { keys, valueBytes });
      results.get(peer)!.push(await closedLoop(peer, made, { connections, pipeline, ...length }));
    }
  }
  const scenario = `${load}, ${connections} connections, pipeline ${pipeline}, ${valueBytes} B`;
  console.log(tableHead(scenario));
  for (const peer of peers) {
    const row = { scenario, peer: peer.name, result: medianResult(results.get(peer)!) };
    report.rows.push(row);
    console.log(tableRow(row));
  }
}
