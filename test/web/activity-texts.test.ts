/** The sentences about the history of a key, and about the busiest keys. */
import { expect, it } from 'vitest';
import type { BusiestKeyPage } from '../../src/features/inspection/shapes/busiest-keys.js';
import type {
  KeyHistoryPage,
  PastKeyChange,
} from '../../src/features/inspection/shapes/key-history.js';
import { rate } from '../../web/data/format.js';
import { meaningOf, titleOf, withoutIdle } from '../../web/pages/busiest-keys/texts.js';
import { meaning, title } from '../../web/pages/changes/history-texts.js';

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

it.each<[Partial<KeyHistoryPage>, RegExp]>([
  [{ changes: [change({})] }, /^k was deleted by ann \(10\.0\.0\.5:51234\) with DEL at [\d:]+\. $/],
  [
    { changes: [change({ client: { ...client, user: 'default', name: 'shop' } })] },
    /^k was deleted by shop with DEL at/,
  ],
  [
    { changes: [change({ client: null })] },
    /^k was deleted with DEL at [\d:]+\. The client is not known: a node has restarted/,
  ],
  [{ changes: [change({ cause: 'flushed', client: null })] }, /^k was deleted with all other keys/],
  [
    {
      changes: [
        change({ cause: 'evicted', command: null, client: null }),
        change({ cause: 'created', timeMs: 0 }),
      ],
    },
    /^k was evicted to free memory at .*\. It was created by .* earlier\.$/,
  ],
  [
    // The node does not know whether the key was removed after this change.
    {
      changes: [change({ cause: 'created' })],
      since: { deleted: Date.now(), expired: 0, changed: 0 },
    },
    /^k was created by .*\. Whether it was removed before [\d:]+ is not known\.$/,
  ],
  [{}, /^No client has set k\. Check the name/],
  [{ since: { deleted: 0, expired: 0, changed: 9 } }, /^Nothing has removed k\. Check the name/],
  [
    { since: { deleted: Date.now(), expired: 0, changed: 0 }, silent: ['n3'] },
    /^Nothing has removed k since [\d:]+\. Earlier changes are not known\. .* n3 did not respond/,
  ],
])('%j: %s', (given, text) => {
  expect(`${title('k', history(given))} ${meaning(history(given))}`).toMatch(text);
});

const page = (given: Partial<BusiestKeyPage>): BusiestKeyPage => ({
  keys: [],
  readsPerSecond: 0,
  writesPerSecond: 0,
  hidden: 0,
  silent: [],
  ...given,
});

it('says in one sentence what is busy', () => {
  const busy = { key: 'user%3A1', readsPerSecond: 90, writesPerSecond: 0, share: 0.123 };
  expect(titleOf(page({ keys: [busy] }))).toBe(
    'user:1 is used most: 12.3% of all reads and writes',
  );
  expect(titleOf(page({ readsPerSecond: 900 }))).toBe('No key is used much more than others');
  expect(titleOf(page({}))).toBe('No key is busy');
  const idle = { key: 'once', readsPerSecond: 0.02, writesPerSecond: 0, share: 0.001 };
  expect(withoutIdle(page({ keys: [busy, idle] })).keys).toEqual([busy]);
  expect(meaningOf(page({ silent: ['n2', 'n3'] }))).toMatch(/Uses at n2 and n3 are missing\.$/);
  expect([0, 0.04, 0.5, 9.96, 12.4, 1204].map(rate)).toEqual([
    '0',
    '< 0.1',
    '0.5',
    '10.0',
    '12',
    '1,204',
  ]);
});
