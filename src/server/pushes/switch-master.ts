/**
 * Notifies the Sentinel clients of this node of a new leader, as Sentinel does after a failover.
 */
import type { Group, NodeAddress } from '../../group/group.js';
import { type GroupView, replicaNodes, seenBy, withTls } from '../../group/nodes.js';
import type { PubSub } from './pubsub.js';

export const masterName = 'tgcache';

/** Each node notifies its own clients, so nothing needs to be broadcast. */
export function announceLeaders(group: Group, pubsub: PubSub): void {
  let last: NodeAddress | null = null;
  group.onChange(() => {
    const leader = group.leader();
    if (leader === null || (last !== null && isSame(leader, last))) return;
    const previous = last;
    last = leader;
    if (previous !== null) announce(group, pubsub, previous, leader);
  });
}

function announce(group: Group, pubsub: PubSub, previous: NodeAddress, leader: NodeAddress): void {
  announceTo(false, group, pubsub, previous, leader);
  const isEncrypted = true;
  const seen = seenBy({ isEncrypted }, group);
  announceTo(isEncrypted, seen, pubsub, withTls(previous), withTls(leader));
}

/** Notifies the clients with or without TLS. The addresses are those for them. */
function announceTo(
  isEncrypted: boolean,
  group: GroupView,
  pubsub: PubSub,
  previous: NodeAddress,
  leader: NodeAddress,
): void {
  const deliver = (channel: string, text: string) =>
    pubsub.deliver({ kind: 'channel', channel, payload: Buffer.from(text) }, isEncrypted);
  const place = ({ host, port }: NodeAddress) => `${host} ${port}`;
  deliver('+switch-master', `${masterName} ${place(previous)} ${place(leader)}`);
  // node-redis depends on these messages, because its pattern for the message above lacks the plus
  // sign.
  for (const node of replicaNodes(group)) {
    const name = `${node.host}:${node.port}`;
    deliver('+slave', `slave ${name} ${place(node)} @ ${masterName} ${place(leader)}`);
  }
}

function isSame(a: NodeAddress, b: NodeAddress): boolean {
  return a.host === b.host && a.port === b.port;
}
