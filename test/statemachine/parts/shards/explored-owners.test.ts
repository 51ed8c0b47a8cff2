/** The rules of shards hold in every order of steps, and each of them is needed. */
import { expect, it } from 'vitest';
import { isNewer, overlay, withOwner } from '../../../../src/statemachine/parts/shards/owners.js';
import {
  Answer,
  openTakings,
  ownSlots,
  type ShardState,
} from '../../../../src/statemachine/parts/shards/shard-state.js';
import { unite } from '../../../../src/statemachine/parts/shards/slot-ranges.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { type Bounds, exploreShards, realRules as real } from './model.js';

const more = byTier({ usual: 0, full: 1 });

it.each<[string, Bounds]>(
  byTier({ quick: 1 }, [
    ['a cancelled move', { shards: 2, moves: 1, leaders: 1, cancels: 1, writes: 1 }],
    ['moves there and back', { shards: 2, moves: 2 + more, leaders: 1 + more, writes: 1 }],
    ['jobs and slow commands', { shards: 2, moves: 2, leaders: more, jobs: 1, late: 1 }],
    ['a write with ONCE', { shards: 2, moves: 2, leaders: more, once: 2 }],
    ['moves that cross', { shards: 2, slots: 2, moves: 2 + more, leaders: 1 }],
    ['old news', { shards: 3, moves: 2 + more, oldNews: 1, hasNews: true }],
    ['a shard that leaves', { shards: 3, moves: 2, leaders: more, leaves: 1, hasNews: true }],
    ['a restore', { shards: 3, moves: 2 + more, restores: 1, hasNews: true }],
    ['a lost shard', { shards: 3, moves: 2 + more, losses: 1, hasNews: true }],
  ]),
)('no fault is found with %s', (_, bounds) => {
  expect(exploreShards(bounds).fault).toBeNull();
});

const forgetting = (state: ShardState): ShardState => ({ ...state, taking: {} });
const failover = { moves: 1, leaders: 1 };
const lacks = /^the owner lacks/;

const mistakes: Record<string, readonly [RegExp, Partial<Bounds>, Bounds['mistake']]> = {
  'the owner is only checked before a write is logged': [
    lacks,
    { late: 1 },
    { checksWhenApplied: false },
  ],
  'the source answers reads until it hears that the slot is taken': [
    /^a stale read/,
    { writes: 1 },
    { readable: ownSlots },
  ],
  'the target serves after the first batch': [
    /^two owners/,
    {},
    {
      writable: (state) =>
        unite(
          real.writable(state),
          ...openTakings(state).map(({ slots, batches }) => (batches > 0 ? slots : [])),
        ),
    },
  ],
  'the target takes a step that is not open': [
    lacks,
    failover,
    {
      take(state, message, facts) {
        const open = {
          ...state.taking[message.from]!,
          ...message,
          slots: [[0, 0] as const],
          phase: 'ready' as const,
        };
        return real.take({ ...state, taking: { [message.from]: open } }, message, facts);
      },
    },
  ],
  'a shard forgets the steps of a slot that has left': [
    /^two owners/,
    { shards: 3, moves: 2, leaders: 1 },
    { close: (state, ...rest) => real.close(forgetting(state), ...rest) },
  ],
  'the source takes a slot back by itself': [
    /^two owners/,
    failover,
    { abandon: (state) => [{ ...state, giving: null }, Answer.ok] },
  ],
  'the target returns a slot that it has served': [
    lacks,
    { ...failover, writes: 1 },
    {
      settle: (state, name) =>
        real.settle(
          { ...forgetting(state), owners: [[0, 0, 1, name.from]], leftovers: [[0, 0]] },
          name,
        ),
    },
  ],
  'the target does not remember that it has refused a step': [
    /^no owner/,
    { leaders: 2 },
    {
      settle: (state, name) =>
        state.taking[name.from]?.phase === 'refused'
          ? [state, Answer.taken]
          : real.settle(state, name),
    },
  ],
  'the outcome of a step does not name it': [
    /^two owners/,
    failover,
    {
      close: (state, closing, facts) => real.close(state, { ...closing, step: state.steps }, facts),
    },
  ],
  'the target begins although old keys of the slot are left': [
    lacks,
    { moves: 2, writes: 1 },
    { expect: (state, ...rest) => real.expect({ ...state, leftovers: [] }, ...rest) },
  ],
  'the deletion of old keys is not checked when it is applied': [
    lacks,
    { moves: 2, late: 1 },
    { checksSweep: false },
  ],
  'a shard believes news that names it as the owner': [
    lacks,
    { hasNews: true, writes: 1 },
    {
      learn(state, { news: { owners, giving } }) {
        const told = giving?.isGiven
          ? withOwner(owners, giving.slots, giving.epoch, giving.to)
          : owners;
        return [{ ...state, owners: overlay(state.owners, told, isNewer) }, Answer.ok];
      },
    },
  ],
  'news is believed whatever its epoch is': [
    /^two owners/,
    { shards: 3, moves: 2, hasNews: true },
    {
      learn: (state, { news }) => [
        {
          ...state,
          owners: overlay(state.owners, news.owners, (_, known) => known[3] !== state.id),
        },
        Answer.ok,
      ],
    },
  ],
  'a new leader does not settle an open step': [/^a move never ends/, failover, { settles: false }],
  'the last changes are read while a job is handed out': [
    lacks,
    { jobs: 1 },
    { awaitsJobs: false },
  ],
  'ONCE does not store MOVED as the answer': [/ran twice/, { once: 2 }, { storesMoved: false }],
  'ONCE checks the owner before it looks for a stored answer': [
    /ran twice/,
    { once: 2 },
    { looksForAnswerFirst: false },
  ],
  'the changes during the copy are not sent': [lacks, { writes: 1 }, { sendsLastChanges: false }],
  'a restored shard serves without a repair': [
    /^a move never ends/,
    { restores: 1 },
    { restored: (...all) => ({ ...real.restored(...all), isRestored: false }) },
  ],
};

it.each(Object.entries(mistakes))('it is found if %s', (_, [fault, bounds, mistake = {}]) => {
  expect(exploreShards({ shards: 2, moves: 1, ...bounds, mistake }).fault).toMatch(fault);
});
