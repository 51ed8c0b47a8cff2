/** Which node `connect` uses if only their response times differ: on nodes that are made up. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { ClusterMap } from '../../../src/client/connect/cluster-map.js';
import { identityAt, type NodeClient } from '../../../src/client/connect/connection.js';
import { Route } from '../../../src/client/connect/route.js';
import type { Address } from '../../../src/client/driver/driver.js';
import { takeTheClock } from '../scripted-cluster.js';

interface FakeNode {
  /** The round trip time in ms. */
  tripMs: number;
  /** How long a read takes in the node, in ms. */
  readMs: number;
}

const addressOf = (port: number): Address => ({ host: 'host', port });
let close = () => {};
beforeEach(takeTheClock);
afterEach(() => {
  close();
  vi.useRealTimers();
});

/** Connects to node 1 of these. Node 1 leads at first. */
async function clientOf(nodes: readonly FakeNode[], forwards = true) {
  const cluster = { leader: 1, commands: [] as string[], open: new Set<NodeClient>() };
  const shards = () => [
    {
      nodes: nodes.map((_, at) => {
        const port = at + 1;
        return { endpoint: 'host', port, role: port === cluster.leader ? 'master' : 'replica' };
      }),
    },
  ];
  const makeClient = ({ port }: Address) => {
    const node = nodes[port - 1]!;
    const pass = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
    let end: (reason: Error) => void = () => {};
    const ended = new Promise((_, reject) => {
      end = reject;
    });
    ended.catch(() => {});
    const client: NodeClient = {
      connect: async () => {
        await pass(node.tripMs);
        cluster.open.add(client);
      },
      destroy: () => {
        cluster.open.delete(client);
        end(new Error('destroyed'));
      },
      on: () => {},
      ref: () => {},
      unref: () => {},
      sendCommand: async (words) => {
        cluster.commands.push(`${words[0]} ${port}`);
        const answered = pass(node.tripMs + (words[0] === 'DBSIZE' ? node.readMs : 0));
        await Promise.race([answered, ended]);
        if (words[1] === 'FORWARD' && !forwards) throw new Error('ERR unknown command');
        return words[0] === 'CLUSTER' ? shards() : 'OK';
      },
    };
    return client;
  };
  const map = new ClusterMap(() => [addressOf(1)], { preferred: [], zone: null, location: null });
  const traffic = { hold: () => () => {}, drained: async () => true, mustStay: false };
  const used: number[] = [];
  const route: Route = new Route({
    map,
    makeClient,
    identity: identityAt(() => [addressOf(1)], { makeClient, database: 0 }),
    database: 0,
    traffic: { ...traffic, flow: () => {} },
    notify: (event) => event === 'ready' && used.push(route.address.port),
  });
  close = () => route.close(new Error('end'));
  void route.connect();
  await vi.advanceTimersByTimeAsync(20_000);
  return { cluster, used, minutes: (n: number) => vi.advanceTimersByTimeAsync(n * 60_000) };
}

it('measures nothing near the leader, and follows it', async () => {
  const near = () => ({ tripMs: 1, readMs: 1 });
  const { cluster, used, minutes } = await clientOf([near(), near(), near()]);
  await minutes(20);
  expect(used).toEqual([1]);
  expect(cluster.commands.join()).not.toContain('DBSIZE');
  cluster.leader = 3;
  await minutes(1);
  expect(used).toEqual([1, 3]);
  expect(cluster.open.size).toBe(1);
});

it('moves to a better node only when that one answers reads', async () => {
  const nodes = [
    { tripMs: 1, readMs: 1 },
    { tripMs: 1, readMs: 60_000 },
  ];
  const { cluster, used, minutes } = await clientOf(nodes);
  cluster.leader = 2;
  await minutes(1);
  expect(used).toEqual([1]);
  expect(cluster.open.size).toBe(1);
  nodes[1]!.readMs = 1;
  await minutes(1);
  expect(used).toEqual([1, 2]);
});

it('stays with a distant leader if near nodes ask it for each read', async () => {
  const { cluster, used, minutes } = await clientOf([
    { tripMs: 100, readMs: 1 },
    { tripMs: 2, readMs: 100 },
  ]);
  await minutes(20);
  expect(used).toEqual([1]);
  expect(cluster.commands).toContain('DBSIZE 2');
  expect(cluster.open.size).toBe(1);
});

it('moves to a node that answers reads much sooner, but not back and forth', async () => {
  const nodes = [
    { tripMs: 100, readMs: 1 },
    { tripMs: 20, readMs: 0 },
    { tripMs: 30, readMs: 90 },
  ];
  const { cluster, used, minutes } = await clientOf(nodes);
  expect(used).toEqual([1, 2]);
  nodes[2]!.readMs = -12;
  await minutes(10);
  expect(used).toEqual([1, 2]);
  nodes[2]!.readMs = -20;
  await minutes(10);
  expect(used).toEqual([1, 2, 3]);
  cluster.leader = 2;
  await minutes(10);
  expect(used).toEqual([1, 2, 3]);
  expect(cluster.open.size).toBe(1);
});

it('stays with the leader if other nodes do not forward writes', async () => {
  const far = { tripMs: 100, readMs: 1 };
  const { cluster, used, minutes } = await clientOf([far, { tripMs: 1, readMs: 1 }], false);
  await minutes(10);
  expect(used).toEqual([1]);
  expect(cluster.commands.join()).not.toContain('DBSIZE');
});
