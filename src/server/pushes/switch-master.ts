/**
 * Notifies the Sentinel clients of this node of a new leader, as Sentinel does after a failover.
 */

import type { NodeAddress } from '../../group/cluster-node.js';
import type { Group } from '../../group/group.js';
import { type GroupView, replicaNodes, seenBy, withTls } from '../../group/nodes.js';
import type { PubSub } from './pubsub.js';

/** Each node notifies its own clients, so nothing needs to be broadcast. */
export function announceLeaders(
  group: Group,
  pubsub: PubSub,
  live: { readonly masterName: string },
): void {
  let last: NodeAddress | null = null;
  group.onChange(() => {
    const leader = group.leader();
    if (leader === null || (last !== null && isSame(leader, last))) return;
    const previous = last;
    last = leader;
    if (previous === null) return;
    const parts = { pubsub, masterName: live.masterName };
    announceTo(false, group, parts, previous, leader);
    const seen = seenBy({ isEncrypted: true }, group);
    announceTo(true, seen, parts, withTls(previous), withTls(leader));
  });
}

/** Notifies the clients with or without TLS. The addresses are those for them. */
function announceTo(
  isEncrypted: boolean,
  group: GroupView,
  { pubsub, masterName }: { readonly pubsub: PubSub; readonly masterName: string },
  previous: NodeAddress,
  leader: NodeAddress,
): void {
  const deliver = (channel: string, text: string) =>
    pubsub.deliver({ kind: 'channel', channel, payload: Buffer.from(text) }, isEncrypted);
  const addressOf = ({ host, port }: NodeAddress) => `${host} ${port}`;
  deliver('+switch-master', `${masterName} ${addressOf(previous)} ${addressOf(leader)}`);
  // Also announce each replica with `+slave`. node-redis depends on that, because it subscribes to
  // `switch-master` without the plus sign, and so never receives the message above.
  for (const node of replicaNodes(group)) {
    const name = `${node.host}:${node.port}`;
    deliver('+slave', `slave ${name} ${addressOf(node)} @ ${masterName} ${addressOf(leader)}`);
  }
}

function isSame(a: NodeAddress, b: NodeAddress): boolean {
  return a.host === b.host && a.port === b.port;
}
