/** All paths of a read. Each line changes some of the facts that its group has in common. */

import { describe, expect, it } from 'vitest';
import { conditionBits as bit, statusOf } from '../../../src/group/node-status.js';
import {
  chooseReadPath,
  type ReadFacts,
  type ReadPath,
} from '../../../src/node/operations/read-path.js';

const leader: ReadFacts = {
  status: statusOf(0),
  isLeader: true,
  consistency: 'linearizable',
  hasLease: false,
  acceptsStale: false,
  isFresh: false,
  precedesWrite: false,
  forwards: false,
  levelRefusal: null,
  isBehindOthers: false,
  hasWhatClientSaw: true,
  isFull: false,
};
const follower: ReadFacts = { ...leader, isLeader: false, status: statusOf(bit.following) };
const lease = { consistency: 'lease', hasLease: true } as const;
const local = { consistency: 'local' } as const;
const stale = { acceptsStale: true, isFresh: true } as const;

type Line = readonly [ReadPath, Partial<ReadFacts>];

const ofLeader: readonly Line[] = [
  ['when-confirmed', {}],
  ['when-confirmed', { isBehindOthers: true }],
  ['now', lease],
  ['when-confirmed', { ...lease, hasLease: false }],
  ['when-applied', { ...lease, isBehindOthers: true }],
  ['when-applied', { ...lease, hasWhatClientSaw: false }],
  ['when-confirmed', { ...lease, hasLease: false, isBehindOthers: true }],
  ['overloaded', { ...lease, isBehindOthers: true, isFull: true }],
  ['now', local],
  ['when-applied', { ...local, isBehindOthers: true }],
  ['when-applied', { ...local, hasWhatClientSaw: false }],
  // A leader never returns old data.
  ['when-confirmed', stale],
  ['when-confirmed', { precedesWrite: true }],
  ['loading', { ...local, status: statusOf(bit.loading) }],
  ['changing-leader', { ...local, status: statusOf(bit.held) }],
  ['overloaded', { isFull: true }],
  ['now', { ...lease, isFull: true }],
  ['older-member', { ...local, levelRefusal: 'older-member' }],
];

const ofFollower: readonly Line[] = [
  ['when-confirmed', {}],
  ['no-leader', { status: statusOf(bit.noLeader) }],
  // With `lease`, only the leader has one.
  ['when-confirmed', lease],
  ['now', { ...lease, consistency: 'lease-all' }],
  ['when-confirmed', { consistency: 'lease-all', hasLease: false }],
  ['now', stale],
  ['now', { ...stale, status: statusOf(bit.noLeader) }],
  ['when-applied', { ...stale, hasWhatClientSaw: false }],
  ['when-applied', { ...stale, isBehindOthers: true }],
  ['catching-up', { ...stale, isFresh: false }],
  ['now', { ...local, isFresh: true }],
  ['catching-up', { ...local, isFresh: false }],
  ['loading', { ...stale, status: statusOf(bit.loading) }],
  ['older-member', { ...stale, levelRefusal: 'older-member' }],
  ['overloaded', { isFull: true }],
  ['not-leader', { precedesWrite: true }],
  ['not-leader', { ...stale, precedesWrite: true }],
  ['no-leader', { ...stale, precedesWrite: true, status: statusOf(bit.noLeader) }],
  ['when-confirmed', { precedesWrite: true, forwards: true }],
];

describe('the path of a read', () => {
  it.each(ofLeader)('is %s at a leader with %j', (way, facts) => {
    expect(chooseReadPath({ ...leader, ...facts })).toBe(way);
  });

  it.each(ofFollower)('requirement 41: is %s at a follower with %j', (way, facts) => {
    expect(chooseReadPath({ ...follower, ...facts })).toBe(way);
  });

  it.each<Line>([
    ['no-leader', {}],
    ['no-leader', local],
    ['loading', { status: statusOf(bit.loading) }],
  ])('is %s before the node belongs to a cluster, with %j', (way, facts) => {
    expect(chooseReadPath({ ...follower, status: statusOf(bit.noCluster), ...facts })).toBe(way);
  });
});
