import { beforeEach, describe, expect, it } from 'vitest';
import {
  keepsQuorum,
  memberOf,
  reachable,
} from '../../../src/node/members/configuration-changes.js';
import { MemberReconciler } from '../../../src/node/members/member-reconciler.js';
import type { PeerHello } from '../../../src/ports.js';
import type { Message } from '../../../src/raft/messages.js';
import type { Configuration, Member } from '../../../src/raft/types.js';
import { ack, type Bench, configurationOf, leaderBench, three } from '../../raft/support.js';
import { helloOf } from '../../transport/peer-fixtures.js';

const cluster = 'cluster-1';

function hello(member: Member, changes: Partial<PeerHello> = {}): PeerHello {
  const { id, peerAddress, incarnation } = member;
  return { ...helloOf(id), peerAddress, incarnation, clusterId: cluster, ...changes };
}

const n4: Member = { id: 'n4', peerAddress: '10.0.0.4:1', incarnation: 'fresh' };

/** Addresses at which a member was found although the configuration has another one. */
let foundAt: string[] = [];
/** The address that this node reports for itself. */
let ownAddress: string | null = null;
/** A member that a spare has replaced. */
let replaced: string | null = null;
beforeEach(() => {
  replaced = null;
  foundAt = [];
  ownAddress = null;
});

function intakeFor(configuration: Configuration): MemberReconciler {
  const reconciler: MemberReconciler = new MemberReconciler({
    self: 'n1',
    ownAddress: () => ownAddress,
    moved: { hasMoved: (_member, said) => foundAt.includes(said) },
    wasReplaced: (id) => id === replaced,
    clusterId: () => cluster,
    storing: (core) => reachable(core, (id) => reconciler.incarnationOf(id) !== null),
    electionTicks: 10,
  });
  for (const member of configuration.members) {
    if (member.id !== 'n1' && member.incarnation !== '') reconciler.peerUp(hello(member));
  }
  return reconciler;
}

/** A leader whose peers have all just answered. */
function leaderOf(configuration: Configuration): Bench {
  const bench = leaderBench(configuration);
  for (const id of configuration.learners) ack(bench, id, bench.core.lastLogIndex);
  return bench;
}

function fromPeer(from: string) {
  const both = { group: 1, from, to: 'n1', term: 2 };
  const append: Message = {
    ...both,
    kind: 'append-request',
    prevLogIndex: 1,
    prevLogTerm: 1,
    leaderCommit: 1,
    entries: [],
  };
  const hints = { hintIndex: 0, hintTerm: 0 };
  const acked: Message = { ...both, ...hints, kind: 'append-response', success: true, index: 1 };
  const granted: Message = {
    ...both,
    kind: 'vote-response',
    preVote: false,
    granted: true,
    requestTerm: 2,
  };
  return { append, acked, granted };
}

function withMember(member: Member): Configuration {
  const configuration = configurationOf(['n1', 'n2', 'n3'], [member.id]);
  const members = configuration.members.map((m) => (m.id === member.id ? member : m));
  return { ...configuration, members };
}

