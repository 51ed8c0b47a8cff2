/**
 * Carries eviction protection over when a prefix's home moves. Besides individual keys, a home
 * protects the key names that clients have blocked on, and its `keep-prefixes`. These are sent with
 * the announcement of the move, and the new home adds them to its own. All strings are in
 * encodePrefix() form.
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

/** Returns what this cluster protects under a linked prefix. */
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

/** Protects what the previous home has sent, ignoring anything that isn't under the prefix. */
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
    keyspace.protections.protectWaitedFor(decodePrefix(name));
  }
  // Skip the prefixes that this cluster's `keep-prefixes` already covers.
  const added = under(prefixes).filter((text) => {
    const bytes = decodePrefix(text);
    return !keyspace.names.hasPrefix(bytes, 0, bytes.length);
  });
  if (added.length === 0) return;
  const links = parts.get(LinkState);
  const ownPrefixes = links.get(setting).split(' ').filter(Boolean);
  // If they don't all fit into the setting, protect the whole linked prefix instead.
  const isTooMany =
    ownPrefixes.length + added.length > agreedLimits.keepPrefixesMax && prefix !== '';
  const text = [...ownPrefixes, ...(isTooMany ? [prefix] : added)].join(' ');
  links.set(setting, text);
  keyspace.protections.protectPrefixes(text);
}
