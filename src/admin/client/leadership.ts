/**
 * Decides from the nodes' status whether a cluster has a leader. A node that doesn't respond may
 * still be serving other clients, so silence alone never proves that there is none.
 */
import { errorForPeople } from './refusals.js';
import { leaderOf, type NodeStatus } from './status.js';

export type Leadership =
  | { readonly state: 'elected' }
  | {
      /** `unreachable` means that the responding nodes have no leader, but the others might. */
      readonly state: 'none' | 'unreachable' | 'unknown';
      /** A message for the operator. */
      readonly text: string;
    };

const names = (nodes: readonly NodeStatus[]) => nodes.map(({ node }) => node).join(', ');

/** These roles only occur in a local cluster, whose processes we can inspect. */
const isStopped = ({ role }: NodeStatus) => role === 'down' || role === 'paused';
/** True if the node didn't respond, or hasn't opened its client port yet. */
const isSilent = ({ role }: NodeStatus) => role === 'no answer' || role === 'starting';
/** True if the node's view of the leader counts. A loading node doesn't follow one yet. */
const isWitness = ({ term, loading }: NodeStatus) => term !== null && loading === null;

export function leadershipIn(nodes: readonly NodeStatus[]): Leadership {
  if (leaderOf(nodes) !== null) return { state: 'elected' };
  const doubt = refusalIn(nodes) ?? unseenLeaderIn(nodes);
  if (doubt !== null) return { state: 'unknown', text: doubt };
  const witnesses = nodes.filter(isWitness);
  const unsure = nodes.filter((node) => isSilent(node) || node.loading !== null);
  const voters = witnesses.filter(({ role }) => role === 'follower' || role === 'candidate');
  const leaderless = voters.length + nodes.filter(isStopped).length;
  // A leader needs a majority, so there is none if at least half of the voters don't follow one.
  // That holds here even if every unsure node turns out to be a voter that follows a leader.
  if (leaderless > 0 && leaderless >= unsure.length) {
    return { state: 'none', text: 'there is no leader now' };
  }
  if (witnesses.length === 0) return { state: 'unknown', text: silenceOf(unsure) };
  const others = unsure.length === 0 ? 'the voters' : names(unsure);
  const text =
    `no leader is reachable from ${names(witnesses)}, ` + `and the state of ${others} is unknown`;
  return { state: 'unreachable', text };
}

/** Returns a message about a node that refused the connection or the login, or null. */
export function refusalIn(nodes: readonly NodeStatus[]): string | null {
  const refusing = nodes.find(({ refusal }) => refusal !== null);
  if (refusing === undefined) return null;
  return `the status of ${refusing.node} is not known: ${errorForPeople(refusing.refusal!)}`;
}

/** Returns a message if a node follows a leader that we couldn't ask, or null. */
function unseenLeaderIn(nodes: readonly NodeStatus[]): string | null {
  const seen = nodes.filter((node) => isWitness(node) || isStopped(node)).map(({ node }) => node);
  const follower = nodes.find(({ leader }) => leader !== null && !seen.includes(leader));
  if (follower === undefined) return null;
  return (
    `${follower.node} reports that ${follower.leader} is the leader, but this command couldn't ` +
    `reach it, so the cluster's state is unknown. Check the leader's client port, and try again`
  );
}

function silenceOf(nodes: readonly NodeStatus[]): string {
  const reasons = nodes.map(({ node, address, connectionError }) =>
    connectionError === undefined
      ? `${node} is still starting`
      : `couldn't connect to ${address} (${connectionError})`,
  );
  return stateUnknown(reasons.join(', ') || 'no member responded');
}

export function stateUnknown(reason: string): string {
  return (
    `${reason}, so the cluster's state is unknown. ` +
    'Try another node, or pass several addresses to --connect'
  );
}
