/** What the key history and the Busiest keys page show. */
import { expect, it } from 'vitest';
import type { BusiestKeyPage } from '../../src/features/inspection/shapes/busiest-keys.js';
import type {
  KeyHistoryPage,
  PastKeyChange,
} from '../../src/features/inspection/shapes/key-history.js';
import { rate } from '../../web/data/format.js';
import { emptyTitle, withoutIdle } from '../../web/pages/busiest-keys/texts.js';
import { historyStats, emptyTitle as noHistory } from '../../web/pages/changes/history-texts.js';
import { valuesOf } from './stats.js';

const client = { node: 'n1', id: 1, name: '', address: '10.0.0.5:51234', user: 'ann' };
const change = (given: Partial<PastKeyChange>): PastKeyChange => ({
  position: '7-1',
  timeMs: Date.now() - 60_000,
  cause: 'deleted',
  event: 'del',
  command: 'del',
  client,
  ...given,
});
const history = (given: Partial<KeyHistoryPage>): KeyHistoryPage => ({
  changes: [],
  since: { deleted: 0, expired: 0, changed: 0 },
  silent: [],
  ...given,
});

const time = expect.stringMatching(/[\d:]{8}$/);
const lateSince = { deleted: Date.now(), expired: 0, changed: 0 };
const deleted = { 'Last event': 'deleted', Time: time, Command: 'DEL' };

it.each<[string, Partial<KeyHistoryPage>, object]>([
  ['a deletion', { changes: [change({})] }, { ...deleted, Client: '10.0.0.5:51234', User: 'ann' }],
  [
    'a named client',
    { changes: [change({ client: { ...client, name: 'shop' } })] },
    { ...deleted, Client: 'shop', User: 'ann' },
  ],
  [
    'an unknown client',
    { changes: [change({ cause: 'flushed', client: null })] },
    {
      ...deleted,
      'Last event': 'flushed',
      Client: expect.stringMatching(/^unknown .*restarted/),
    },
  ],
  [
    'an eviction, which has no client',
    { changes: [change({ cause: 'evicted', command: null, client: null })] },
    { 'Last event': 'evicted', Time: time },
  ],
  [
    'that a later removal may be unknown',
    { changes: [change({ cause: 'created' })], since: lateSince },
    expect.objectContaining({ 'Last event': 'created', 'Removals known since': time }),
  ],
  ['that earlier removals are unknown', { since: lateSince }, { 'Removals known since': time }],
])('the key history shows %s', (_, given, values) => {
  expect(valuesOf(historyStats(history(given)))).toEqual(values);
});

it('an empty key history claims only what the nodes remember', () => {
  const all = [{}, { since: { deleted: 0, expired: 0, changed: 9 } }, { since: lateSince }];
  expect(all.map((given) => noHistory(history(given)))).toEqual([
    'This key has never been set',
    'This key has never been removed',
    'No recent changes recorded',
  ]);
});

const page = (given: Partial<BusiestKeyPage>): BusiestKeyPage => ({
  keys: [],
  readsPerSecond: 0,
  writesPerSecond: 0,
  hidden: 0,
  silent: [],
  ...given,
});

it('leaves out idle keys, and tells even traffic from none', () => {
  const busy = { key: 'user%3A1', readsPerSecond: 90, writesPerSecond: 0, share: 0.123 };
  expect(emptyTitle(page({ readsPerSecond: 900 }))).toBe('No hot keys');
  expect(emptyTitle(page({}))).toBe('No recent traffic');
  const idle = { key: 'once', readsPerSecond: 0.02, writesPerSecond: 0, share: 0.001 };
  expect(withoutIdle(page({ keys: [busy, idle] })).keys).toEqual([busy]);
  expect([0, 0.04, 0.5, 9.96, 12.4, 1204].map(rate)).toEqual([
    '0',
    '< 0.1',
    '0.5',
    '10.0',
    '12',
    '1,204',
  ]);
});
