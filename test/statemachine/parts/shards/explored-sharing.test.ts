/** An acknowledged change is in every shard, all end equal, and each rule is needed. */
import { expect, it } from 'vitest';
import { withShard } from '../../../../src/statemachine/parts/shards/membership.js';
import type { ShardState } from '../../../../src/statemachine/parts/shards/shard-state.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { exploreSharing, realRules as real, type SharingBounds } from './sharing-model.js';

const more = byTier({ usual: 0, full: 1 });
const two = { shards: 2, changes: 1 };

it.each<[string, SharingBounds]>(
  byTier({ quick: 1 }, [
    ['a role that is passed on', { ...two, changes: 1 + more, appoints: 1 }],
    ['two shards that take the role at once', { ...two, shards: 2 + more, appoints: 2 }],
    ['a shard that is added', { ...two, shards: 1 + more, adds: 1, appoints: 1 }],
    ['shards that are added and removed', { ...two, shards: 1 + more, adds: 1, leaves: 1 }],
    ['a shard that leaves', { ...two, shards: 3, leaves: 1, appoints: more }],
    ['a restore', { ...two, changes: 1 + more, backups: more, restores: 1, appoints: 1 }],
    ['a late message of a lost log', { ...two, restores: 1, appoints: more, delays: 1 }],
    ['the restore of all shards', { ...two, changes: 1 + more, backups: 1, restores: 2 }],
    ['a restore and a loss', { ...two, shards: 3, restores: 1, losses: 1, appoints: more }],
    ['a restore from before an add', { ...two, shards: 1 + more, adds: 1, restores: 1 }],
    ['a restore from before a removal', { ...two, shards: 2 + more, leaves: 1, restores: 1 }],
    ['a connection and new passwords', { ...two, changes: 3, logins: 1 }],
    [
      'a connection of a user that is created again',
      { ...two, changes: 3, logins: 1, recreation: 2 },
    ],
    ['a connection and a restore', { ...two, changes: 1 + more, logins: 1, restores: 1 }],
    ['a connection and a lost change', { ...two, changes: 1 + more, logins: 1, appoints: 1 }],
    ['blocks', { shards: 3, blocks: 2, unblocks: 1 + more, restores: more }],
  ]),
)('no fault is found with %s', (_, bounds) => {
  expect(exploreSharing(bounds).fault).toBeNull();
});

type Mistake = NonNullable<SharingBounds['mistake']>;
const [missing, different] = [/^an acknowledged change is missing/, /^the shards end with diff/];

it.each<readonly [what: string, fault: RegExp, bounds: SharingBounds, mistake: Mistake]>(
  byTier({ quick: 2 }, [
    ['OK does not wait for the other shards', missing, two, { unconfirmed: () => [] }],
    [
      'a change may be based on an old state',
      missing,
      { ...two, changes: 2 },
      { ordered: (own, _basis, names) => real.ordered(own, own.sharing, names) },
    ],
    [
      'a later epoch counts as a confirmation',
      missing,
      { ...two, appoints: 1 },
      { hasChange: (sharing, change) => !real.isNewerStamp(change, sharing) },
    ],
    [
      'the role is passed on in the same epoch',
      different,
      { ...two, changes: 2, appoints: 1 },
      { appointed: ({ sharing }, orderer) => ({ ...sharing, orderer }) },
    ],
    [
      'shards that only an answer names are not asked',
      missing,
      { ...two, adds: 1 },
      {
        unconfirmed: (answers, confirms) =>
          real
            .unconfirmed(answers, confirms)
            .filter(({ id }) => answers.every(({ news }) => news.shards.some((s) => s.id === id))),
      },
    ],
    [
      'a new shard counts as current before a current one knows it',
      missing,
      { ...two, adds: 1 },
      { mergeSharing: (...all) => ({ ...real.mergeSharing(...all), isJoining: false }) },
    ],
    [
      'a new shard may take the role at once',
      missing,
      { ...two, shards: 1, adds: 1, appoints: 1 },
      { mayAppoint: () => true },
    ],
    [
      'the state of a removed shard counts',
      missing,
      { ...two, leaves: 1, appoints: 1 },
      {
        mayAppoint: () => true,
        mergeSharing: (own, { news, sharing }, isRepair) => {
          const member = withShard(news as ShardState, news.id, { isRemoved: false });
          return real.mergeSharing(own, { news: member, sharing }, isRepair);
        },
      },
    ],
    [
      'a shard leaves although only a restored one stays',
      missing,
      { ...two, leaves: 1, restores: 1 },
      { leaverHandsOver: false },
    ],
    [
      'a removed shard is current as soon as it is back',
      missing,
      { ...two, leaves: 1, restores: 1 },
      { mergeSharing: (...all) => ({ ...real.mergeSharing(...all), isJoining: false }) },
    ],
    [
      'a removal counts although the first answer lacks it',
      missing,
      { ...two, shards: 3, appoints: 1, leaves: 1 },
      {
        unconfirmed: (answers, confirms) =>
          real.unconfirmed(answers, confirms).filter(({ isRemoved }) => !isRemoved),
      },
    ],
    [
      'connections are kept',
      /^a revoked connection/,
      { ...two, logins: 1 },
      { fateOf: () => 'keep' },
    ],
    [
      'all connections are checked',
      /^a valid connection/,
      { ...two, logins: 1 },
      { fateOf: () => 'check' },
    ],
    ['a repair keeps the restored users', missing, { ...two, restores: 1 }, { repairPulls: false }],
    [
      'a repair keeps the epoch',
      different,
      { ...two, changes: 2, restores: 1, delays: 1 },
      { repairAppoints: false, unconfirmed: (answers) => answers[0]!.news.shards },
    ],
    [
      'epochs ignore the time',
      different,
      { ...two, restores: 1, appoints: 1, delays: 1 },
      { appointed: (own, orderer) => real.appointed(own, orderer, 0) },
    ],
    [
      'blocks ignore the time',
      /^the block has ended/,
      { shards: 2, blocks: 2, unblocks: 1 },
      { blocked: (sharing, user) => real.blocked(sharing, user, 0) },
    ],
    [
      'a newer state replaces the blocks',
      /^the block has ended/,
      { ...two, blocks: 1 },
      {
        mergeSharing: (own, told, isRepair) =>
          real.isNewerStamp(told.sharing, own.sharing)
            ? told.sharing
            : real.mergeSharing(own, told, isRepair),
      },
    ],
  ]),
)('it is found if %s', (_, fault, bounds, mistake) => {
  expect(exploreSharing({ ...bounds, mistake }).fault).toMatch(fault);
});
