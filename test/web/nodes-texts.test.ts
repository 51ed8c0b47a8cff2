/** The texts at the top of the page Nodes, for nodes in different states. */
import { expect, it } from 'vitest';
import type { Eviction } from '../../src/features/inspection/shapes/eviction.js';
import type {
  ClusterNodes,
  Follower,
  NodeFacts,
  NodeRow,
} from '../../src/features/inspection/shapes/nodes.js';
import type { QueuePage } from '../../src/features/inspection/shapes/queues.js';
import type { LinkStatus } from '../../src/features/links/shapes/links.js';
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

const disk = (freeBytes: number) => ({ disk: { freeBytes, totalBytes: 2 ** 30 } }) as NodeFacts;
const certificate = (leftMs: number, isDue: boolean) => {
  const facts = { use: 'server', name: 'node', serial: '1', expiresAtMs: now + leftMs, isDue };
  return { certificates: [facts] } as unknown as NodeFacts;
};
const dayMs = 86_400_000;
const silent = { silentSince: now - 20_000, follows: null };
const [n1, n2, n3, n4, n5] = ['n1', 'n2', 'n3', 'n4', 'n5'].map((id) => row(id)) as NodeRow[];

const link = (name: string, given: Partial<LinkStatus> = {}) =>
  ({ name, state: 'follows', behindMs: 0, ...given }) as LinkStatus;
const all = 'Each write reaches 2 of 3 nodes before it is answered.';
const seeLog =
  'If a node has stopped, for example with a full disk, the log of its process says why.';

const memory = (given: Partial<Eviction>) =>
  ({
    policy: 'noeviction',
    maxmemory: 100,
    maxkeys: 0,
    usedBytes: 100,
    lately: {},
    evictedWithoutTtlMsAgo: null,
    ...given,
  }) as Eviction;

it.each<[string, string, ClusterNodes, (readonly LinkStatus[])?, (Eviction | null)?]>([
  [
    'Jobs may be lost: a key without a TTL was evicted 2 minutes ago.',
    'Queue libraries store jobs in such keys. The policy volatile-tlru keeps them, unless ' +
      `default-ttl or max-ttl is set. ${all}`,
    cluster([n1!, n2!, n3!]),
    [],
    memory({ policy: 'allkeys-tlru', nextFrom: 'main', evictedWithoutTtlMsAgo: 120_000 }),
  ],
  [
    'Memory is full, so writes are rejected.',
    `The link eu is interrupted. ${all}`,
    cluster([n1!, n2!, n3!]),
    [link('eu', { state: 'waits' })],
    memory({}),
  ],
  [
    'Healthy: any one node can fail.',
    all,
    cluster([n1!, n2!, n3!]),
    [],
    memory({ policy: 'allkeys-tlru', nextFrom: 'main' }),
  ],
  [
    'The disk of n2 is full.',
    `The link eu is interrupted. ${all}`,
    cluster([n1!, row('n2', { says: disk(0) }), n3!]),
    [link('eu', { state: 'waits' })],
  ],
  ['Healthy: any one node can fail.', all, cluster([n1!, n2!, n3!]), [link('eu')]],
  [
    'The link eu is refused.',
    all,
    cluster([n1!, n2!, n3!]),
    [link('eu', { state: 'waits', server: 'eu:1' })],
  ],
  ['The link eu is interrupted.', all, cluster([n1!, n2!, n3!]), [link('eu', { state: 'waits' })]],
  [
    'The link us is 5 minutes behind.',
    `The link eu is paused. ${all}`,
    cluster([n1!, n2!, n3!]),
    [link('us', { behindMs: 300_000 }), link('eu', { state: 'paused' })],
  ],
  [
    'The disk of n2 has only 10.0 MB left.',
    all,
    cluster([n1!, row('n2', { says: disk(10 * 2 ** 20) }), row('n3', { says: disk(2 ** 29) })]),
  ],
  [
    'A certificate of n1 expires in 5 days.',
    `A certificate of n2 has expired. ${all}`,
    cluster([
      row('n1', { says: certificate(5 * dayMs, true) }),
      row('n2', { says: certificate(-dayMs, true) }),
      row('n3', { says: certificate(90 * dayMs, false) }),
    ]),
  ],
  [
    'n1 has written no backup for 3 days.',
    `The clock of n2 is 5.0 s slow. ${all}`,
    cluster([
      row('n1', { says: { backupAgeMs: 3 * dayMs, clockAheadMs: 100 } as NodeFacts }),
      row('n2', { says: { backupAgeMs: dayMs, clockAheadMs: -5000 } as NodeFacts }),
      row('n3', { says: { backupAgeMs: null } as NodeFacts }),
    ]),
  ],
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
  [
    'n2 has been unreachable for 20 s.',
    `The link eu is interrupted. ${seeLog} Each write needs both n1 and n3.`,
    cluster([n1!, row('n2', silent), n3!]),
    [link('eu', { state: 'waits' })],
  ],
  ['Healthy, but there is only one voter.', 'With three nodes, any one can fail.', cluster([n1!])],
  [
    'No leader: writes wait.',
    `n2 has been unreachable for 20 s. n3 has been unreachable for 20 s. ${seeLog}`,
    cluster([n1!, row('n2', silent), row('n3', silent)], null),
  ],
  [
    'n2 is unreachable.',
    `${seeLog} Each write needs both n1 and n3.`,
    cluster([n1!, row('n2', { ...silent, silentSince: 1 }), n3!]),
  ],
  [
    'Healthy: any one node can fail.',
    `Less than 15% of the disk of n2 is free. ${all}`,
    cluster([n1!, row('n2', { says: disk(0.14 * 2 ** 30) }), n3!]),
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
])('%s %s', (title, more, nodes, links = [], eviction = null) => {
  const timeLeft = new Map([['n3', 40_000]]);
  expect(sentenceOf({ cluster: nodes, links, eviction, timeLeft, now })).toEqual({ title, more });
});

it('is not healthy with a stuck queue, and names one that grows', () => {
  const say = (state: string, counts: object) => {
    const mail = { key: 'mail', db: 0, state, length: 50, change: 9, stuckMs: 40_000, groups: [] };
    const queues = { queues: [mail], stuck: 0, growing: 0, ...counts } as unknown as QueuePage;
    const others = { links: [], eviction: null, timeLeft: new Map(), now };
    return sentenceOf({ cluster: cluster([n1!, n2!, n3!]), queues, ...others });
  };
  expect(say('stuck', { stuck: 1 }).title).toBe(
    'The queue mail grows to 50 jobs, and no worker has taken one for 40 s.',
  );
  expect(say('grows', { growing: 1 }).more).toBe(`The queue mail grows: it has 50 jobs. ${all}`);
});

it('says why there is no leader', () => {
  expect(whyNoLeader(cluster([], null))).toBe(
    'This node is in no cluster yet. Its log says how to add it.',
  );
  const silentTwo = cluster([n1!, row('n2', silent), row('n3', silent)], null);
  const says = { standing: { behindMs: null } } as NodeFacts;
  expect(whyNoLeader({ ...silentTwo, nodes: [row('n1', { says })] })).toBe(
    'n2 and n3 are unreachable: 2 of 3 voters are needed. Reads wait too.',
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
