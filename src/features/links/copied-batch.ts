/**
 * Validates the keys that another cluster sends, before they are written to our log. Each key
 * arrives as three array elements: its form, its name and its value
 * (statemachine/parts/links/copied-keys.ts).
 */
import { firstLevel } from '../../levels.js';
import type { Reply } from '../../resp/reply.js';
import { specByName } from '../../statemachine/api/commands.js';
import { DATABASES_MAX, KEY_BYTES_MAX } from '../../statemachine/api/keys.js';
import { Form, memberCommands, startsWith } from '../../statemachine/api/links.js';
import { levelOfValue, typeOfDump } from '../../statemachine/api/values.js';

/**
 * Matches the first element: the form's letter, the database and the expiry time, as in `s 0 0`.
 */
const formPattern = /^([sdxm]) (\d{1,2}) \d{1,16}(\.\d{1,20})?( |$)/;

/**
 * Returns what is wrong with a batch's keys, or null if they are valid. `level` is this cluster's.
 */
export function faultIn(
  words: readonly Reply[],
  prefixes: readonly Uint8Array[],
  level: number,
): string | null {
  if (words.length % 3 !== 0) return 'a key without a value';
  for (let at = 0; at < words.length; at += 3) {
    const [form, key, value] = words.slice(at, at + 3) as [Reply, Reply, Reply];
    const [, letter, database] = formPattern.exec(String(form)) ?? [];
    if (letter === undefined || Number(database) >= DATABASES_MAX) return 'an unknown form';
    if (!Buffer.isBuffer(key) || key.length > KEY_BYTES_MAX) return 'a wrong key';
    if (!prefixes.some((prefix) => startsWith(key, 0, key.length, prefix))) {
      return 'a key that does not belong to the link';
    }
    if (!isValue(letter, value)) return 'a value of an unknown type';
    if (levelOf(letter, value) > level) return 'a value of a type that not all members here know';
  }
  return null;
}

function isValue(form: string, value: Reply): boolean {
  if (form === Form.members) return Array.isArray(value) && value.every(isMemberCommand);
  return Buffer.isBuffer(value) && (form !== Form.dump || typeOfDump(value) !== null);
}

/** Returns the cluster level that is needed to store a value that has passed `isValue`. */
function levelOf(form: string, value: Reply): number {
  if (form === Form.dump) return levelOfValue(value as Buffer);
  const commands = form === Form.members ? (value as readonly (readonly Buffer[])[]) : [];
  const levels = commands.map(([name]) => specByName(String(name))?.level ?? firstLevel);
  return levels.reduce((one, other) => Math.max(one, other), firstLevel);
}

function isMemberCommand(command: Reply): boolean {
  if (!Array.isArray(command) || !command.every((word) => Buffer.isBuffer(word))) return false;
  return memberCommands.has(String(command[0]));
}

/** Returns only the part of a batch that deletes keys. */
export function deletionsIn(words: readonly Reply[]): readonly Reply[] {
  const isDeleted = (at: number) => String(words[at - (at % 3)]).startsWith(Form.gone);
  return words.filter((_, at) => isDeleted(at));
}