describe('MemberReconciler', () => {
  it('takes in who asks to join this cluster, as a learner', () => {
    const reconciler = intakeFor(three);
    const { core } = leaderOf(three);
    reconciler.peerUp(hello(n4, { joining: true, clusterId: null }));
    expect(reconciler.reconcile(core, 1)).toBeNull();
    reconciler.peerUp(hello(n4));
    expect(reconciler.reconcile(core, 2)).toBeNull();
    reconciler.peerUp(hello(n4, { joining: true }));
    const wanted = reconciler.reconcile(core, 3)!;
    expect(wanted.voters).toEqual(three.voters);
    expect([wanted.learners, memberOf(wanted, 'n4')]).toEqual([['n4'], n4]);
  });

  it('admits a node that was started with --learner as one that stays a learner', () => {
    const reconciler = intakeFor(three);
    reconciler.peerUp(hello(n4, { joinsAsLearner: true, joining: true }));
    const wanted = reconciler.reconcile(leaderOf(three).core, 1)!;
    expect(wanted.voters).toEqual(three.voters);
    expect(memberOf(wanted, 'n4')).toEqual({ ...n4, staysLearner: true });
  });

  it('admits a spare, and a replaced member that returns, as learners that stay learners', () => {
    const reconciler = intakeFor(three);
    const { core } = leaderOf(three);
    const kept = { ...n4, staysLearner: true };
    reconciler.peerUp(hello(n4, { isSpare: true }));
    expect(reconciler.reconcile(core, 1)).toBeNull();
    reconciler.peerUp(hello(n4, { isSpare: true, joining: true }));
    expect(memberOf(reconciler.reconcile(core, 2)!, 'n4')).toEqual(kept);
    reconciler.peerUp(hello(n4));
    expect(reconciler.reconcile(core, 3)).toBeNull();
    replaced = 'n4';
    expect(memberOf(reconciler.reconcile(core, 4)!, 'n4')).toEqual(kept);
  });

  it('follows members that moved with their directories, itself too, once they were found', () => {
    const reconciler = intakeFor(three);
    const { core } = leaderOf(three);
    reconciler.peerUp(hello(three.members[1]!, { peerAddress: 'new:2' }));
    ownAddress = 'new:1';
    expect(reconciler.reconcile(core, 1)).toBeNull();
    foundAt = ['new:2'];
    expect(reconciler.reconcile(core, 2)).toEqual({
      ...three,
      members: three.members.map((m) => (m.id === 'n2' ? { ...m, peerAddress: 'new:2' } : m)),
    });
    foundAt = ['new:1'];
    expect(memberOf(reconciler.reconcile(core, 3)!, 'n1')?.peerAddress).toBe('new:1');
  });

  it('follows a leader of a new directory, whose promises still count for nothing', () => {
    const reconciler = intakeFor(three);
    reconciler.peerUp(hello({ ...three.members[1]!, incarnation: 'fresh' }));
    const { append, acked, granted } = fromPeer('n2');
    expect(reconciler.filterMessages(three, 'n2', [acked, append, granted])).toEqual([append]);
    expect(reconciler.filterMessages(three, 'n3', [acked, append])).toEqual([acked, append]);
  });

  it('does not take in again by itself whom an operator removed', () => {
    const reconciler = intakeFor(three);
    reconciler.peerUp(hello(n4, { joining: true }));
    reconciler.decline('n4');
    expect(reconciler.reconcile(leaderOf(three).core, 1)).toBeNull();
  });

  it('takes in nobody under the address of another member', () => {
    const reconciler = intakeFor(three);
    const [, other] = three.members;
    reconciler.peerUp(hello({ ...n4, peerAddress: other!.peerAddress }, { joining: true }));
    expect(reconciler.reconcile(leaderOf(three).core, 1)).toBeNull();
  });

  it('binds a member that was added before it was seen to its directory', () => {
    const named = withMember({ ...n4, incarnation: '' });
    const reconciler = intakeFor(named);
    const { core } = leaderOf(named);
    expect(reconciler.reconcile(core, 1)).toBeNull();
    reconciler.peerUp(hello(n4));
    expect(reconciler.isMember(named, 'n4')).toBe(false);
    expect(memberOf(reconciler.reconcile(core, 2)!, 'n4')).toEqual(n4);
  });

  it('requirement 8: another directory of a voter becomes a learner, in one change', () => {
    const reconciler = intakeFor(three);
    const old = memberOf(three, 'n3')!;
    reconciler.peerUp(hello(old, { incarnation: 'other' }));
    const wanted = reconciler.reconcile(leaderOf(three).core, 1)!;
    expect([wanted.voters, wanted.learners]).toEqual([['n1', 'n2'], ['n3']]);
    expect(memberOf(wanted, 'n3')).toEqual({ ...old, incarnation: 'other' });
  });

  it('who joins with the id of a member elsewhere does not take its place', () => {
    const reconciler = intakeFor(three);
    const stranger = { id: 'n3', peerAddress: '10.0.0.9:1', incarnation: 'other' };
    reconciler.peerUp(hello(stranger, { joining: true }));
    expect(reconciler.reconcile(leaderOf(three).core, 1)).toBeNull();
  });

  it('requirement 52: promotes a learner that has caught up, unless it stays one', () => {
    for (const staysLearner of [false, true]) {
      const member = staysLearner ? { ...n4, staysLearner: true as const } : n4;
      const configuration = withMember(member);
      const reconciler = intakeFor(configuration);
      const { core } = leaderOf(configuration);
      expect(reconciler.reconcile(core, 1)).toBeNull();
      const next = reconciler.reconcile(core, 2);
      expect(reconciler.isCaughtUp('n4')).toBe(true);
      expect(next?.voters ?? null).toEqual(staysLearner ? null : ['n1', 'n2', 'n3', 'n4']);
    }
  });

  it('another directory of a learner that had caught up starts from scratch', () => {
    const before = withMember(n4);
    const reconciler = intakeFor(before);
    const { core } = leaderOf(before);
    reconciler.reconcile(core, 1);
    reconciler.reconcile(core, 2);
    expect(reconciler.isCaughtUp('n4')).toBe(true);
    reconciler.peerUp(hello(n4, { incarnation: 'other' }));
    const after = reconciler.reconcile(core, 3)!;
    expect([memberOf(after, 'n4')?.incarnation, reconciler.isCaughtUp('n4')]).toEqual([
      'other',
      false,
    ]);
    const next = leaderOf(after).core;
    expect(reconciler.reconcile(next, 4)).toBeNull();
    expect(reconciler.reconcile(next, 5)?.voters).toContain('n4');
  });

  it('promotes nobody when the answering voters would be no majority', () => {
    const configuration = withMember(n4);
    const reconciler = intakeFor(configuration);
    const { core } = leaderOf(configuration);
    reconciler.reconcile(core, 1);
    reconciler.peerDown('n2');
    expect(reconciler.reconcile(core, 2)?.voters).toHaveLength(4);
    reconciler.peerDown('n3');
    expect(reconciler.reconcile(core, 3)).toBeNull();
  });
});

describe('keepsQuorum', () => {
  it.each([
    [['n1', 'n2', 'n3'], ['n1', 'n2'], true],
    [['n1', 'n2', 'n3'], ['n1', 'n4'], false],
    [['n1', 'n2', 'n3', 'n4'], ['n1', 'n2'], false],
    [['n1'], ['n1'], true],
  ])('%j with %j answering: %s', (voters, answering, expected) => {
    expect(keepsQuorum(configurationOf(voters), new Set(answering))).toBe(expected);
  });
});
