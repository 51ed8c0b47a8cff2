/** After any loss a slot has one owner, a repair ends, and each of its rules is needed. */
import { expect, it } from 'vitest';
import { type Census, damagedClusters } from '../../../../src/statemachine/parts/shards/census.js';
import { withShard } from '../../../../src/statemachine/parts/shards/membership.js';
import {
  Answer,
  type RuleFacts,
  type Ruling,
  type ShardNews,
  type ShardState,
  shardOf,
} from '../../../../src/statemachine/parts/shards/shard-state.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { exploreLosses, type LossBounds, realRules as real } from './loss-model.js';

const more = byTier({ usual: 0, full: 1 });
const fewerKinds: Partial<LossBounds> = more ? {} : { kinds: ['recover', 'loss'] };
const one = { shards: 2, moves: 1, backups: 1, damages: 1 };
const added = { ...one, shards: 1, adds: 1 };
const two = { ...one, backups: 2, damages: 2 };
const bothRestored: LossBounds = { ...two, kinds: ['restore'] };
/** Fencing tokens would be the first fault on the way to some others. */
const anyToken: Mistake = { tokenEpoch: () => 2 ** 60 };
/** A repair that ends before it has told the others promises one owner, but not the tokens. */
const interrupted: Mistake = { ...anyToken, tellsOthers: false };
const careless = { ...added, isCareless: true };
const restoredAndEmpty: LossBounds = { ...one, damages: 2, kinds: ['restore', 'empty'] };

it.each<[string, LossBounds]>(
  byTier({ quick: 1 }, [
    ['a backup from before a shard was added', { ...added, moves: 1 + more, damages: 1 + more }],
    ['two damages', { ...two, moves: 1 + more }],
    [
      'two damages among three shards',
      { ...two, shards: 3, owner: 1, backups: 2 * more, ...fewerKinds },
    ],
    ['a shard that has left', { ...bothRestored, leaves: 1 }],
    [
      'shards that are added and removed at once',
      { ...one, adds: 1, leaves: 1, backups: more, ...fewerKinds },
    ],
    ['interrupted repairs', { ...(more ? two : one), moves: 2, mistake: interrupted }],
    ['slow news and slow repairs', { ...one, moves: 1 + more, slow: 1 }],
    ['a repair that misses a shard', { ...careless, moves: 2, damages: 1 + more }],
  ]),
)('no fault is found with %s', (_, bounds) => {
  expect(exploreLosses(bounds).fault).toBeNull();
});

type Mistake = NonNullable<LossBounds['mistake']>;
type Row = readonly [what: string, fault: RegExp, bounds: LossBounds, mistake: Mistake];

const ignores = (state: ShardState): Ruling => [state, Answer.ok];
const atLevel7 = (facts: RuleFacts) => ({ ...facts, level: 7 });
const repairOfLevel7 = (state: ShardState, { all }: Census) =>
  real.repair(state, { others: all.slice(1) });
const level7: Mistake = { level: 7, meet: ignores, reclaim: repairOfLevel7, obeysName: false };

/** Returns the mistake of a repair that misreads the news of the shards. */
const misreading = (change: (news: ShardNews, census: Census) => ShardNews): Mistake => ({
  reclaim: (state, census, facts) =>
    real.reclaim(state, { ...census, all: census.all.map((news) => change(news, census)) }, facts),
});

const [twoOwners, falls, dropped] = [/^two owners:/, /^a fencing token/, /^the only copy/];

it.each<Row>(
  byTier({ quick: 1 }, [
    ['a restore from before an add', twoOwners, { ...added, kinds: ['restore'] }, anyToken],
    ['an empty restart', twoOwners, { ...one, kinds: ['empty'] }, {}],
    ['a backup from before shards', twoOwners, { ...one, kinds: ['older'] }, {}],
    ['two restores that a third shard outlives', dropped, { ...bothRestored, shards: 3 }, anyToken],
    ['the restore of all shards', falls, bothRestored, {}],
  ]),
)('the rules of level 7 fail after %s', (_, fault, bounds, mistake) => {
  expect(
    exploreLosses({ ...bounds, isOnlySafety: true, mistake: { ...level7, ...mistake } }).fault,
  ).toMatch(fault);
});

