/**
 * A node or shard that catches up gets only the newest state of a user. So a shared setting beside
 * the user says when it was created, and when the ways to log in were changed. From that follows
 * which logins would have been ended or refused. Times are Unix times in milliseconds.
 */
import { serverLimits } from '../limits.js';
import { settingOf, userPrefix } from './user-settings.js';

export const historyPrefix = 'user-history:';

/** It is stored as JSON, which two releases must both understand. */
export interface UserHistory {
  /** 0 if the user is older than its history. */
  readonly createdMs: number;
  /** The last changes of passwords, `on` and `off`, from the oldest on. Only shards need them. */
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

/** `check` ends the login unless the present users accept it. */
export type LoginFate = 'keep' | 'check' | 'end';

/** Judges a login when the history of its user is replaced. */
export function fateOf(
  loginMs: number,
  before: UserHistory,
  after: UserHistory,
  nowMs: number,
): LoginFate {
  const isNew = after.createdMs !== 0 && after.createdMs !== before.createdMs;
  if (isNew && (before.createdMs !== 0 || loginMs < after.createdMs)) return 'end';
  const missed = after.changesMs.filter((ms) => !before.changesMs.includes(ms));
  // Changes that a replaced ordering shard has made alone are lost.
  const oldestMs = after.changesMs.length < serverLimits.userChangesMax ? 0 : after.changesMs[0]!;
  const lost = before.changesMs.filter((ms) => ms > oldestMs && !after.changesMs.includes(ms));
  const mayLackSome = isNew || missed.length >= serverLimits.userChangesMax;
  const firstMs = mayLackSome ? 0 : Math.min(...missed, ...lost);
  // A change that arrives at once ends nothing, so that clocks do not matter in healthy shards.
  if (loginMs < firstMs || nowMs - firstMs < serverLimits.lateChangeMs) return 'keep';
  // The states between two changes are unknown here.
  return loginMs < Math.max(...missed) ? 'end' : 'check';
}
