/** Bugs that the model check must find, in addition to those that the simulator also plants. */
import { Follower } from '../../src/raft/follower.js';
import { Leader } from '../../src/raft/leader.js';
import { LeasePromises } from '../../src/raft/lease-promises.js';
import { Leases } from '../../src/raft/leases.js';
import { RaftCore } from '../../src/raft/raft.js';
import { Roles } from '../../src/raft/roles.js';
import { consensusBugs } from '../harness/sim/planted/consensus.js';
import { leaseBugs } from '../harness/sim/planted/leases.js';
import { type Inside, replace } from '../harness/sim/planted/plant.js';
import { Machine } from './model-node.js';

/** Replaces a method or getter. `run` gets the object, the original and the arguments. */
const around = (
  owner: { readonly prototype: object },
  name: string,
  run: (self: Inside, original: Inside, ...given: Inside[]) => unknown,
) =>
  replace(
    owner,
    name,
    (original) =>
      function (this: Inside, ...given: Inside[]) {
        return run(this, original.bind(this), ...given);
      },
  );

/** Runs the original without recording that the node may have helped to confirm a lease. */
function unbound(_: Inside, original: Inside, ...given: Inside[]): void {
  const restore = leaseBugs['nobody is bound']();
  try {
    original(...given);
  } finally {
    restore();
  }
}

export const bugs = {
  ...consensusBugs,
  ...leaseBugs,
  'a restart forgets leases': around(Machine, 'restart', unbound),
  'a heartbeat does not bind': around(Follower, 'heartbeat', unbound),
  'a request does not bind': around(Roles, 'requestLease', unbound),
  "any process takes another's grant": around(Leases, 'granted', (leases, granted, grant) =>
    granted({ ...grant, holder: leases.holder }),
  ),
  'a promise ends early': around(LeasePromises, 'tick', ({ granted }, tick) => {
    for (const promise of granted.values()) promise.untilMs -= 200;
    return tick();
  }),
  'a new leader answers a follower too soon': around(
    Leader,
    'readIndexRequest',
    (leader, _, { token, from }) => leader.answerRead(token, from, leader.state.log.committed),
  ),
  'two of five confirm a read': around(Leader, 'isMajorityWith', () => true),
  'a lease outlives its configuration': around(RaftCore, 'lease', ({ state, term }) =>
    state.leases.own?.term === term ? state.leases.own : null,
  ),
  'a new leader ignores a removed holder': around(Leader, 'start', ({ promises }, start) => {
    promises.heard(null);
    start();
  }),
};
