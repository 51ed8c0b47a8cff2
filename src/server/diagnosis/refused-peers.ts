/**
 * Explains an `unreachable` finding when the member responds but the handshake is refused, because
 * checking the network wouldn't help then.
 */
import { finding } from '../../group/findings.js';
import { healthChecks } from '../../group/health-checks.js';
import type { Finding } from '../../group/node-reports.js';
import type { PeerRefusal } from '../../ports.js';
import type { CheckedParts } from './checks.js';

function findingOf(self: string, about: string, refusal: PeerRefusal): Finding {
  const { peer, isByPeer } = refusal;
  // The text may come from anyone who answers at the peer's address, and ends up in terminals.
  const reason = refusal.reason.replace(/[^ -~]/g, '?');
  const [by, whom] = isByPeer ? [peer, self] : [self, peer];
  const remedy = reason.includes('cluster-secret')
    ? 'Give all nodes the same cluster-secret, and restart those that you change.'
    : "Check both nodes' logs, and correct the configuration of the one that is wrong.";
  const cause = `${by} refuses to connect with ${whom}: ${reason}.`;
  return finding('unreachable', about, cause, remedy);
}

/**
 * A leader reports each member that is refused. A node without a leader reports itself, because it
 * is more likely to be misconfigured than all the others.
 */
export function withRefusals({ nodeId, group, report }: CheckedParts, found: Finding[]): Finding[] {
  const refusals = report
    .peerRefusals()
    .filter(({ peer }) => !group.nodes().some(({ id, connected }) => id === peer && connected));
  const [first] = refusals;
  if (first === undefined) return found;
  if (group.leader() === null) {
    const own = findingOf(nodeId, nodeId, first);
    const withRemedy = (each: Finding) =>
      each.remedy === healthChecks['no-leader'].remedy ? { ...each, remedy: own.remedy } : each;
    return [...found.map(withRemedy), own];
  }
  if (!group.isLeader) return found;
  const isReplaced = ({ check, node }: Finding) =>
    check === 'unreachable' && refusals.some(({ peer }) => peer === node);
  const explained = refusals.map((refusal) => findingOf(nodeId, refusal.peer, refusal));
  return [...found.filter((each) => !isReplaced(each)), ...explained];
}
