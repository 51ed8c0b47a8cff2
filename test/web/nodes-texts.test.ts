/** The texts at the top of the page Nodes, for nodes in different states. */

import { expect, it } from 'vitest';
import type {
  ClusterNodes,
  Follower,
  NodeFacts,
  NodeRow,
} from '../../src/features/inspection/shapes/nodes.js';
import type { QueuePage } from '../../src/features/inspection/shapes/queues.js';
import { mergeFindings, remedies, unreachable } from '../../src/group/findings.js';
import { whyNoLeader, whyNotLead } from '../../web/pages/nodes/health.js';
import { sentenceOf } from '../../web/pages/nodes/sentence.js';

const now = 1_000_000;
const upToDate: Omit<Follower, 'node'> = {
  lacksEntries: 0,
  lacksBytes: 0,
  needsSnapshot: false,
  heardMsAgo: 0,
  roundTripMs: 1,
};

function row(id: string, given: Partial<NodeRow> = {}): NodeRow {
  return {
    id,
    role: 'follower',
    staysLearner: false,
    isSpare: false,
    peerAddress: `${id}:17001`,
    clientAddress: null,
    httpAddress: null,
    zone: null,
    silentSince: null,
    says: null,
    follows: { node: id, ...upToDate },
    snapshot: null,
    ...given,
  };
}

function cluster(
  nodes: readonly NodeRow[],
  leader: string | null = 'n1',
  replaced: ClusterNodes['replaced'] = [],
): ClusterNodes {
  const voters = nodes.filter(({ role }) => role !== 'learner').map(({ id }) => id);
  return { node: 'n1', leader, term: 2, voters, nodes, replaced, backupAt: null };
}

const silent = { silentSince: now - 20_000, follows: null };
const [n1, n2, n3, n4, n5] = ['n1', 'n2', 'n3', 'n4', 'n5'].map((id) => row(id)) as NodeRow[];

const all = 'Each write reaches 2 of 3 nodes before it is answered.';

it.each<[string, string, ClusterNodes]>([
  ['Healthy: any one node can fail.', all, cluster([n1!, n2!, n3!])],
  [
    'Healthy: any two nodes can fail.',
    'Each write reaches 3 of 5 nodes before it is answered.',
    cluster([n1!, n2!, n3!, n4!, n5!]),
  ],
  [
    'No node can fail now.',
    'n3 has no vote until it has caught up, in about 40 s. Each write needs both n1 and n2.',
    cluster([n1!, n2!, row('n3', { role: 'learner', snapshot: 0.8 })]),
  ],
  ['Healthy, but there is only one voter.', 'With three nodes, any one can fail.', cluster([n1!])],
  [
    'No leader: writes fail.',
    `${remedies['no-leader']} n2 has been unreachable for 20 s. n3 is unreachable. ` +
      remedies.unreachable,
    {
      ...cluster([n1!, row('n2', silent), row('n3', silent)], null),
      findings: mergeFindings([unreachable('n2', 20_000), unreachable('n3', null)], false),
    },
  ],
  [
    'Healthy: any one node can fail.',
    `n4 replaced n3 20 s ago. ${all}`,
    cluster([n1!, n2!, n4!], 'n1', [{ node: 'n3', by: 'n4', at: now - 20_000, awayMs: 300_000 }]),
  ],
  [
    'Healthy: any one node can fail.',
    `n4 has not been started yet. ${all}`,
    cluster([n1!, n2!, n3!, row('n4', { role: 'learner', silentSince: 0 })]),
  ],
])('%s %s', (title, more, nodes) => {
  const timeLeft = new Map([['n3', 40_000]]);
  expect(sentenceOf({ cluster: nodes, timeLeft, now })).toEqual({ title, more });
});

it('is not healthy with a stuck queue, and names one that grows', () => {
  const say = (state: string, counts: object) => {
    const mail = { key: 'mail', db: 0, state, length: 50, change: 9, stuckMs: 40_000, groups: [] };
    const queues = { queues: [mail], stuck: 0, growing: 0, ...counts } as unknown as QueuePage;
    const others = { timeLeft: new Map(), now };
    return sentenceOf({ cluster: cluster([n1!, n2!, n3!]), queues, ...others });
  };
  expect(say('stuck', { stuck: 1 }).title).toBe(
    'The queue “mail” grows to 50 jobs, and no worker has taken one for 40 s.',
  );
  expect(say('grows', { growing: 1 }).more).toBe(`The queue “mail” grows: it has 50 jobs. ${all}`);
});

it('says why there is no leader', () => {
  expect(whyNoLeader(cluster([], null))).toBe(
    'This node is in no cluster yet. Its log says how to add it.',
  );
  const silentTwo = cluster([n1!, row('n2', silent), row('n3', silent)], null);
  const says = { standing: { behindMs: null } } as NodeFacts;
  expect(whyNoLeader({ ...silentTwo, nodes: [row('n1', { says })] })).toBe(
    'n2 and n3 are unreachable: 2 of 3 voters are needed. Reads fail too.',
  );
});

it('says why a node cannot lead', () => {
  const voters = ['n1', 'n2'];
  const late = row('n2', { follows: { node: 'n2', ...upToDate, needsSnapshot: true } });
  expect([n2!, late, n3!, row('n2', silent)].map((node) => whyNotLead(node, voters))).toEqual([
    null,
    'cannot lead: catching up',
    'cannot lead: no vote',
    'unreachable',
  ]);
});
