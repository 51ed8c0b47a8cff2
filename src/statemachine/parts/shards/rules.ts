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
  // The source of a migration (giving.ts).
  plan,
  begin,
  give,
  abandon,
  close,
  stop,
  // The target of a migration (taking.ts).
  expect,
  ready,
  take,
  settle,
  // Which shards exist, and what they know of each other (membership.ts).
  describe,
  learn,
  leave,
  meet,
  // Applies a repair (repair.ts).
  reclaim,
  // Starts sharing users with the other shards (membership.ts).
  share,
  // The older repair rules, which logs may still contain (level-7-repair.ts).
  repair,
  giveUp,
  inherit,
} satisfies Record<string, (state: ShardState, details: never, facts: RuleFacts) => Ruling>;

export type RuleName = keyof typeof rules;
export type DetailsOf<Name extends RuleName> = Parameters<(typeof rules)[Name]>[1];
