/** The figures and findings at the top of the Nodes page. */
import type { ClusterNodes, NodeRow } from '../../../src/features/inspection/shapes/nodes.js';
import type { QueuePage } from '../../../src/features/inspection/shapes/queues.js';
import { about, joined } from '../../data/format.js';
import { type FindingRow, findingRow, type Stat } from '../../data/summary.js';
import { queueFindings } from '../queues/texts.js';
import { healthOf, isLeaderless, noLeaderDetails, readersOf, votesOf } from './health.js';

/** The checks that mean that clients are affected or data is at risk. */
const critical = /^(lost-majority|no-leader|hung-disk|stalled|memory-full|evicted-jobs)$|-data$/;

function reported(cluster: ClusterNodes, queues: QueuePage | null): readonly FindingRow[] {
  const isUnknown = cluster.leader === null && !isLeaderless(cluster);
  return cluster.findings.flatMap(({ check, node, cause, remedy }) => {
    // Users who may see the queues get a row for each of them instead.
    if (check === 'stuck-queue' && queues !== null) return [];
    if (check === 'no-leader' && node === null && isUnknown) {
      const cause = `${cluster.node} can't reach a leader, so writes fail on this node.`;
      return [
        findingRow('critical', cause, 'Send clients to another node, if one has a leader.'),
        findingRow('unknown', ...noLeaderDetails(cluster)),
      ];
    }
    return findingRow(critical.test(check) ? 'critical' : 'warning', cause, remedy);
  });
}

/** Explains why a node doesn't take full part in the cluster yet. */
function pending(node: NodeRow): readonly FindingRow[] {
  const { id, role, staysLearner } = node;
  const health = healthOf(node);
  if (health === 'silent' || node.says?.health.isStuck) return [];
  if (health === 'new') {
    const remedy = 'Start the node, or check that its peer address is correct.';
    return [findingRow('info', `${id} has never connected.`, remedy)];
  }
  const isJoining = role === 'learner' && !staysLearner;
  if (!isJoining && health !== 'behind') return [];
  const remedy = isJoining ? 'Wait for it to become a voter.' : 'Wait for it to finish.';
  return [findingRow('info', `${id} is catching up.`, remedy)];
}

function redundancy(cluster: ClusterNodes): readonly FindingRow[] {
  const { voters, spare } = votesOf(cluster);
  if (cluster.leader === null) return [];
  if (spare < 0) {
    const cause = 'Too few voters are up to date, so writes may be delayed.';
    return [findingRow('critical', cause, 'Check the nodes that are unreachable or behind.')];
  }
  const remedy = 'Run three nodes to tolerate the loss of one.';
  return voters.length === 1 ? [findingRow('info', 'The cluster has only one voter.', remedy)] : [];
}

/** `queues` is null if the user may not see them. */
export function nodeFindings(
  cluster: ClusterNodes,
  queues: QueuePage | null,
  now: number,
): readonly FindingRow[] {
  return [
    ...reported(cluster, queues),
    ...redundancy(cluster),
    ...(queues === null ? [] : queueFindings(queues)),
    ...cluster.nodes.flatMap(pending),
    ...cluster.replaced.map(({ node, by, at }) => {
      const cause = `The spare ${by} replaced ${node} ${about(now - at)} ago.`;
      return findingRow('info', cause, `Repair ${node}, or remove it and add another spare.`);
    }),
    ...cluster.notices.map(({ nodes, cause, remedy }) =>
      findingRow('info', nodes.length === 0 ? cause : `${nodes.join(', ')}: ${cause}`, remedy),
    ),
  ];
}

function statusOf(cluster: ClusterNodes, findings: readonly FindingRow[]): Stat {
  if (cluster.leader === null) {
    if (isLeaderless(cluster)) return ['Status', 'Unavailable', '', 'bad'];
    return ['Status', 'Unknown', `(writes fail on ${cluster.node})`, 'bad'];
  }
  if (findings.every(({ level }) => level === 'info')) return ['Status', 'Healthy', '', 'ok'];
  const isCritical = findings.some(({ level }) => level === 'critical');
  return ['Status', 'Needs attention', '', isCritical ? 'bad' : 'wait'];
}

export function nodeStats(cluster: ClusterNodes, findings: readonly FindingRow[]): readonly Stat[] {
  const { leader } = cluster;
  const { voters, ready, needed, spare } = votesOf(cluster);
  const status = statusOf(cluster, findings);
  const quorum: Stat = ['Votes needed', String(needed)];
  if (voters.length === 0) return [status];
  if (leader !== null) {
    return [
      status,
      ['Leader', leader],
      ['Voters up to date', `${ready.length} of ${voters.length}`],
      quorum,
      ['Failures tolerated', String(Math.max(0, spare))],
    ];
  }
  const reachable = cluster.nodes.filter(({ id, says }) => says !== null && voters.includes(id));
  return [
    status,
    ['Voters reachable', `${reachable.length} of ${voters.length}`, `from ${cluster.node}`],
    quorum,
    ['Serving READONLY clients', joined(readersOf(cluster)) || null],
  ];
}
