/** Combines the problems and notices that nodes report with those that only a client can see. */
import {
  finding,
  mergeFindings,
  mergeNotices,
  notice,
  reportOf,
  unreachable,
} from '../../group/findings.js';
import type { Finding, NoticeReport } from '../../group/node-reports.js';
import { leadershipIn } from './leadership.js';
import { errorForPeople } from './refusals.js';
import type { NodeStatus } from './status.js';

/** Returns what is wrong with the cluster, the most urgent first. */
export function findingsIn(nodes: readonly NodeStatus[]): Finding[] {
  const reported = nodes.flatMap(({ findings = [] }) => findings);
  const isBlind = nodes.every(({ term }) => term === null);
  // A node that can't connect to its peers never finishes starting, so waiting wouldn't help.
  const isCutOff = ({ node, role, loading }: NodeStatus) =>
    role === 'starting' &&
    loading === null &&
    reported.some((each) => each.check === 'unreachable' && each.node === node);
  const seen = nodes.flatMap((node) => (isCutOff(node) ? [] : findingsAbout(node, isBlind)));
  const leadership = leadershipIn(nodes);
  // The silent nodes may have elected a leader behind a network partition, so the `no-leader`
  // finding is reworded below to say so.
  const mayHaveLeader = leadership.state === 'elected' || leadership.state === 'unknown';
  const merged = mergeFindings([...reported, ...seen], mayHaveLeader);
  if (leadership.state !== 'unreachable') return merged;
  const asked = nodes.filter(({ term }) => term !== null).map(({ node }) => node);
  const cause =
    `No leader is reachable from ${asked.join(', ')}, so writes fail there. ` +
    'The other nodes may be down, or they may still be serving behind a network partition.';
  return merged.map((each) => (each.check === 'no-leader' ? { ...each, cause } : each));
}

/** If no node responded (`isBlind`), a wrong address is as likely as a node that is down. */
function findingsAbout(status: NodeStatus, isBlind: boolean): Finding[] {
  const { node, role, refusal, address, connectionError } = status;
  if (refusal !== null) {
    const reason = errorForPeople(refusal).replace(/\.$/, '');
    const cause = `The status of ${node} is not known: ${reason}.`;
    return [finding('unreachable', node, cause, 'Fix that, and try again.')];
  }
  if (role === 'starting') return [finding('lagging', node, `${node} is still starting.`)];
  if (isBlind && connectionError !== undefined) {
    const cause = `Couldn't connect to ${address} (${connectionError}).`;
    const remedy = 'Check that the node is running, and that this is its client port.';
    return [finding('unreachable', node, cause, remedy)];
  }
  const isLost = role === 'down' || role === 'paused' || role === 'no answer';
  return isLost ? [unreachable(node, null)] : [];
}

export function noticesIn(nodes: readonly NodeStatus[]): NoticeReport[] {
  const reported = nodes.flatMap(({ notices = [] }) => notices);
  const seen = [...mixedPasswords(nodes), ...unjoined(nodes)];
  return mergeNotices([...reported, ...seen.map(reportOf)]);
}

function mixedPasswords(nodes: readonly NodeStatus[]): Finding[] {
  if (!nodes.some(({ requiresPassword }) => requiresPassword)) return [];
  const cause =
    'Clients can access all keys here without a password, although other nodes need one.';
  return nodes
    .filter(({ requiresPassword }) => requiresPassword === false)
    .map(({ node }) => notice('mixed-passwords', node, cause, 'Set requirepass on every node.'));
}

function unjoined(nodes: readonly NodeStatus[]): Finding[] {
  const cause = 'This member was added to the cluster, but has never connected.';
  const remedy = "Start it, and check its peer address in 'member list'. Otherwise, remove it.";
  return nodes
    .filter(({ role }) => role === 'unjoined')
    .map(({ node }) => notice('unjoined-member', node, cause, remedy));
}
