/**
 * Checks the names of settings and node options, and suggests the correct one for an unknown name.
 */
import { closestName } from './closest-name.js';
import { nodeOptions } from './node-config.js';
import { badConfig } from './settings.js';
import { settingsTable } from './settings-table.js';

const settingNames = settingsTable.map(({ name }) => name);
const allNames: readonly string[] = [...nodeOptions.map(({ name }) => name), ...settingNames];

/** Maps redis.conf names to the tgcache option that has the same purpose. */
const namesInRedis: ReadonlyMap<string, string> = new Map([
  ['bind', 'client-listen'],
  ['port', 'client-listen'],
  ['dir', 'data-dir'],
  ['masterauth', 'cluster-secret'],
]);

/**
 * Throws TgError BAD_CONFIG for an unknown name, with a suggestion if there is a similar one.
 * `from` says where the name came from, and begins the error message.
 */
export function checkName(name: string, from: string): void {
  checkAmong(allNames, name, from);
}

/** Like checkName(), but refuses node options, which have their own flags. */
export function checkSettingName(name: string, from: string): void {
  checkAmong(settingNames, name, from);
}

function checkAmong(validNames: readonly string[], name: string, from: string): void {
  if (validNames.includes(name)) return;
  const meant = namesInRedis.get(name) ?? closestName(name, validNames);
  const hint = meant === null || !validNames.includes(meant) ? '' : `; did you mean '${meant}'?`;
  throw badConfig(from, `unknown setting '${visible(name)}'${hint}`);
}

/** Returns our name for a setting in redis.conf, if it has a different one. */
export function translatedName(name: string): string | undefined {
  return namesInRedis.get(name);
}

export function isSettingName(name: string): boolean {
  return settingNames.includes(name);
}

/** Returns whether an empty value is valid for this name. */
export function mayBeEmpty(name: string): boolean {
  const setting = settingsTable.find((each) => each.name === name);
  if (setting !== undefined) return setting.schema.safeParse('').success;
  return nodeOptions.some((option) => option.name === name && 'mayBeEmpty' in option);
}

/** Returns whether the name is known or similar to a known one. */
export function resemblesSetting(name: string): boolean {
  return namesInRedis.has(name) || closestName(name, allNames) !== null;
}

/** Escapes invisible characters, which copied text may contain. */
function visible(text: string): string {
  return text.replace(/(?! )[\p{C}\p{Z}]/gu, (each) => `\\u{${each.codePointAt(0)!.toString(16)}}`);
}
