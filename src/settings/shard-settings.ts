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

/**
 * A new shard copies these too, and the tools compare them. But a change stays in its shard. If the
 * log has none of them, as after an upgrade, they are 0.
 */
export const commandLimits: readonly string[] = ['command-memory-limit', 'command-work-limit'];

/** Returns a text that is equal for values with the same effect. */
export function comparable(name: string, value: string): string {
  return name === 'keep-prefixes' ? value.split(' ').sort().join(' ') : value;
}
