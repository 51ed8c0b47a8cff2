/** Three servers of each system with one interface, so that all get the same faults and client. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Redis } from 'ioredis';
import type { Runner } from '../../../test/harness/processes/shared/runner.js';
import { startCluster } from '../../lib/peers/cluster.js';
import { leaderOf, startEtcd } from '../../lib/peers/etcd.js';
import { ask } from '../../lib/peers/peer.js';
import { appendfsyncAlways } from '../../lib/peers/redis.js';
import { startWithSentinels } from '../../lib/peers/sentinel.js';
import type { Fault, System } from './results.js';

/** The default of `sentinel-master-name`, which Redis gets too. */
const masterName = 'tgcache';

/** The election timeout of tgcache and etcd by default, and what Sentinel is given. */
const timeoutMs = 1000;

export interface Connection {
  /** Resolves when the write is acknowledged. It is never sent twice. */
  write(key: string): Promise<unknown>;
  /** Returns all keys of the server. */
  keys(): Promise<readonly string[]>;
  close(): void;
}

export interface Servers {
  /** The client port of the first leader. */
  readonly port: number;
  readonly leader: Runner;
  /** The client port of a follower, or null if followers take no writes. */
  readonly followerPort: number | null;
  /** Delays each sync of the first leader, if it was started as `sick`. The result ends that. */
  delayDisk(ms: number): Promise<() => void>;
  connect(port: number): Connection;
  /** Causes the fault at the first leader. */
  strike(): void;
  /** Returns the client port of another leader, or null if the others name none yet. */
  successor(): Promise<number | null>;
  stop(): Promise<void>;
}

export const starters: Readonly<Record<System, (fault: Fault | 'sick') => Promise<Servers>>> = {
  tgcache: async (fault) => {
    const relayed = fault === 'cut' ? ({ relayed: true } as const) : {};
    const { nodes, ports, links, slowDisks, stop } = await startCluster({
      name: 'tgcache',
      slowDisks: fault === 'sick',
      ...relayed,
    });
    const leader = nodes.find(({ port }) => port === ports[0])!;
    const others = nodes.filter((node) => node !== leader);
    const otherIds = others.map(({ id }) => id);
    const otherPorts = others.map(({ port }) => port);
    return {
      port: leader.port,
      connect: connectResp,
      leader: leader.runner,
      followerPort: otherPorts.at(-1)!,
      delayDisk: async (ms) => {
        slowDisks!.delay(leader.id, ms);
        return () => slowDisks!.delay(leader.id, 0);
      },
      strike: () =>
        fault === 'kill' ? leader.runner.signal('SIGKILL') : links.split([leader.id], otherIds),
      successor: () => otherMaster(otherPorts, leader.port),
      stop,
    };
  },
  sentinel: async (fault) => {
    const options = { masterName, flags: appendfsyncAlways, timeoutMs, relayed: fault === 'cut' };
    const group = await startWithSentinels(options);
    return {
      port: group.primary.port,
      leader: group.primary.runner,
      followerPort: null,
      delayDisk: (ms) => delaySyncs(group.primary.runner, ms),
      connect: connectResp,
      strike: () => (fault === 'kill' ? group.primary.runner.signal('SIGKILL') : group.cutOff()),
      successor: () => otherMaster(group.sentinelPorts, group.monitoredPort),
      stop: group.stop,
    };
  },
  etcd: async (fault) => {
    if (fault === 'cut') throw new Error('the members of etcd have no relays to cut');
    const { members, ports, stop } = await startEtcd('etcd');
    const leader = members.find(({ port }) => port === ports[0])!;
    const otherPorts = members.filter((member) => member !== leader).map(({ port }) => port);
    return {
      port: leader.port,
      connect: connectEtcd,
      leader: leader.runner,
      followerPort: otherPorts.at(-1)!,
      delayDisk: (ms) => delaySyncs(leader.runner, ms),
      strike: () => leader.runner.signal('SIGKILL'),
      successor: () => leaderOf(otherPorts),
      stop,
    };
  },
};

/** Uses strace, because etcd does not call the C library. */
async function delaySyncs({ pid }: Runner, ms: number): Promise<() => void> {
  const calls = 'fsync,fdatasync';
  const rules = ['-e', `trace=${calls}`, '-e', `inject=${calls}:delay_enter=${ms}ms`];
  const strace = spawn('strace', ['-f', '-o', '/dev/null', ...rules, '-p', String(pid)]);
  const said = String(await once(strace.stderr, 'data'));
  if (!said.includes('attached')) throw new Error(`the disk cannot be delayed: ${said}`);
  return () => void strace.kill('SIGKILL');
}

/** Asks for the master as the clients of Sentinel do. Nodes of tgcache answer that too. */
async function otherMaster(ports: readonly number[], oldPort: number): Promise<number | null> {
  const question = `SENTINEL get-master-addr-by-name ${masterName}`;
  const replies = await Promise.all(ports.map((port) => ask(port, question)));
  const named = replies.flatMap((reply) => /^\*2\r\n.*\r\n(\d+)\r\n$/s.exec(reply)?.[1] ?? []);
  return named.map(Number).find((port) => port !== oldPort) ?? null;
}

function connectResp(port: number): Connection {
  const client = new Redis(port, '127.0.0.1', { retryStrategy: null, enableReadyCheck: false });
  // The commands of a broken connection are rejected with the same error.
  client.on('error', () => {});
  return {
    write: (key) => client.set(key, '1'),
    keys: () => client.keys('*'),
    close: () => client.disconnect(),
  };
}

/** Uses the JSON form of the API, in which keys and values are in Base64. */
function connectEtcd(port: number): Connection {
  const call = async (name: string, request: object) => {
    const url = `http://127.0.0.1:${port}/v3/kv/${name}`;
    const response = await fetch(url, { method: 'POST', body: JSON.stringify(request) });
    const text = await response.text();
    if (!response.ok) throw new Error(`etcd: ${text}`);
    return JSON.parse(text) as { kvs?: { key: string }[] };
  };
  const everything = { key: btoa('\0'), range_end: btoa('\0'), keys_only: true };
  return {
    write: (key) => call('put', { key: btoa(key), value: btoa('1') }),
    keys: async () => ((await call('range', everything)).kvs ?? []).map(({ key }) => atob(key)),
    close: () => {},
  };
}
