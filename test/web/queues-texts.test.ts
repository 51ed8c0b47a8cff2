/** What the console says about queues. */
import { expect, it } from 'vitest';
import type { GroupRow, QueuePage, QueueRow } from '../../src/features/inspection/shapes/queues.js';
import { summaryOf } from '../../web/pages/queues/texts.js';
import { distinctTitles } from '../../web/parts/name-parts.js';

const queue = (given: Partial<QueueRow>) =>
  ({ key: 'mail', db: 0, state: 'ok', length: 4000, change: 0, groups: [], ...given }) as QueueRow;
const group = (given: Partial<GroupRow>) =>
  ({ name: 'billing', state: 'stuck', lag: 2, pending: 1, ...given }) as GroupRow;
const stuck = queue({ state: 'stuck', stuckMs: 45_000 });
const advice = 'Check that the workers run, and that they are not all busy with long jobs.';
const meaning = 'A queue is stuck when it has jobs and no worker takes them.';

it.each<[string, string, Partial<QueuePage>]>([
  ['No queues.', meaning, {}],
  [
    '2 queues. None is stuck.',
    `${meaning} Workers at n3 are not counted.`,
    { total: 2, silent: ['n3'] },
  ],
  [
    'The queue “mail” has 4,000 jobs, and no worker has taken one for 45 s.',
    `2 more queues or groups are stuck. ${advice}`,
    { queues: [stuck], stuck: 3 },
  ],
  [
    'The group “billing” of “mail” in database 2 has 3 jobs and no living worker.',
    `The queue “a:b” grows: it has 4,000 jobs. ${advice}`,
    {
      queues: [queue({ db: 2, groups: [group({})] }), queue({ key: 'a%3Ab', state: 'grows' })],
      stuck: 1,
      growing: 1,
    },
  ],
  ['1 queue or group is stuck.', advice, { stuck: 1, hidden: 1 }],
])('%s', (title, more, given) => {
  const calm = { queues: [], total: 0, stuck: 0, growing: 0, silent: [], isPartial: false };
  expect(summaryOf({ ...calm, hidden: 0, historyStepMs: 1, ...given })).toEqual({ title, more });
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
