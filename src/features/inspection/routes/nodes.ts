/** Shows each node in detail and the leadership history, for people who operate a cluster. */

import type { ClusterNode } from '../../../group/cluster-node.js';
import { mergeFindings, mergeNotices, unreachable } from '../../../group/findings.js';
import {
  countUncertainWrites,
  leadershipHistorySetting,
  parseLeadershipHistory,
} from '../../../group/leadership-history.js';
import type { MemberRow } from '../../../group/membership.js';
import type { Finding } from '../../../group/node-reports.js';
import { parseSpareNodes, spareNodesSetting } from '../../../group/spare-nodes.js';
import { lastBackup } from '../../backups/last-backup.js';
import { type Exchange, sendJson } from '../../http/exchange.js';
import type { Route } from '../../http/route.js';
import type { Leaders } from '../shapes/leaders.js';
import type { ClusterNodes, MemberStatus, NodeFacts, NodeRow } from '../shapes/nodes.js';

/**
 * Maximum time to wait for the answers of other nodes, in ms. A node that is down must not delay
 * the page.
 */
const answerMsMax = 500;

/** The values of `silentSince` that aren't times. */
const neverConnected = 0;
const unknownTime = 1;

type Said = ReadonlyMap<string, NodeFacts | undefined>;

async function giveNodes({ response, server }: Exchange): Promise<void> {
  const said = await server.clusterRpc.callAll('node', null, answerMsMax);
  const standings = [...said.values()].flatMap((facts) => facts?.standing ?? []);
  const leads = newest(standings.filter(({ role }) => role === 'leader'));
  const newestSaid = newest(standings);
  const nodesById = new Map(server.group.nodes().map((node) => [node.id, node]));
  const acceptsStale = true;
  const rows = server.membership.list(acceptsStale);
  const now = server.clock.wallMs();
  const shape: Omit<ClusterNodes, 'findings' | 'notices'> = {
    node: server.nodeId,
    leader: leads?.leader ?? null,
    term: newestSaid?.term ?? 0,
    voters: (leads ?? newestSaid)?.voters ?? [],
    nodes: (typeof rows === 'string' ? [] : rows).map((row) => {
      const node = nodesById.get(row.id);
      const isHere = server.peerRpc.isConnected(row.id) || row.id === server.nodeId;
      const isSilent = isHere ? said.get(row.id) === undefined : node?.connected !== true;
      const silentSince = isSilent ? lastContact(row.id, node, standings, now) : null;
      return { ...rowOf(row, node, said, leads, server.extensions.usedBytes), silentSince };
    }),
    replaced: parseSpareNodes(server.sharedSettings.clusterSetting(spareNodesSetting)).replaced,
    backupAt: lastBackup(server.sharedSettings)?.takenAtMs ?? null,
  };
  // A leader that is slow to answer this request may still be in contact with its followers.
  const hasLeader = standings.some(({ leader }) => leader !== null);
  const answering = shape.voters.filter((id) => said.get(id)?.standing);
  const isCertain = answering.length > shape.voters.length / 2;
  const findings = mergeFindings(findingsOf(shape.nodes, now), hasLeader, isCertain);
  const notices = mergeNotices(shape.nodes.flatMap(({ says }) => says?.notices ?? []));
  sendJson(response, 200, { ...shape, findings, notices });
}

function findingsOf(nodes: readonly NodeRow[], now: number): Finding[] {
  const silent = nodes.flatMap(({ id, silentSince: since }) =>
    since ? unreachable(id, since === unknownTime ? null : now - since) : [],
  );
  return [...silent, ...nodes.flatMap(({ says }) => says?.findings ?? [])];
}

function newest(standings: readonly MemberStatus[]): MemberStatus | undefined {
  return [...standings].sort((a, b) => b.term - a.term)[0];
}

function rowOf(
  row: MemberRow,
  node: ClusterNode | undefined,
  said: Said,
  leads: MemberStatus | undefined,
  indexBytes: number,
): Omit<NodeRow, 'silentSince'> {
  const { id, staysLearner, isSpare, peerAddress, clientAddress } = row;
  const says = said.get(id) ?? null;
  const role = leads?.leader === id ? 'leader' : row.role === 'learner' ? 'learner' : 'follower';
  // Search indexes count towards maxmemory, but are not part of a snapshot.
  const whole = Math.max(0, (said.get(leads?.leader ?? '')?.usedBytes ?? 0) - indexBytes);
  const received = says?.receivedBytes ?? null;
  return {
    id,
    role,
    staysLearner,
    isSpare,
    peerAddress,
    clientAddress,
    says,
    httpAddress: node?.httpAddress ?? null,
    zone: node?.zone ?? null,
    follows: leads?.followers.find((each) => each.node === id) ?? null,
    snapshot: received === null ? null : Math.min(0.99, received / Math.max(whole, received, 1)),
  };
}

/** Computes `NodeRow.silentSince` for a node that is not responding. */
function lastContact(
  id: string,
  node: ClusterNode | undefined,
  standings: readonly MemberStatus[],
  now: number,
): number {
  if (node === undefined) return neverConnected;
  const heard = standings.flatMap(({ heard: leader, followers, lastIndex }) => [
    ...(leader?.node === id ? [now - leader.msAgo] : []),
    // Skip a follower that has acknowledged no entries to this leader. Its `heardMsAgo` may just be
    // the time since the leader's election, rather than since any real contact.
    ...followers
      .filter((each) => each.node === id && each.lacksEntries < lastIndex)
      .map((each) => now - each.heardMsAgo),
  ]);
  return Math.max(node.lostAt ?? unknownTime, ...heard);
}

async function giveLeaders({ response, server }: Exchange): Promise<void> {
  const history = parseLeadershipHistory(
    server.sharedSettings.clusterSetting(leadershipHistorySetting),
  );
  const answers = await server.clusterRpc.callAll('lost-writes', null, answerMsMax);
  const leaders: Leaders = {
    terms: history.map((row, at) => {
      const before = history[at + 1];
      // Prefer a fresh count. The recorded one may be outdated, but it remains available after the
      // nodes that knew it are gone.
      const now = before === undefined ? null : countUncertainWrites(before, row, answers);
      return { ...row, notKnown: now ?? row.notKnown };
    }),
  };
  sendJson(response, 200, leaders);
}

const shared = { access: 'user', rights: ['cluster|nodes'], parameters: [] } as const;

export const nodeRoutes: readonly Route[] = [
  {
    method: 'GET',
    path: '/v1/cluster/nodes',
    operation: 'listNodes',
    allowsProvisional: true,
    gives: { shape: 'ClusterNodes' },
    about:
      'The state that each node reports: its vote, log and memory, and since when it does not ' +
      'answer.',
    ...shared,
    answers: { 200: 'The nodes.' },
    handle: giveNodes,
  },
  {
    method: 'GET',
    path: '/v1/cluster/leaders',
    operation: 'listLeaders',
    allowsProvisional: true,
    gives: { shape: 'Leaders' },
    about:
      'The last 20 leaders, the newest first: when and why the leader changed, and how this ' +
      'affected clients.',
    ...shared,
    answers: { 200: 'The leaders.' },
    handle: giveLeaders,
  },
];
