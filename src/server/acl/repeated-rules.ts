/**
 * Tools send ACL SETUSER to every shard. Where shards share their users, the same rules then reach
 * one user several times. So those that would fail or add up the second time are remembered, as a
 * digest in a shared setting, until the user changes again.
 */
import { hashPassword } from './passwords.js';
import { settingOf, userPrefix } from './user-settings.js';

export const lastRulesPrefix = 'last-rules:';

export function lastRulesSetting(userName: string): string {
  return lastRulesPrefix + settingOf(userName).slice(userPrefix.length);
}

/** Returns the digest of rules and the stored user after them, or '' if they can be repeated. */
export function digestOfRules(rules: readonly string[], stored: string): string {
  const removesOrAppends = rules.some((rule) => /^[<!(]/.test(rule));
  return removesOrAppends ? hashPassword(JSON.stringify([rules, stored])) : '';
}
