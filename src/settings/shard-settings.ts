/** The settings that all shards should have in common. */

/** Limits such as `maxmemory` are not among them, because shards may differ in size. */
export const commonSettings: readonly string[] = [
  'databases',
  'default-ttl',
  'keep-prefixes',
  'max-ttl',
  'maxmemory-policy',
  'notify-keyspace-events',
];

/** Returns a text that is equal for values with the same effect. */
export function comparable(name: string, value: string): string {
  return name === 'keep-prefixes' ? value.split(' ').sort().join(' ') : value;
}
