/**
 * The table of rules, which are pure functions from a shard's state to its next state and an
 * answer. Log entries refer to rules by name, so the names must not change.
 */
import { abandon, begin, close, give, plan, stop } from './giving.js';
import { giveUp, inherit, repair } from './level-7-repair.js';
import { describe, learn, leave, meet, share } from './membership.js';
import { reclaim } from './repair.js';
import type { RuleFacts, Ruling, ShardState } from './shard-state.js';
import { expect, ready, settle, take } from './taking.js';

export const rules = {
  plan,
  begin,
  give,
  abandon,
  close,
  stop,
  expect,
  ready,
  take,
  settle,
  describe,
  learn,
  leave,
  meet,
  reclaim,
  share,
  repair,
  giveUp,
  inherit,
} satisfies Record<string, (state: ShardState, details: never, facts: RuleFacts) => Ruling>;

export type RuleName = keyof typeof rules;
export type DetailsOf<Name extends RuleName> = Parameters<(typeof rules)[Name]>[1];
