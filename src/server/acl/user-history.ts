/**
 * A node or shard that catches up only receives a user's latest state, and misses the changes in
 * between. So a separate shared setting records when the user was created and when its credentials
 * changed. That is enough to work out which logins the missed changes would have ended or refused.
 * Times are Unix times in milliseconds.
 */
import { serverLimits } from '../limits.js';
import { settingOf, userPrefix } from './user-settings.js';

export const historyPrefix = 'user-history:';

/** This is stored as JSON, so it must stay compatible between releases. */
export interface UserHistory {
  /** 0 if the user is older than its history. */
  readonly createdMs: number;
  /** When the passwords, `on` or `off` last changed, oldest first. Only shards need this. */
  readonly changesMs: readonly number[];
}

export const noHistory: UserHistory = { createdMs: 0, changesMs: [] };

export function historySetting(userName: string): string {
  return historyPrefix + settingOf(userName).slice(userPrefix.length);
}

export function withChange({ createdMs, changesMs }: UserHistory, nowMs: number): UserHistory {
  const all = [...changesMs, Math.max(nowMs, (changesMs.at(-1) ?? 0) + 1)];
  return { createdMs, changesMs: all.slice(-serverLimits.userChangesMax) };
}

/** `check` ends the login unless its credentials are still valid. */
export type LoginFate = 'keep' | 'check' | 'end';

/** Decides what happens to a login when its user's history changes from `before` to `after`. */
export function fateOf(
  loginMs: number,
  before: UserHistory,
  after: UserHistory,
  nowMs: number,
): LoginFate {
  const isNew = after.createdMs !== 0 && after.createdMs !== before.createdMs;
  // The login belongs to an earlier user of this name, which was deleted and then created again.
  if (isNew && (before.createdMs !== 0 || loginMs < after.createdMs)) return 'end';
  const missed = after.changesMs.filter((ms) => !before.changesMs.includes(ms));
  // If the shard that orders user changes is replaced, changes that only it had are lost.
  const oldestMs = after.changesMs.length < serverLimits.userChangesMax ? 0 : after.changesMs[0]!;
  const lost = before.changesMs.filter((ms) => ms > oldestMs && !after.changesMs.includes(ms));
  const mayLackSome = isNew || missed.length >= serverLimits.userChangesMax;
  const firstMs = mayLackSome ? 0 : Math.min(...missed, ...lost);
  if (loginMs < firstMs || nowMs - firstMs < serverLimits.lateChangeMs) return 'keep';
  // A login before the last missed change can't be checked, as the states in between are unknown.
  return loginMs < Math.max(...missed) ? 'end' : 'check';
}
