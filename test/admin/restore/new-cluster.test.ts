/** What clients of a lost log hold must not fit the log that begins with a restore. */

import { expect, it } from 'vitest';
import { newClusterId } from '../../../src/admin/restore/new-cluster.js';
import { feedId, parseFeedId } from '../../../src/features/changes/feed-id.js';
import { logNumber } from '../../../src/group/log-number.js';
import { newLogStartIndex } from '../../../src/node/snapshots/first-state.js';
import { CommandMachine } from '../../statemachine/command-machine.js';

it('a log begins after all logs that were begun before, whatever the clock says', () => {
  const nowMs = 1_790_000_000_000;
  const first = newLogStartIndex(4711, nowMs);
  expect(newLogStartIndex(4711, nowMs + 1)).toBeGreaterThan(first);
  expect(newLogStartIndex(first + 10, 0)).toBeGreaterThan(first + 10);
  const position = { index: first, ordinal: 1, scanCursor: 0 };
  expect(parseFeedId(feedId(position, 7), 7)).toEqual(position);
});

it('the positions of a new cluster differ from those of the old one', () => {
  const old = '0123456789abcdef0123456789abcdef';
  const ids = Array.from({ length: 5000 }, () => newClusterId(old));
  expect(new Set(ids).size).toBe(ids.length);
  expect(ids.map(logNumber)).not.toContain(logNumber(old));
});

it('keys keep their values, sessions end, and versions are not used again', () => {
  const cluster = new CommandMachine();
  const session = cluster.openSession();
  cluster.once(session, 1, 'SET', 'k', 'v');
  const { machine } = cluster;
  const before = machine.keyspace.changes;
  machine.beginLog(newLogStartIndex(machine.appliedIndex, 0));
  expect(cluster.run('GET', 'k')).toBe('$1\r\nv\r\n');
  expect(cluster.once(session, 2, 'SET', 'k', 'w')).toMatch(/^-NOSESSION /);
  expect(cluster.openSession()).not.toBe(session);
  cluster.run('SET', 'k', 'w');
  expect(machine.keyspace.changes - before).toBeGreaterThan(1e9);
});