it.each<Row>(
  byTier({ quick: 3 }, [
    ['shard-name is ignored', twoOwners, one, { obeysName: false }],
    ['an empty cluster cannot rejoin', /^no owner/, one, { rejoins: false }],
    ['a restored shard forgets its callers', twoOwners, added, { meet: ignores }],
    [
      'an outdated owner ignores a newer claim',
      /^two owners that have talked/,
      careless,
      { learn: (state, told, facts) => real.learn(state, told, atLevel7(facts)) },
    ],
    [
      'a removed shard cannot come back',
      dropped,
      { ...restoredAndEmpty, leaves: 1 },
      {
        reclaim: (state, census, facts) => {
          const [next, answer] = real.reclaim(state, census, facts);
          const isRemoved = census.all.some((news) => shardOf(news, state.id)?.isRemoved);
          return [withShard(next, state.id, { isRemoved }), answer];
        },
      },
    ],
    [
      'a repair leaves intact shards as they are',
      /^the repair never ends/,
      { ...careless, kinds: ['restore'] },
      {
        reclaim: (state, ...rest) =>
          state.isRestored ? real.reclaim(state, ...rest) : ignores(state),
      },
    ],
    [
      'restored keys do not count',
      dropped,
      restoredAndEmpty,
      misreading((news) => ({ ...news, held: [] })),
    ],
    [
      'steps from a damaged shard stay open',
      twoOwners,
      { ...one, isOnlySafety: true },
      {
        ...interrupted,
        stepEndings: (census) => real.stepEndings(census).filter(({ rule }) => rule !== 'settle'),
        ...misreading((news) => ({ ...news, taking: {} })),
      },
    ],
    [
      'steps to a damaged shard stay open',
      /^the repair never ends/,
      one,
      { stepEndings: (census) => real.stepEndings(census).filter(({ rule }) => rule !== 'close') },
    ],
    [
      'a repaired shard counts its steps from the backup on',
      /^the repair never ends/,
      careless,
      {
        reclaim: (state, census, facts) =>
          real.reclaim(state, census, { ...facts, wallAheadMs: facts.unixMs }),
      },
    ],
    [
      'a census is not confirmed',
      twoOwners,
      { shards: 2, moves: 1, slow: 1 },
      { confirmsCensus: false },
    ],
    [
      'a slow repair overlooks that its shard has changed',
      twoOwners,
      { shards: 2, moves: 1, slow: 1 },
      {
        reclaim: (state, census, facts) =>
          real.reclaim(state, { ...census, all: [state, ...census.all.slice(1)] }, facts),
      },
    ],
    ['a repair does not tell the others', falls, { shards: 2, damages: 2 }, { tellsOthers: false }],
    [
      'tokens keep their epoch after a repair',
      falls,
      one,
      { tokenEpoch: ({ owners }) => owners[0]![2] },
    ],
    [
      'no epochs are skipped',
      falls,
      { ...bothRestored, moves: 2 },
      misreading((news, census) =>
        withShard(news as ShardState, news.id, { skippedFor: damagedClusters(census) }),
      ),
    ],
    [
      'a step ignores the epoch of a repair',
      falls,
      one,
      { begin: (state, step, facts) => real.begin(state, step, atLevel7(facts)) },
    ],
    [
      'slots return from a lost log with their old epoch',
      falls,
      one,
      { close: (state, step, facts) => real.close(state, step, atLevel7(facts)) },
    ],
  ]),
)('it is found if %s', (_, fault, bounds, mistake) => {
  expect(exploreLosses({ ...bounds, mistake }).fault).toMatch(fault);
});
