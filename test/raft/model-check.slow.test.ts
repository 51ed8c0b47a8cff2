/**
 * Checks every ordering of events within each scope. To show that a scope is wide enough to matter,
 * it must also find the planted bugs that are listed with it.
 */
import { describe, expect, it, onTestFinished } from 'vitest';
import { bugs } from './model-bugs.js';
import { checkModel, type Scope } from './model-check.js';
import { configurationOf } from './support.js';

const withoutN3 = configurationOf(['n1', 'n2']);

/** Each further event multiplies a scope's states by 10 to 20. */
const scopes: Record<string, Scope & { readonly finds?: readonly (keyof typeof bugs)[] }> = {
  'two elections': { events: { timeout: 2 } },
  'a write and an election with slow disks and a crash': {
    events: { write: 1, timeout: 1, crash: 1 },
    hasSlowDisks: true,
    finds: ['ack before fsync'],
  },
  'an election among diverged logs': {
    first: 'write:n1 write:n1 settle:n2,n3 timeout:n2 settle:n1 timeout:n1 timeout:n1 settle',
    events: { write: 1, timeout: 1, crash: 1 },
    finds: ['last term ignored'],
  },
  'a read, a write and an election': {
    events: { read: 1, write: 1, timeout: 1 },
    finds: ['read without a round', 'round id reused', 'a new leader answers a follower too soon'],
  },
  'a read, a crash and an election': { events: { read: 1, crash: 1, timeout: 1 } },
  'five voters, two of which missed an election': {
    members: configurationOf(['n1', 'n2', 'n3', 'n4', 'n5']),
    first: 'timeout:n3 settle:n1,n2',
    events: { read: 1, write: 1, lease: 1 },
    finds: ['two of five confirm a read'],
  },
  'a lease, a write and an election': {
    events: { lease: 1, write: 1, timeout: 1 },
    finds: [
      'commit does not wait for holders',
      'new leader does not wait',
      'votes tell nothing of leases',
      'lease outlives its term',
      'a heartbeat does not bind',
      'a request does not bind',
    ],
  },
  'a lease, a crash and an election': {
    events: { lease: 1, crash: 1, timeout: 1 },
    finds: ['a restart forgets leases'],
  },
  'a lease that is returned around a crash': {
    events: { lease: 1, giveUp: 1, crash: 1, write: 1, heartbeat: 1 },
    finds: ["any process takes another's grant"],
  },
  'a lease that expires during a write': {
    events: { lease: 1, write: 1, clock: 2, tick: 1 },
    clockMs: 200,
    finds: ['a promise ends early'],
  },
  'a lease that expires during an election': {
    events: { lease: 1, timeout: 1, clock: 1, tick: 1 },
  },
  "a lease, an election and a follower's removal": {
    wanted: withoutN3,
    events: { lease: 1, change: 1, timeout: 1 },
  },
  "a lease, a write and the leader's removal": {
    wanted: configurationOf(['n2', 'n3']),
    events: { lease: 1, change: 1, write: 1 },
  },
  "a lease holder's removal, a write and a transfer": {
    first: 'lease:n3 settle',
    wanted: withoutN3,
    events: { change: 1, write: 1, transfer: 1 },
    finds: ['a lease outlives its configuration', 'a new leader ignores a removed holder'],
  },
  'a lease and a joint change': {
    members: configurationOf(['n1', 'n2', 'n3'], ['n4']),
    wanted: configurationOf(['n1', 'n2', 'n4']),
    events: { lease: 1, change: 1 },
    finds: ['commit does not wait for holders'],
  },
};

describe.each(Object.entries(scopes))('%s', (_, scope) => {
  it('is safe in every order of events', async ({ annotate }) => {
    const { states, fault } = checkModel(scope, 'depth');
    const shortest = fault === null ? null : checkModel(scope, 'breadth').fault;
    expect(shortest ?? fault).toBeNull();
    await annotate(`${states} states`);
  });

  for (const bug of scope.finds ?? []) {
    it(`finds the bug "${bug}"`, () => {
      onTestFinished(bugs[bug]());
      expect(checkModel(scope, 'breadth').fault).toMatch(/^Error: .* committed entry/);
    });
  }
});
