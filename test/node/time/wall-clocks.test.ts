import { beforeEach, describe, expect, it } from 'vitest';
import { ByteReader } from '../../../src/codec/byte-cursor.js';
import { WallClocks } from '../../../src/node/time/wall-clocks.js';
import { FakeClock } from '../fake-clock.js';

const hourMs = 3_600_000;
let clock: FakeClock;
let voters: string[];
let clocks: WallClocks;
let sent: [string, Uint8Array][];
const logged: string[] = [];
const log = (text: string) => void logged.push(text);
const logger = { info: log, warn: log } as never;

beforeEach(() => {
  clock = new FakeClock();
  voters = ['n1', 'n2', 'n3'];
  sent = [];
  logged.length = 0;
  const send = (to: string, payload: Uint8Array) => void sent.push([to, payload]);
  clocks = new WallClocks({ self: 'n1', clock, voters: () => voters, send, logger });
});

/** What a peer says whose wall clock is off by so much. */
function hear(from: string, offMs: number): void {
  const there = new FakeClock();
  there.wall = clock.wall + offMs;
  const send = (_to: string, payload: Uint8Array) => {
    const reader = new ByteReader(Buffer.from(payload));
    reader.u8();
    clocks.heard(from, reader);
  };
  new WallClocks({ self: from, clock: there, voters: () => voters, send, logger }).peerUp('n1');
}

/** How far from this node's wall clock. */
const off = () => {
  const now = clocks.nowMs();
  return now === null ? null : now - clock.wall;
};

it('reports once that the clock of this node is wrong, and when it is right again', () => {
  const pass = (offMs: number) => {
    for (let nth = 0; nth < 6; nth++) {
      clock.pass(5000);
      hear('n2', offMs);
      hear('n3', offMs + 100);
      clocks.tick();
    }
  };
  pass(0);
  expect(logged).toEqual([]);
  pass(-72 * hourMs);
  expect(clocks.aheadMs).toBe(72 * hourMs - 100);
  expect(logged).toEqual([expect.stringMatching(/ 259200 s ahead of the other nodes' clocks: /)]);
  pass(-72 * hourMs);
  expect(logged.splice(0)).toHaveLength(1);
  pass(0);
  expect(logged).toEqual([expect.stringMatching(/correct again/)]);
});

it('reports the difference to the median if no majority agrees', () => {
  hear('n2', hourMs);
  hear('n3', 3 * hourMs);
  expect(clocks.aheadMs).toBe(-hourMs);
});

describe('the wall clock of the cluster', () => {
  it("is this node's own as long as too few were heard", () => {
    expect(off()).toBe(0);
    voters = ['n1', 'n2', 'n3', 'n4', 'n5'];
    hear('n2', hourMs);
    expect(off()).toBe(0);
  });

  it('is that of most, whoever is wrong', () => {
    hear('n2', hourMs);
    hear('n3', hourMs + 300);
    expect(off()).toBe(hourMs + 300);
    hear('n3', 100);
    expect(off()).toBe(100);
    hear('n2', -50);
    expect(Math.abs(off()!)).toBeLessThanOrEqual(100);
  });

  it('is not known where no majority agrees', () => {
    hear('n2', hourMs);
    expect(off()).toBeNull();
    hear('n3', -hourMs);
    expect(off()).toBeNull();
  });

  it('goes by what was said lately, and by voters alone', () => {
    hear('n2', hourMs);
    hear('n3', hourMs);
    hear('n4', 0);
    expect(off()).toBe(hourMs);
    clock.pass(60_000);
    expect(off()).toBe(0);
  });

  it('is told to peers when they come and every few seconds', () => {
    clocks.peerUp('n3');
    expect(sent.map(([to]) => to)).toEqual(['n3']);
    for (let second = 0; second < 20; second++) {
      clock.pass(1000);
      clocks.tick();
    }
    expect(sent.length).toBe(5);
    clocks.peerDown('n3');
    clock.pass(10_000);
    clocks.tick();
    expect(sent.length).toBe(5);
  });
});
