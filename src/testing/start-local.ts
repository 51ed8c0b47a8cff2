/**
 * Implements `startLocal`. Each cluster gets a temporary directory for its data, and a keeper
 * process (keeper.ts).
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { EndedError, LocalCluster } from './local-cluster.js';
import { LocalNode } from './local-node.js';
import { formShards } from './local-shards.js';
import { clientFlags, createCertificates, tlsFlags } from './local-tls.js';
import { environment, findNodeJs } from './node-command.js';
import { freePorts } from './ports.js';

/** Options for `startLocal()`. */
export interface LocalOptions {
  /** The number of nodes, from 1 to 16. Defaults to `1`. */
  readonly nodes?: number;
  /**
   * The number of shards, from 1 to 16. They are named `s1`, `s2` and so on, and each gets `nodes`
   * nodes and an equal share of the slots. Defaults to no sharding.
   */
  readonly shards?: number;
  /**
   * Settings for all nodes, such as `{ maxmemory: '64mb', 'default-ttl': 60 }`. Settings that you
   * omit keep their usual values, except that `durability` is `os`, so writes aren't synced to
   * disk. Defaults to none.
   */
  readonly settings?: Readonly<Record<string, string | number>>;
  /** Each node's zone, in node order. Defaults to none. */
  readonly zones?: readonly string[];
  /**
   * Whether to use TLS for Redis clients and between nodes. The certificates are then available in
   * the cluster's `tls` property. HTTP remains unencrypted. Defaults to `false`.
   */
  readonly tls?: boolean;
  /**
   * How long to wait for nodes to start or elect a leader, in milliseconds. Defaults to `60_000`.
   */
  readonly waitMsMax?: number;
}

const optionNames = [
  'nodes',
  'shards',
  'settings',
  'zones',
  'tls',
  'waitMsMax',
] as const satisfies (keyof LocalOptions)[];
const waitMsMax = 60_000;
const countMax = 16;
/**
 * Maximum number of attempts. Another program may take a port after it was checked and before the
 * node uses it.
 */
const startsMax = 5;
/** Each node has a client port, a peer port and an HTTP port, in that order. */
const portsPerNode = 3;

/**
 * Starts real nodes for a test suite on free local ports, and resolves once they are all ready. The
 * nodes run until you call `stop()` or the process that started them exits.
 */
export async function startLocal(options: LocalOptions = {}): Promise<LocalCluster> {
  const unknown = Object.keys(options).find((name) => !optionNames.some((each) => each === name));
  if (unknown !== undefined) {
    throw new TypeError(`startLocal(): unknown option ${unknown}: use ${optionNames.join(', ')}`);
  }
  const { nodes = 1, shards = 1 } = options;
  for (const [name, count] of Object.entries({ nodes, shards })) {
    if (Number.isInteger(count) && count >= 1 && count <= countMax) continue;
    throw new RangeError(`${name}: ${count} is not a number from 1 to ${countMax}`);
  }
  for (let start = 1; ; start++) {
    const { cluster, dir } = await launch(nodes, shards, options);
    try {
      await cluster.ready();
      if (options.shards === undefined) return cluster;
      const firstNodes = cluster.urls.filter((_, at) => at % nodes === 0);
      await formShards(firstNodes, options.tls === true ? clientFlags(dir) : []);
      return cluster;
    } catch (error) {
      await cluster.stop();
      const portTaken = error instanceof EndedError && error.message.includes('EADDRINUSE');
      if (!portTaken || start === startsMax) throw error;
    }
  }
}

async function launch(nodes: number, shards: number, options: LocalOptions) {
  const nodeJs = findNodeJs();
  const count = nodes * shards;
  const ports = await freePorts(count * portsPerNode);
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-local-'));
  const keeper = spawnKeeper(nodeJs, dir);
  const reportProcess = (pid: number): void => void keeper.stdin!.write(`${pid}\n`);
  const names = Array.from({ length: count }, (_, at) => `n${at + 1}`);
  const portOf = (at: number, kind: number): number => ports[at * portsPerNode + kind]!;
  const peers = names.map((name, at) => `${name}=127.0.0.1:${portOf(at, 1)}`);
  // Test data need not survive a power failure, and the disks of test machines are slow.
  const settings = { durability: 'os', ...options.settings };
  const tls = options.tls === true ? await createCertificates(dir, names) : undefined;
  const members = names.map((name, at) => {
    const zone = options.zones?.[at];
    const nth = Math.floor(at / nodes);
    const flags = [
      ...['--initial-cluster', peers.slice(nth * nodes, (nth + 1) * nodes).join(',')],
      ...(tls === undefined ? [] : tlsFlags(dir, name, portOf(at, 0))),
      ...(options.shards === undefined ? [] : ['--set', `shard-name=s${nth + 1}`]),
      ...(zone === undefined ? [] : ['--zone', zone]),
      ...Object.entries(settings).flatMap(([setting, value]) => ['--set', `${setting}=${value}`]),
    ];
    const [clientPort, peerPort, httpPort] = [portOf(at, 0), portOf(at, 1), portOf(at, 2)];
    const config = { name, shard: `s${nth + 1}`, dir, clientPort, peerPort, httpPort, flags };
    return new LocalNode(config, reportProcess);
  });
  for (const member of members) member.start();
  const password = String(options.settings?.requirepass ?? '');
  const cluster = new LocalCluster(members, keeper, password, options.waitMsMax ?? waitMsMax, tls);
  return { cluster, dir };
}

function spawnKeeper(nodeJs: string, dir: string): ChildProcess {
  const keeper = spawn(nodeJs, [path.join(__dirname, 'keeper.js'), dir], {
    detached: true,
    windowsHide: true,
    stdio: ['pipe', 'ignore', 'ignore'],
    env: environment(),
  });
  keeper.unref();
  // In Node.js, `stdin` is a socket, which would keep the tests from exiting. In Bun it isn't.
  (keeper.stdin as { unref?(): void }).unref?.();
  return keeper;
}
