/**
 * `npm run bench -- http`: GETs and PUTs per second over HTTP, compared with the gateway of
 * etcd, and with a Node.js server that only answers from a Map, which shows the cost of HTTP.
 */

import net from 'node:net';
import { freePort } from '../../test/harness/processes/shared/free-port.js';
import { Runner } from '../../test/harness/processes/shared/runner.js';
import { type LoadResult, Measurement, median, medianResult } from '../lib/load/load-result.js';
import { startCluster } from '../lib/peers/cluster.js';
import { startEtcd } from '../lib/peers/etcd.js';
import { type Peer, until } from '../lib/peers/peer.js';
import { isInstalled } from '../lib/peers/redis.js';
import { tableHead, tableRow } from '../lib/results/report.js';
import { takeTurns } from '../lib/results/turns.js';

const connections = 50;
const keys = 1000;
const value = 'x'.repeat(100);
const warmUpMs = 500;

interface HttpPeer extends Peer {
  readonly get: (key: string) => string;
  readonly put: (key: string) => string;
}

const request = (line: string, body = '') =>
  `${line} HTTP/1.1\r\nhost: localhost\r\ncontent-length: ${body.length}\r\n\r\n${body}`;
const asRest = {
  get: (key: string) => request(`GET /v1/keys/${key}`),
  put: (key: string) => request(`PUT /v1/keys/${key}`, value),
};
const base64 = (text: string) => Buffer.from(text).toString('base64');
const asGateway = {
  get: (key: string) => request('POST /v3/kv/range', JSON.stringify({ key: base64(key) })),
  put: (key: string) =>
    request('POST /v3/kv/put', JSON.stringify({ key: base64(key), value: base64(value) })),
};

/** The least that a server in Node can do for such a request. */
const plainServer = `
  const values = new Map();
  require('node:http').createServer((request, response) => {
    if (request.method === 'GET') return response.end(values.get(request.url));
    const parts = [];
    request.on('data', (part) => parts.push(part));
    request.on('end', () => {
      values.set(request.url, Buffer.concat(parts));
      response.writeHead(204).end();
    });
  }).listen(Number(process.argv[1]), '127.0.0.1');`;

async function startPlain(): Promise<HttpPeer> {
  const port = await freePort();
  const runner = new Runner(() => [process.execPath, '-e', plainServer, String(port)]);
  runner.start();
  await until('the plain server', async () => (await fetch(`http://127.0.0.1:${port}/`)).status);
  const stop = () => runner.remove();
  return { name: 'plain Node server', ports: [port], pids: () => [runner.pid], stop, ...asRest };
}

/** One request at a time on a connection; resolves when its answer is there as a whole. */
class Connection {
  private received = '';
  private answered: (answer: string) => void = () => {};

  private constructor(private readonly socket: net.Socket) {
    socket.on('data', (bytes) => {
      this.received += bytes.toString('latin1');
      const headEnd = this.received.indexOf('\r\n\r\n');
      if (headEnd < 0) return;
      const length = Number(/content-length: (\d+)/i.exec(this.received)?.[1] ?? 0);
      if (this.received.length < headEnd + 4 + length) return;
      const answer = this.received;
      this.received = '';
      this.answered(answer);
    });
  }

  static async open(port: number): Promise<Connection> {
    const socket = net.connect({ host: '127.0.0.1', port, noDelay: true });
    await new Promise((resolve, reject) => socket.once('connect', resolve).once('error', reject));
    return new Connection(socket);
  }

  async send(text: string): Promise<void> {
    const answer = await new Promise<string>((resolve) => {
      this.answered = resolve;
      this.socket.write(text);
    });
    if (!/^HTTP\/1\.1 20[04] /.test(answer)) throw new Error(answer.slice(0, 200));
  }

  close(): void {
    this.socket.destroy();
  }
}

async function load(peer: HttpPeer, kind: 'get' | 'put', measureMs: number): Promise<LoadResult> {
  const port = peer.ports[0]!;
  const open = await Promise.all(Array.from({ length: connections }, () => Connection.open(port)));
  const measurement = new Measurement(peer.pids());
  let running = true;
  const loops = open.map(async (connection) => {
    while (running) {
      const sentAt = performance.now();
      await connection.send(peer[kind](`k${Math.floor(Math.random() * keys)}`));
      measurement.record(performance.now() - sentAt, 1);
    }
  });
  const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
  try {
    await Promise.race([pause(warmUpMs), Promise.all(loops)]);
    measurement.start();
    await Promise.race([pause(measureMs), Promise.all(loops)]);
    return measurement.result();
  } finally {
    running = false;
    await Promise.allSettled(loops);
    for (const connection of open) connection.close();
  }
}

async function fill(peer: HttpPeer): Promise<void> {
  const connection = await Connection.open(peer.ports[0]!);
  for (let key = 0; key < keys; key++) await connection.send(peer.put(`k${key}`));
  connection.close();
}

export async function benchHttp(rounds: number, seconds: number): Promise<void> {
  const cluster = await startCluster({ name: 'tgcache', http: true });
  const leaderPort = await cluster.leaderPort();
  const leader = cluster.nodes.find(({ port }) => port === leaderPort)!;
  const peers: HttpPeer[] = [
    { ...cluster, ports: [leader.httpPort], ...asRest },
    await startPlain(),
  ];
  if (isInstalled('etcd')) peers.push({ ...(await startEtcd('etcd')), ...asGateway });
  else console.log('etcd is not installed: no comparison with it');
  try {
    for (const peer of peers) await fill(peer);
    for (const kind of ['get', 'put'] as const) {
      const results = await takeTurns(peers, rounds, (peer) => load(peer, kind, seconds * 1000));
      const scenario = `HTTP ${kind.toUpperCase()}, ${connections} connections`;
      console.log(tableHead(scenario));
      const own = results.get(peers[0]!)!;
      for (const peer of peers) {
        const all = results.get(peer)!;
        console.log(tableRow({ scenario, peer: peer.name, result: medianResult(all) }));
        const ratio = median(own.map((r, at) => r.opsPerSecond / all[at]!.opsPerSecond));
        if (peer !== peers[0]) console.log(`  to ${peer.name}: ${ratio.toFixed(2)}`);
      }
    }
  } finally {
    await Promise.all(peers.map((peer) => peer.stop()));
  }
}
