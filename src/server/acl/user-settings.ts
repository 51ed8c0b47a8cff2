/**
 * Stores each user as a shared setting in the log, named "user:<name>", whose value is the rules
 * that create the user. Settings are name=value lines, so names are escaped. Rules never contain
 * line breaks or tabs.
 *
 * A rule for one of `laterCommands` is stored as an argument of UNWATCH, which takes none: "-eval"
 * becomes "+unwatch|-eval". A release that doesn't know the command keeps that rule when it changes
 * the user, and the rule allows nothing there. Newer names also get a "!" mark: "+unwatch|!-@json".
 * A release drops a rule that it can decode but doesn't know, along with its whole selector. So
 * each release that adds names gives them one more mark than the previous release can remove.
 * Shards compare the stored text, so a rule's form must never change.
 */

import { TgError } from '../../errors.js';
import { userPrefix } from '../../group/shared-settings.js';
import { keyspaceSpecs } from '../../statemachine/api/commands.js';
import { fullName } from '../../statemachine/api/specs.js';
import type { AclCommands } from './acl-commands.js';
import { lackingCategories, lackingCommands, laterCommands } from './later-commands.js';
import { User } from './user.js';

export { userPrefix };

const separator = '\t';
const escapePrefix = '+unwatch|';

const commandsAbove = (levelMax: number) =>
  keyspaceSpecs.filter(({ level = 0 }) => level > levelMax).map(fullName);

/**
 * The commands and categories that are stored with each mark, newest first. A command's name also
 * covers its subcommands.
 */
const markedNames: readonly (readonly [mark: string, names: ReadonlySet<string>])[] = [
  [
    '!!',
    new Set([
      ...commandsAbove(15),
      ...'bless himport backup bitconvert bitrangeintarray bitroarop'.split(' '),
    ]),
  ],
  [
    '!',
    new Set([
      ...['json', 'bloom', ...lackingCategories].map((category) => `@${category}`),
      ...commandsAbove(5),
      ...lackingCommands.keys(),
    ]),
  ],
];

export function settingOf(userName: string): string {
  return userPrefix + userName.replace(/[%=]/g, (char) => (char === '%' ? '%25' : '%3d'));
}

export function userNameOf(setting: string): string {
  return setting.slice(userPrefix.length).replace(/%3d/g, '=').replace(/%25/g, '%');
}

export function storedRules(user: User): string {
  return joined(user.rules);
}

/** Returns the rights of the user, without the passwords. */
export function storedRights(user: User): string {
  return joined(user.rules.filter((rule) => !rule.startsWith('#')));
}

/** Returns only the stored rules that decide whether a login is accepted. */
export function loginRulesIn(rules: string): string {
  return rules
    .split(separator)
    .filter((rule) => /^(on|off|nopass|#.*)$/.test(rule))
    .join(separator);
}

export function passwordHashesIn(rules: string): string[] {
  return rules.split(separator).flatMap((rule) => (rule.startsWith('#') ? [rule.slice(1)] : []));
}

function joined(rules: readonly string[]): string {
  return rules.map((rule) => eachWord(rule, escaped)).join(separator);
}

/** Applies `change` to each word of a rule. A selector in parentheses has several words. */
function eachWord(rule: string, change: (word: string) => string): string {
  if (!rule.startsWith('(')) return change(rule);
  return `(${rule.slice(1, -1).split(' ').map(change).join(' ')})`;
}

/**
 * Disguises a rule if older releases may not know its command or subcommand. The disguise already
 * has a "|", so a subcommand's becomes ":", as in "+unwatch|-script:load".
 */
function escaped(word: string): string {
  const names = /^[+-](([^|]*).*)$/.exec(word)?.slice(1) ?? [];
  const [mark = ''] = markedNames.find(([, all]) => names.some((name) => all.has(name))) ?? [];
  const isEscaped = mark !== '' || names.some((name) => laterCommands.has(name));
  return isEscaped ? escapePrefix + mark + word.replace('|', ':') : word;
}

function unescaped(word: string): string {
  if (!word.startsWith(escapePrefix)) return word;
  const rule = word.slice(escapePrefix.length).replace(/^!{1,2}/, '');
  return /^[+-]/.test(rule) ? rule.replace(':', '|') : word;
}

/**
 * Creates the user from stored rules. Rules for commands that only another version knows are
 * ignored. For other invalid rules, it throws a TgError with the code UNKNOWN_FORMAT.
 */
export function storedUser(name: string, rules: string, commands: AclCommands): User {
  const user = new User(name, commands);
  for (const rule of rules.split(separator)) {
    const fault = user.change(eachWord(rule, unescaped));
    if (fault === null || fault === 'unknown-command') continue;
    throw new TgError('UNKNOWN_FORMAT', `the log gives the user ${name} a rule ${rule}`);
  }
  return user;
}
