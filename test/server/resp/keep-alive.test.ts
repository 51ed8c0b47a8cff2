import type { Socket } from 'node:net';
import { expect, it } from 'vitest';
import { KeepAlive } from '../../../src/server/resp/keep-alive.js';
import type { RespConnection } from '../../../src/server/resp/resp-connection.js';

const lookMs = 100;

/**
 * The keepalive delay that is set for each client, in seconds. With 1, a probe is sent at once; 0
 * means off.
 */
class World {
  readonly told = new Map<number, number[]>();
  readonly connections = new Set<RespConnection>();
  periodMs = 3000;
  readonly keepAlive = new KeepAlive({
    connections: this.connections,
    periodMs: () => this.periodMs,
    lookMs,
  });

  connect(id: number, lastActiveMs: number): void {
    const told: number[] = [];
    this.told.set(id, told);
    const socket = { setKeepAlive: (on: boolean, ms: number) => told.push(on ? ms / 1000 : 0) };
    const client = { id, lastActiveMs };
    this.connections.add({ client, socket } as unknown as RespConnection);
    this.keepAlive.begin(socket as unknown as Socket);
  }

  check(times: number): void {
    for (let at = 0; at < times; at++) this.keepAlive.check(Date.now());
  }
}

it('an idle client is probed once in a period, and has two of them to answer', () => {
  const world = new World();
  world.connect(1, 0);
  world.connect(2, 0);
  world.connect(3, Date.now() + 60_000);
  expect(world.told.get(1)).toEqual([6]);
  const looks = world.periodMs / lookMs;
  world.check(2);
  expect([world.told.get(1), world.told.get(2)]).toEqual([[6, 1], [6]]);
  world.check(looks);
  expect([world.told.get(1), world.told.get(2)]).toEqual([
    [6, 1, 6, 1],
    [6, 1, 6],
  ]);
  // A client that was active recently needs no probe.
  expect(world.told.get(3)).toEqual([6]);
});

it.each([1000, 3000])(
  'the first probe comes within a period of %i ms, at any phase',
  (periodMs) => {
    const world = new World();
    world.periodMs = periodMs;
    const ids = Array.from({ length: periodMs / lookMs }, (_, id) => id);
    const activeMs = 2 * periodMs;
    // Clients that were idle before have already had some probes.
    for (const id of ids) world.connect(id, 0);
    let nowMs = 0;
    const checkUntil = (endMs: number) => {
      for (; nowMs <= endMs; nowMs += lookMs) world.keepAlive.check(nowMs);
    };
    const probes = () => ids.map((id) => world.told.get(id)!.filter((delay) => delay === 1).length);
    checkUntil(activeMs);
    for (const { client } of world.connections) client.lastActiveMs = activeMs;
    const before = probes();
    checkUntil(activeMs + periodMs);
    expect(probes()).toEqual(before.map((count) => count + 1));
  },
);

it('0 turns it off', () => {
  const world = new World();
  world.periodMs = 0;
  world.connect(1, 0);
  world.check(100);
  expect(world.told.get(1)).toEqual([0]);
  world.periodMs = 3000;
  world.check(2);
  world.periodMs = 0;
  world.check(100);
  expect(world.told.get(1)).toEqual([0, 1, 0]);
});
