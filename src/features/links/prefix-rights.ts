/** Checks whether a user's ACL rules cover every key under a link's prefixes. */
import { Args } from '../../resp/args.js';
import type { CheckedSpec } from '../../server/acl/selector.js';
import type { User } from '../../server/acl/user.js';
import { decodePrefix } from '../../statemachine/api/links.js';

/**
 * We test a prefix by appending this suffix and checking the resulting key. No real ACL pattern
 * spells out these bytes, so only one that allows any ending, such as `~user:*`, will match.
 */
const anyKey = Buffer.from('\x01any key\x02');

/**
 * Returns an error if the user may not use all keys under the prefixes with this command, or null.
 */
export function denialOf(
  user: User,
  spec: CheckedSpec,
  use: 'read' | 'write',
  prefixes: readonly string[],
): string | null {
  if (user.unrestricted) return null;
  const args = new Args();
  const denied = prefixes.find((prefix) => {
    const key = Buffer.concat([decodePrefix(prefix), anyKey]);
    args.reset(key);
    args.push(0, key.length);
    return !(use === 'read' ? user.mayRead(spec, args) : user.mayWrite(spec, args));
  });
  if (denied === undefined) return null;
  return (
    `NOPERM the user '${user.name}' may not ${use} all keys that begin with '${denied}': an ` +
    `administrator of its cluster can allow it with ACL SETUSER ${user.name} ~${denied}*`
  );
}
