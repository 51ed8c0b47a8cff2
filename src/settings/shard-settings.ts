/** The settings that all shards should have in common. */

import { withLiteralStars } from './prefix-lists.js';

/** Limits such as `maxmemory` aren't listed, because shards may differ in size. */
export const commonSettings: readonly string[] = [
  'databases',
  'default-ttl',
  'evict-prefixes',
  'evictable-queues',
  'keep-prefixes',
  'max-ttl',
  'maxmemory-policy',
  'notify-keyspace-events',
];

/** Normalizes a value, so that values with the same effect compare as equal. */
export function comparable(name: string, value: string): string {
  const isList =
    name === 'keep-prefixes' || name === 'evict-prefixes' || name === 'evictable-queues';
  return isList ? withLiteralStars(name, value).split(' ').sort().join(' ') : value;
}
