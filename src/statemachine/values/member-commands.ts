/** Describes changed members of a large value as commands, for links (ValueType.memberCommands). */
import type { Words } from './value-type.js';

/**
 * Returns a command that adds members and one that removes the others. `wordsFor` returns the
 * arguments that add a member, or null if the value does not contain it. Members are added first,
 * so that the value is never empty in between. `adding` and `removing` are the commands' names,
 * such as `hset` and `hdel`. The returned commands omit the key.
 */
export function changesOf(
  adding: string,
  removing: string,
  members: readonly Uint8Array[],
  wordsFor: (member: Uint8Array) => Words | null,
): readonly Words[] {
  const added: (string | Uint8Array)[] = [adding];
  const removed: (string | Uint8Array)[] = [removing];
  for (const member of members) {
    const words = wordsFor(member);
    if (words === null) removed.push(member);
    else added.push(...words);
  }
  return [added, removed].filter(({ length }) => length > 1);
}
