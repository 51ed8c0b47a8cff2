/** The limit of a node is the lowest hard one of its cgroup and the parents of that. */
import { expect, it } from 'vitest';
import { cgroupLimit } from '../../src/assembly/cgroup-memory.js';

const none = '9223372036854771712';

it.each<[string, string | null, Record<string, string>, number | null]>([
  ['a container', '0::/', { 'memory.max': '500' }, 500],
  ['a slice of systemd', '0::/a/b', { 'a/memory.max': '500', 'a/b/memory.max': 'max' }, 500],
  ['a group that is throttled', '0::/a', { 'a/memory.max': '900', 'a/memory.high': '500' }, 500],
  ['a group without a limit', '0::/a', { 'a/memory.max': 'max' }, null],
  [
    'a hidden parent',
    '4:cpu,memory:/a/b\n0::/',
    {
      'memory/memory.limit_in_bytes': none,
      'memory/memory.stat': 'rss 1\nhierarchical_memory_limit 500',
    },
    500,
  ],
  [
    'a group with a reservation',
    '4:memory:/a',
    { 'memory/a/memory.limit_in_bytes': '500', 'memory/a/memory.soft_limit_in_bytes': '100' },
    500,
  ],
  ['another system', null, {}, null],
])('finds the limit of %s', (_, groups, files, expected) => {
  const read = (file: string) =>
    file === '/proc/self/cgroup'
      ? groups
      : (files[file.replace('/sys/fs/cgroup/', '')]?.concat('\n') ?? null);
  expect(cgroupLimit(read)).toBe(expected);
});
