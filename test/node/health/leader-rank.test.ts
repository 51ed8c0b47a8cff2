/** The rule for who should lead, as tables. */
import { expect, it } from 'vitest';
import {
  never,
  periodsBeforeRetry,
  periodsBeforeTransfer,
  Rank,
  rankOf,
} from '../../../src/node/health/leader-rank.js';

const healthy = { ailment: null, isStuck: false, isResting: false, readiness: 'ready' } as const;
const inZone = { isInLeaderZone: true, lag: 0 };

it.each([
  [{}, { ...inZone, lag: 1000 }, 'preferred'],
  [{}, { ...inZone, lag: 1001 }, 'fit'],
  [{}, { ...inZone, isInLeaderZone: false }, 'fit'],
  [{}, undefined, 'fit'],
  [{ isResting: true }, inZone, 'resting'],
  [{ ailment: 'slow-disk', isResting: true }, inZone, 'slow'],
  [{ ailment: 'pauses' }, inZone, 'slow'],
  [{ readiness: 'behind', ailment: 'pauses' }, inZone, 'behind'],
  [{ readiness: 'loading' }, inZone, 'behind'],
  [{ ailment: 'hung-disk', readiness: 'behind' }, inZone, 'unfit'],
  [{ ailment: 'wrong-data', isStuck: true }, inZone, 'unfit'],
  [{ isStuck: true }, inZone, 'unfit'],
] as const)('a node that reports %j at %j is %s', (health, placement, rank) => {
  expect(rankOf({ ...healthy, ...health }, placement)).toBe(Rank[rank]);
});

const _ = never;

// The columns are the peer's rank: preferred, fit, resting, slow, behind and unfit.
it.each([
  ['preferred', false, [_, _, _, _, _, _], 10],
  ['fit', false, [10, _, _, _, _, _], 10],
  ['slow', false, [0, 0, _, _, _, _], 10],
  ['behind', false, [0, 0, 1, 1, _, _], 3],
  ['behind', true, [1, 1, 1, 1, _, _], 3],
  ['unfit', true, [0, 0, 0, 0, 0, _], 0],
] as const)('a leader that is %s (chosen: %s) waits for %j periods', (rank, chosen, row, retry) => {
  const leader = Rank[rank];
  const periods = Object.values(Rank).map((peer) => periodsBeforeTransfer(leader, peer, chosen));
  expect(periods).toEqual(row);
  expect(periodsBeforeRetry(leader)).toBe(retry);
});
