/** `shard add` and `shard repair` refuse to set up shards that could serve the same slot. */
import { describe, expect, it } from 'vitest';
import type { FoundShards } from '../../../src/admin/shards/find-shards.js';
import { checkNames } from '../../../src/admin/shards/membership.js';
import { checkNoneOverlooked, type RepairOptions } from '../../../src/admin/shards/repair.js';
import type { ShardRow } from '../../../src/admin/shards/shards.js';

const row = (name: string, report: object, isRemoved = false) =>
  ({ name, report, isRemoved }) as ShardRow;

describe('shard add', () => {
  function add(unnamedNodes: string[], name: string, startupNames: Record<string, string>) {
    const shards = [row('a', { unnamedNodes }), row('gone', { unnamedNodes: ['n1'] }, true)];
    const newcomer = { name, isUnassigned: true, keys: 0, startupNames };
    return () =>
      checkNames({ self: 'a', shards, unservedSlots: [], differentUsers: [] }, newcomer, 'b');
  }

  it('refuses if an old or a new node was started without its shard name', () => {
    expect(add(['n2'], 'b', { n1: 'b' })).toThrow("'shard-name: a' to the settings of n2 in");
    expect(add([], 'b', { n1: 'b', n3: '' })).toThrow("'shard-name: b' to the settings of n3 in");
    expect(add([], 'b', { n1: 'b' })).not.toThrow();
  });
});

describe('shard repair', () => {
  const restored = row('a', { isRestored: true });
  function repair(options: Partial<RepairOptions>, ...others: ShardRow[]) {
    const found: FoundShards = { running: [restored, ...others], returning: [] };
    return () => checkNoneOverlooked(found, { lost: [], via: [], ...options });
  }

  it('needs the names of all shards unless a current member is intact', () => {
    expect(repair({})).toThrow('--shards');
    expect(repair({}, row('b', { isRestored: false }, true))).toThrow('--shards');
    expect(repair({}, row('b', { isRestored: false }))).not.toThrow();
    expect(repair({ dryRun: true })).not.toThrow();
    expect(repair({ isIsolated: true })).not.toThrow();
  });

  it('refuses a list that differs from the shards that it found', () => {
    const b = row('b', { isRestored: true });
    expect(repair({ shards: ['a', 'b'] })).toThrow('shard b was not found');
    expect(repair({ shards: ['a'] }, b)).toThrow('shard b is missing from --shards');
    expect(repair({ shards: ['a,b', 'c'], lost: ['c'] }, b)).not.toThrow();
  });

  it('accepts a list that has a removed shard, or lacks an emptied one', () => {
    expect(repair({ shards: ['a', 'b'] }, row('b', { isRestored: false }, true))).not.toThrow();
    const found = { running: [restored], returning: [{ name: 'c' }] } as unknown as FoundShards;
    expect(() => checkNoneOverlooked(found, { lost: [], via: [], shards: ['a'] })).not.toThrow();
  });
});
