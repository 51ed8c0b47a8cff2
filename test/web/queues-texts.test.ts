/** What the console says about queues. */
import { expect, it } from 'vitest';
import type { GroupRow, QueuePage, QueueRow } from '../../src/features/inspection/shapes/queues.js';
import { queueFindings } from '../../web/pages/queues/texts.js';
import { distinctTitles } from '../../web/parts/name-parts.js';
import { causesOf } from './stats.js';

const queue = (given: Partial<QueueRow>) =>
  ({ key: 'mail', db: 0, state: 'ok', length: 4000, change: 0, groups: [], ...given }) as QueueRow;
const group = (given: Partial<GroupRow>) =>
  ({ name: 'billing', state: 'stuck', lag: 2, pending: 1, ...given }) as GroupRow;
const stuck = queue({ state: 'stuck', stuckMs: 45_000 });

it.each<[string, Partial<QueuePage>, string[]]>([
  ['nothing for healthy queues', { queues: [queue({})], total: 1 }, []],
  [
    'a stuck queue, and the number of others',
    { queues: [stuck], stuck: 3 },
    [
      'warning: Queue “mail” has 4,000 jobs, and no worker has taken one for 45 s.',
      'warning: Other stuck queues or groups: 2.',
    ],
  ],
  [
    'a stuck group and a growing queue',
    {
      queues: [queue({ db: 2, groups: [group({})] }), queue({ key: 'a%3Ab', state: 'grows' })],
      stuck: 1,
      growing: 1,
    },
    [
      'warning: Group “billing” on “mail” (database 2) has 3 jobs but no active workers.',
      'info: Queue “a:b” has 4,000 jobs and is growing.',
    ],
  ],
  ['a hidden queue', { stuck: 1, hidden: 1 }, ['warning: Other stuck queues or groups: 1.']],
  [
    'an unknown state if workers may be on an unreachable node',
    { queues: [stuck], stuck: 1, silent: ['n3'] },
    [expect.stringMatching(/^unknown: Queue.* may be workers on n3/)],
  ],
])('reports %s', (_, given, causes) => {
  const calm = { queues: [], total: 0, stuck: 0, growing: 0, silent: [], isPartial: false };
  expect(causesOf(queueFindings({ ...calm, hidden: 0, historyStepMs: 1, ...given }))).toEqual(
    causes,
  );
});

it('shortens long names only where they are equal', () => {
  const names = ['1', '2'].map((id) => `${'a'.repeat(100)}${id}${'b'.repeat(100)}`);
  const titles = [...names, 'short'].map(distinctTitles([...names, 'short']));
  expect(titles).toEqual([
    expect.stringMatching(/^a{6}…aa1b+…b{12}$/),
    expect.stringMatching(/^a{6}…aa2b+…b{12}$/),
    'short',
  ]);
});
