/**
 * Makes a repeated ACL SETUSER harmless. Tools send the command to every shard, so when shards
 * share their users, one user receives the same rules several times. Removing a password again
 * would fail, and adding a selector again would duplicate it. So a digest of such rules is kept in
 * a shared setting until the user next changes.
 */
import { hashPassword } from './passwords.js';
import { settingOf, userPrefix } from './user-settings.js';

export const lastRulesPrefix = 'last-rules:';

export function lastRulesSetting(userName: string): string {
  return lastRulesPrefix + settingOf(userName).slice(userPrefix.length);
}

/**
 * Returns a digest of the rules and the resulting user, or '' if the rules are safe to repeat.
 * `stored` is that user in its stored form. The unsafe rules are those that remove a password (`<`
 * or `!`) or add a selector (`(`).
 */
export function digestOfRules(rules: readonly string[], stored: string): string {
  const removesOrAppends = rules.some((rule) => /^[<!(]/.test(rule));
  return removesOrAppends ? hashPassword(JSON.stringify([rules, stored])) : '';
}
