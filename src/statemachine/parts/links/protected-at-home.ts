/**
 * What the home of a prefix never evicts, apart from the keys that exist: the names for which
 * clients have waited, and `keep-prefixes`. It travels with the news of a move, and the new home
 * adds it to what it keeps itself. All texts are those of encodePrefix().
 */

import { agreedLimits } from '../../../agreed-limits.js';
import { latin1Bytes } from '../../bytes/latin1.js';
import { decodePrefix, encodePrefix, isPrefixText } from '../../bytes/prefixes.js';
import type { ProtectedNames } from '../../keyspace/eviction/protected-names.js';
import type { ApplyContext } from '../../specs/command-spec.js';
import { LinkState } from './link-state.js';

export interface ProtectedAtHome {
  readonly names: readonly string[];
  readonly prefixes: readonly string[];
}

const setting = 'keep-prefixes';

/** Returns what this cluster keeps under a linked prefix. */
export function protectedUnder(prefix: string, kept: ProtectedNames): ProtectedAtHome {
  const isUnder = (text: string) => text.startsWith(prefix);
  const names = kept.allWaitedFor.map((name) => encodePrefix(latin1Bytes(name)));
  const prefixes = kept.prefixes.map(encodePrefix);
  return {
    names: names.filter(isUnder),
    prefixes: prefixes.some((each) => prefix.startsWith(each))
      ? [prefix]
      : prefixes.filter(isUnder),
  };
}

/** Keeps what the last home of the prefix has sent. Whatever is not under the prefix is ignored. */
export function keepAsLastHome(
  { keyspace, parts }: ApplyContext,
  prefix: string,
  sent: unknown,
): void {
  const { names, prefixes } = Object(sent) as Record<keyof ProtectedAtHome, unknown>;
  const under = (found: unknown): string[] =>
    (Array.isArray(found) ? found : [])
      .filter(isPrefixText)
      .filter((text) => text !== '' && text.startsWith(prefix));
  for (const name of under(names).slice(-agreedLimits.waitedNamesMax)) {
    keyspace.protectWaitedFor(decodePrefix(name));
  }
  const added = under(prefixes).filter((text) => {
    const bytes = decodePrefix(text);
    return !keyspace.names.hasPrefix(bytes, 0, bytes.length);
  });
  if (added.length === 0) return;
  const links = parts.get(LinkState);
  const own = links.get(setting).split(' ').filter(Boolean);
  // If the setting cannot hold them all, the linked prefix stands for its parts.
  const isTooMany = own.length + added.length > agreedLimits.keepPrefixesMax && prefix !== '';
  const text = [...own, ...(isTooMany ? [prefix] : added)].join(' ');
  links.set(setting, text);
  keyspace.protectPrefixes(text);
}
