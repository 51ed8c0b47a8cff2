/** The figures and findings on the Nodes page, for nodes in different states. */

import { expect, it } from 'vitest';
import type {
  ClusterNodes,
  Follower,
  NodeFacts,
  NodeRow,
} from '../../src/features/inspection/shapes/nodes.js';
import type { QueuePage } from '../../src/features/inspection/shapes/queues.js';
import { mergeFindings, unreachable } from '../../src/group/findings.js';
import { healthChecks } from '../../src/group/health-checks.js';
import { type FindingRow, findingRow } from '../../web/data/summary.js';
import { noLeaderDetails, whyNotLead } from '../../web/pages/nodes/health.js';
import { nodeFindings, nodeStats } from '../../web/pages/nodes/summary.js';
import { causesOf, valuesOf } from './stats.js';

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
  return {
    node: 'n1',
    leader,
    term: 2,
    voters,
    nodes,
    replaced,
    backupAt: null,
    findings: [],
    notices: [],
  };
}

const silent = { silentSince: now - 20_000, follows: null };
const [n1, n2, n3, n4, n5] = ['n1', 'n2', 'n3', 'n4', 'n5'].map((id) => row(id)) as NodeRow[];

function shows(nodes: ClusterNodes, queues: QueuePage | null = null) {
  const findings = nodeFindings(nodes, queues, now);
  return { ...valuesOf(nodeStats(nodes, findings)), findings: causesOf(findings) };
}

it.each<[string, ClusterNodes, string, string[]]>([
  ['three voters', cluster([n1!, n2!, n3!]), '1', []],
  ['five voters', cluster([n1!, n2!, n3!, n4!, n5!]), '2', []],
  [
    'a joining node',
    cluster([n1!, n2!, row('n3', { role: 'learner', snapshot: 0.8 })]),
    '0',
    ['info: n3 is catching up.'],
  ],
  ['one voter', cluster([n1!]), '0', ['info: The cluster has only one voter.']],
  [
    'a replaced node',
    cluster([n1!, n2!, n4!], 'n1', [{ node: 'n3', by: 'n4', at: now - 20_000, awayMs: 300_000 }]),
    '1',
    ['info: The spare n4 replaced n3 20 s ago.'],
  ],
  [
    'a node that never connected',
    cluster([n1!, n2!, n3!, row('n4', { role: 'learner', silentSince: 0 })]),
    '1',
    ['info: n4 has never connected.'],
  ],
])('a cluster with %s is healthy', (_, nodes, tolerated, findings) => {
  expect(shows(nodes)).toMatchObject({
    Status: 'Healthy',
    'Failures tolerated': tolerated,
    findings,
  });
});

it('is not healthy with a stuck queue, and lists one that grows', () => {
  const withQueue = (state: string, counts: object) => {
    const mail = { key: 'mail', db: 0, state, length: 50, change: 9, stuckMs: 40_000, groups: [] };
    const queues = { queues: [mail], stuck: 0, growing: 0, silent: [], ...counts };
    return shows(cluster([n1!, n2!, n3!]), queues as unknown as QueuePage);
  };
  expect(withQueue('stuck', { stuck: 1 })).toMatchObject({
    Status: 'Needs attention',
    findings: ['warning: Queue “mail” has 50 jobs, and no worker has taken one for 40 s.'],
  });
  expect(withQueue('grows', { growing: 1 })).toMatchObject({
    Status: 'Healthy',
    findings: ['info: Queue “mail” has 50 jobs and is growing.'],
  });
});

const following = (leader: string | null) => ({
  says: { standing: { leader, behindMs: null }, health: { isStuck: false } } as NodeFacts,
});

it('a node that is cut off reports an unknown state, with one row per finding', () => {
  const nodes = cluster([row('n1', following(null)), row('n2', silent), row('n3', silent)], null);
  const findings = mergeFindings(
    [unreachable('n2', 20_000), unreachable('n3', null)],
    false,
    false,
  );
  expect(shows({ ...nodes, findings })).toEqual({
    Status: 'Unknown (writes fail on n1)',
    'Voters reachable': '1 of 3 from n1',
    'Votes needed': '2',
    findings: [
      "critical: n1 can't reach a leader, so writes fail on this node.",
      "unknown: n1 can't reach n2 and n3, so it can't tell whether the cluster has a leader.",
      'warning: n2 has been unreachable for 20 s.',
      'warning: n3 is unreachable.',
    ],
  });
  expect(nodeFindings({ ...nodes, findings }, null, now)[2]!.remedy).toBe(
    healthChecks.unreachable.remedy,
  );
});

it('reports an outage only if a majority responds and follows no leader', () => {
  const withSecond = (leader: string | null) =>
    cluster([row('n1', following(null)), row('n2', following(leader)), row('n3', silent)], null);
  expect(shows({ ...withSecond(null), findings: mergeFindings([], false) })).toMatchObject({
    Status: 'Unavailable',
    findings: ['critical: No leader: writes fail.'],
  });
  expect(shows(withSecond('n3'))).toMatchObject({ Status: 'Unknown (writes fail on n1)' });
});

it('colors the status by its worst finding', () => {
  const toneOf = (leader: string | null, ...levels: FindingRow['level'][]) =>
    nodeStats(
      cluster([n1!, n2!, n3!], leader),
      levels.map((level) => findingRow(level, '', '')),
    )[0]![3];
  expect([toneOf('n1', 'info'), toneOf('n1', 'warning')]).toEqual(['ok', 'wait']);
  expect([toneOf('n1', 'warning', 'critical'), toneOf(null)]).toEqual(['bad', 'bad']);
});

it('explains that a node has not joined a cluster', () => {
  expect(noLeaderDetails(cluster([], null))[0]).toBe("n1 hasn't joined a cluster yet.");
});

it('says why a node cannot lead', () => {
  const voters = ['n1', 'n2'];
  const late = row('n2', { follows: { node: 'n2', ...upToDate, needsSnapshot: true } });
  expect([n2!, late, n3!, row('n2', silent)].map((node) => whyNotLead(node, voters))).toEqual([
    null,
    'catching up',
    'not a voter',
    'unreachable',
  ]);
});
