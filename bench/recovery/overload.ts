/**
 * Pauses a server while its clients give up and connect again, and measures how soon it serves them
 * all at the former rate.
 */

import { readFileSync } from 'node:fs';
import net from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import tls from 'node:tls';
import { freePort } from '../../test/harness/processes/shared/free-port.js';
import { type Files, temporaryCertificates } from '../lib/peers/certificates.js';
import { startCluster } from '../lib/peers/cluster.js';
import { appendfsyncAlways, startServer } from '../lib/peers/redis.js';
import { CpuQuotas } from '../throughput/shares/cpu-quota.js';

export interface OverloadOptions {
  readonly clients: number;
  readonly pipeline: number;
  readonly nodes: number;
  readonly share?: number;
  readonly tls?: true;
  readonly baseline?: string;
  readonly redis: boolean;
}

interface Server {
  readonly port: number;
  readonly pids: readonly number[];
  stop(): Promise<void>;
}

const timeoutMs = 2000;
const pauseMs = 12_000;
const windowMs = 2000;
const windowsAfter = 8;

/** Each client waits for its replies, and connects again after an error or a timeout. */
class Clients {
  private rounds = 0;
  private readonly served = new Set<number>();
  private readonly sockets: net.Socket[] = [];
  private isStopped = false;

  constructor(
    private readonly open: () => net.Socket,
    private readonly pipeline: number,
  ) {}

  connect(id: number): void {
    if (this.isStopped) return;
    const key = `key:${id}`;
    const set = `*3\r\n$3\r\nSET\r\n$${key.length}\r\n${key}\r\n$100\r\n${'v'.repeat(100)}\r\n`;
    const request = Buffer.from(set.repeat(this.pipeline));
    const socket = this.open();
    this.sockets[id] = socket;
    const timer = setTimeout(() => socket.destroy(), timeoutMs);
    let bytes = 0;
    socket.on('data', (replies: Buffer) => {
      if (replies.includes('-')) return void socket.destroy();
      bytes += replies.length;
      if (bytes < this.pipeline * '+OK\r\n'.length) return;
      bytes = 0;
      this.rounds++;
      this.served.add(id);
      timer.refresh();
      socket.write(request);
    });
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      clearTimeout(timer);
      setTimeout(() => this.connect(id), 10);
    });
    socket.write(request);
  }

  async measure(ms: number): Promise<{ perSecond: number; served: number }> {
    this.rounds = 0;
    this.served.clear();
    const fromMs = performance.now();
    await sleep(ms);
    const perSecond = (1000 * this.rounds * this.pipeline) / (performance.now() - fromMs);
    return { perSecond, served: this.served.size };
  }

  stop(): void {
    this.isStopped = true;
    for (const socket of this.sockets) socket.destroy();
  }
}

export async function benchOverload(options: OverloadOptions): Promise<void> {
  const files = options.tls ? await temporaryCertificates() : null;
  const { baseline, nodes } = options;
  console.log(`Every ${windowMs} ms after the pause: part of the former rate (clients served)`);
  await run('tgcache', await startOwn(nodes, files), files, options);
  if (baseline) await run('baseline', await startOwn(nodes, files, baseline), files, options);
  if (options.redis) await run('redis-server', await startRedis(files), files, options);
}

async function run(name: string, server: Server, files: Files | null, options: OverloadOptions) {
  const at = { host: '127.0.0.1', port: server.port };
  const secureContext = files && tls.createSecureContext({ ca: readFileSync(files.ca) });
  const open = () => (secureContext ? tls.connect({ ...at, secureContext }) : net.connect(at));
  const clients = new Clients(open, options.pipeline);
  const quotas = options.share === undefined ? null : await CpuQuotas.open();
  if (typeof quotas === 'string') throw new Error(`--share does not work here: ${quotas}`);
  try {
    for (let id = 0; id < options.clients; id++) clients.connect(id);
    await sleep(3 * windowMs);
    for (const pid of server.pids) quotas?.limit(pid, options.share!);
    const before = await clients.measure(2 * windowMs);
    for (const pid of server.pids) process.kill(pid, 'SIGSTOP');
    await sleep(pauseMs);
    for (const pid of server.pids) process.kill(pid, 'SIGCONT');
    const cells = [
      `${name}: ${Math.round(before.perSecond)} SETs a second (${before.served}), then`,
    ];
    for (let nth = 0; nth < windowsAfter; nth++) {
      const { perSecond, served } = await clients.measure(windowMs);
      cells.push(`${(perSecond / before.perSecond).toFixed(2)} (${served})`);
    }
    console.log(cells.join('  '));
  } finally {
    clients.stop();
    await server.stop();
    await quotas?.close();
  }
}

function tlsSettings(files: Files | null): [string, string][] {
  if (files === null) return [];
  const named = { 'cert-file': files.cert, 'key-file': files.key, 'auth-clients': 'no' };
  return Object.entries(named).map(([name, value]) => [`tls-${name}`, value]);
}

async function startOwn(size: number, files: Files | null, dist?: string): Promise<Server> {
  const set = tlsSettings(files).map((pair) => pair.join('='));
  const more = { ...(files && { withTls: true as const }), ...(dist && { dist }) };
  const cluster = await startCluster({ name: 'tgcache', size, set, ...more });
  const port = await cluster.leaderPort();
  const { tlsPort } = cluster.nodes.find((node) => node.port === port)!;
  return { port: tlsPort || port, pids: cluster.pids(), stop: () => cluster.stop() };
}

async function startRedis(files: Files | null): Promise<Server> {
  const tlsPort = files === null ? 0 : await freePort();
  const flags = tlsSettings(files).flatMap(([name, value]) => [`--${name}`, value]);
  if (files !== null) flags.push('--tls-port', String(tlsPort));
  const { port, runner } = await startServer([...appendfsyncAlways, ...flags]);
  return { port: tlsPort || port, pids: [runner.pid], stop: () => runner.remove() };
}
