/** Runs HAProxy and nginx with the manual's configurations, and drains nodes as it describes. */
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished } from 'vitest';
import { freePorts, waitFor } from '../../harness/processes/clusters.js';
import { readHaproxyConfig } from '../../harness/processes/haproxy.js';
import type { HttpCluster } from '../../harness/processes/http-cluster.js';

export interface DrainableProxy {
  readonly port: number;
  /** Resolves when the proxy no longer sends new connections to this node. */
  drain(id: string): Promise<void>;
  putBack(id: string): Promise<void>;
}

const root = path.join(import.meta.dirname, '../../..');

/** Replaces the usual ports in a configuration with those of this cluster and its proxy. */
function withPorts(config: string, world: HttpCluster, proxyPort: number): string {
  return config.replace(/\b(?:6379|([78])00(\d))\b/g, (_, kind, n) => {
    if (kind === undefined) return String(proxyPort);
    return String(kind === '7' ? world.cluster.port(`n${n}`) : world.ports.get(`n${n}`));
  });
}

function runDuringTest(program: string, ...args: string[]) {
  const child = spawn(program, args, { stdio: 'ignore' });
  // SIGKILL would leave nginx's workers running.
  onTestFinished(() => void child.kill('SIGTERM'));
  return child;
}

export async function startHaproxy(world: HttpCluster): Promise<DrainableProxy> {
  const port = (await freePorts(1))[0]!;
  const base = path.join(world.cluster.dir, 'haproxy');
  const documented = withPorts(readHaproxyConfig(), world, port);
  writeFileSync(`${base}.cfg`, `global\n  stats socket ${base}.sock level admin\n${documented}`);
  runDuringTest('haproxy', '-db', '-q', '-f', `${base}.cfg`);
  async function setState(id: string, state: string) {
    const socket = connect(`${base}.sock`);
    socket.write(`set server tgcache/${id} state ${state}\n`);
    expect((await text(socket)).trim()).toBe('');
  }
  return { port, drain: (id) => setState(id, 'drain'), putBack: (id) => setState(id, 'ready') };
}

export async function startNginx(world: HttpCluster): Promise<DrainableProxy> {
  const port = (await freePorts(1))[0]!;
  const { dir } = world.cluster;
  const base = path.join(dir, 'nginx');
  const example = readFileSync(path.join(root, 'examples/nginx/redis.conf'), 'utf8');
  const documented = withPorts(example, world, port);
  function configure(stream: string) {
    const lines = [
      'load_module /usr/lib/nginx/modules/ngx_stream_module.so;',
      `daemon off; pid ${base}.pid; error_log ${base}.log notice; events {}`,
      `stream {\n${stream}}`,
    ];
    writeFileSync(`${base}.conf`, lines.join('\n'));
  }
  configure(documented);
  const nginx = runDuringTest('nginx', '-p', dir, '-e', `${base}.log`, '-c', `${base}.conf`);
  const countRetiredWorkers = () =>
    readFileSync(`${base}.log`, 'utf8').split('gracefully shutting down').length - 1;
  async function reload(stream: string) {
    const before = countRetiredWorkers();
    configure(stream);
    nginx.kill('SIGHUP');
    await waitFor("nginx's old worker to retire", () => countRetiredWorkers() > before || null);
  }
  return {
    port,
    drain: (id) => reload(documented.replace(`:${world.cluster.port(id)} `, '$&down ')),
    putBack: () => reload(documented),
  };
}
