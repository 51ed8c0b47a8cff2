/** When the leader gives the leadership to a node in the wanted zone. */
import { beforeEach, expect, it } from 'vitest';
import type { ClusterNode } from '../../../src/group/group.js';
import { LeaderZone, leaderZoneCheckMs } from '../../../src/node/members/leader-zone.js';

type Node = Pick<ClusterNode, 'id' | 'zone' | 'role' | 'connected' | 'offset' | 'self'>;

let nodes: Node[];
let nowMs: number;
let asked: (string | null)[];
let zone: string;
let leaderZone: LeaderZone;

beforeEach(() => {
  const known = { role: 'follower', connected: true, offset: 5000, self: false } as const;
  nodes = [
    { ...known, id: 'n1', zone: 'a', role: 'leader', self: true },
    { ...known, id: 'n2', zone: 'b' },
    { ...known, id: 'n3', zone: 'b' },
  ];
  nowMs = 0;
  asked = [];
  zone = 'b';
  leaderZone = new LeaderZone({
    wanted: () => zone,
    group: { isLeader: true, nodes: () => nodes as ClusterNode[] },
    membership: {
      transferLeadership: async (to) => {
        asked.push(to);
        return { kind: 'done', note: '' };
      },
    },
    clock: { monotonicMs: () => nowMs },
  });
});

function run(ms: number): void {
  for (const untilMs = nowMs + ms; nowMs < untilMs; nowMs += leaderZoneCheckMs) leaderZone.check();
}

it('transfers it to a node that was fit for a while', () => {
  run(8000);
  expect(asked).toEqual([]);
  run(6000);
  expect(asked).toEqual(['n2']);
});

it('leaves out nodes that were away or are behind', () => {
  nodes[2] = { ...nodes[2]!, offset: 10 };
  run(8000);
  nodes[1] = { ...nodes[1]!, connected: false };
  run(4000);
  nodes[1] = { ...nodes[1]!, connected: true };
  run(8000);
  expect(asked).toEqual([]);
});

it.each(['', 'a', 'c'])('does nothing if the wanted zone is %j', (wanted) => {
  zone = wanted;
  run(60_000);
  expect(asked).toEqual([]);
});
