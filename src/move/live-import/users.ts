/**
 * Copies the users of a source to the cluster, because neither the copy of its keys nor the stream
 * of changes contains them. Users that the cluster has already are never changed.
 */

import type { OnceWriter } from '../../admin/client/once-writer.js';
import type { Reply } from '../../resp/reply.js';
import type { SourceReader } from '../source/source-reader.js';

export interface CopiedUsers {
  readonly copied: readonly string[];
  /** What the operator has to do before clients can switch, as lines. */
  readonly missing: readonly string[];
}

/** Rules are the words after the name in a line of ACL LIST. */
type Users = ReadonlyMap<string, readonly string[]>;

/** `own` is the user of this import at the source. It is not copied. */
export async function copyUsers(
  source: SourceReader,
  writer: OnceWriter,
  own: string | undefined,
): Promise<CopiedUsers> {
  const [reply] = await source.ask(0, [['ACL', 'LIST']]);
  if (reply instanceof Error) {
    // Before Redis 6.0 there is only a password.
    const why = /^ERR unknown command/i.test(reply.message) ? '' : ` (${reply.message})`;
    return { copied: [], missing: [`users and passwords: they cannot be read${why}`] };
  }
  const list = await writer.ask(['ACL', 'LIST']).catch((error: Error) => error);
  if (list instanceof Error) {
    return {
      copied: [],
      missing: [`users and passwords: they cannot be copied (${list.message})`],
    };
  }
  const known = usersIn(list);
  const copied: string[] = [];
  const missing: string[] = [];
  for (const [name, rules] of usersIn(reply!)) {
    const present = known.get(name);
    if (name === own && name !== 'default') continue;
    if (present !== undefined) {
      if (loginOf(present) === loginOf(rules)) continue;
      missing.push(`the user ${name} has another password in the cluster. To take over this one:
    ACL SETUSER ${name} resetpass ${loginOf(rules)}`);
      continue;
    }
    const result = await writer
      .ask(['ACL', 'SETUSER', name, 'reset', ...rules])
      .catch((error: Error) => error);
    if (result instanceof Error) missing.push(`the user ${name}: ${result.message}`);
    else copied.push(name);
  }
  return { copied, missing };
}

function usersIn(list: Reply): Users {
  // Selectors are in parentheses, and contain blanks.
  const lines = (list as readonly Reply[]).map(
    (line) => String(line).match(/\([^)]*\)|\S+/g) ?? [],
  );
  return new Map(lines.map(([, name, ...rules]) => [name!, rules]));
}

/** Returns the rules about passwords: their hashes, or `nopass`. */
function loginOf(rules: readonly string[]): string {
  return rules
    .filter((rule) => rule === 'nopass' || rule.startsWith('#'))
    .sort()
    .join(' ');
}
