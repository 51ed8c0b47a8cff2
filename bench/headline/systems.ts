/** Three servers of each system with one interface, so that all get the same faults and client. */
import { Redis } from 'ioredis';
import { startCluster } from '../peers/cluster.js';
import { leaderOf, startEtcd } from '../peers/etcd.js';
import { ask } from '../peers/process.js';
import { appendfsyncAlways } from '../peers/redis.js';
import { startWithSentinels } from '../peers/sentinel.js';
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
  connect(port: number): Connection;
  /** Causes the fault at the first leader. */
  strike(): void;
  /** Returns the client port of another leader, or null if the others name none yet. */
  successor(): Promise<number | null>;
  stop(): Promise<void>;
}

export const starters: Readonly<Record<System, (fault: Fault) => Promise<Servers>>> = {
  tgcache: async (fault) => {
    const relayed = fault === 'cut' ? ({ relayed: true } as const) : {};
    const { nodes, ports, links, stop } = await startCluster({ name: 'tgcache', ...relayed });
    const leader = nodes.find(({ port }) => port === ports[0])!;
    const others = nodes.filter((node) => node !== leader);
    const otherIds = others.map(({ id }) => id);
    const otherPorts = others.map(({ port }) => port);
    return {
      port: leader.port,
      connect: connectResp,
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
      connect: connectResp,
      strike: () => (fault === 'kill' ? group.primary.runner.signal('SIGKILL') : group.cutOff()),
      successor: () => otherMaster(group.sentinelPorts, group.monitoredPort),
      stop: group.stop,
    };
  },
  etcd: async (fault) => {
    if (fault !== 'kill') throw new Error('the members of etcd have no relays to cut');
    const { members, ports, stop } = await startEtcd('etcd');
    const leader = members.find(({ port }) => port === ports[0])!;
    const otherPorts = members.filter((member) => member !== leader).map(({ port }) => port);
    return {
      port: leader.port,
      connect: connectEtcd,
      strike: () => leader.runner.signal('SIGKILL'),
      successor: () => leaderOf(otherPorts),
      stop,
    };
  },
};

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
