/**
 * Asks the members of a cluster whether they still run, at their peer ports. A member that is only
 * paused or busy accepts connections without an answer, and counts as running.
 */

import { formatHostPort, readHostPort } from '../../net/host-port.js';
import { dial } from '../../net/sockets.js';
import type { PeerHello, TransportHandler } from '../../ports.js';
import type { Member } from '../../raft/types.js';
import type { NodeConfig } from '../../settings/node-config.js';
import type { Identity } from '../../storage/identity-file.js';
import type { TcpTransport } from '../../transport/tcp-transport.js';

/** Maximum time until a connection is accepted. */
const dialMs = 3000;

/** A transport with the secret and the certificates of the node that asks. It is used once. */
export interface LoneTransport {
  readonly transport: Pick<TcpTransport, 'start' | 'introduce'>;
  readonly stop: () => Promise<void>;
}

/** Returns a text about each member that may still run. `self` is the node that asks. */
export async function livingMembers(
  members: readonly Member[],
  config: NodeConfig,
  self: Identity,
  { transport, stop }: LoneTransport,
): Promise<string[]> {
  const others = members.filter(({ id }) => id !== self.nodeId);
  await transport.start(onlyAsking(config, self));
  try {
    const answers = await Promise.all(
      others.map(async (member) => {
        const { id, peerAddress } = member;
        if (!(await accepts(peerAddress))) return [];
        const hello = await transport.introduce(peerAddress).catch(String);
        const trouble = troubleOf(member, self, hello);
        return trouble === null ? [] : [`${id} at ${peerAddress} ${trouble}`];
      }),
    );
    return answers.flat();
  } finally {
    await stop();
  }
}

/** Returns null if the member does not run at its address. */
function troubleOf(member: Member, self: Identity, answer: PeerHello | string): string | null {
  if (typeof answer === 'string') {
    const reason = answer.replace(/^Error: no introduction from \S+: /, '');
    return `accepts connections, but doesn't respond like a node (${reason})`;
  }
  const { nodeId, incarnation, clusterId } = answer;
  // Another node may have the address now, or the member has lost its data and waits for others.
  const isMember = nodeId === member.id && clusterId === self.clusterId;
  return isMember || incarnation === member.incarnation ? 'answers' : null;
}

/** Returns whether a process accepts connections at this address. */
function accepts(address: string): Promise<boolean> {
  const at = readHostPort(address);
  if (at === null) return Promise.resolve(false);
  return new Promise((resolve) => {
    const socket = dial(at);
    const done = (isAccepted: boolean) => {
      clearTimeout(timer);
      socket.destroy();
      resolve(isAccepted);
    };
    const timer = setTimeout(() => done(false), dialMs);
    socket.once('connect', () => done(true));
    socket.on('error', () => done(false));
  });
}

/** Introduces this node, and accepts no peer. */
function onlyAsking(config: NodeConfig, { nodeId, clusterId, incarnation }: Identity) {
  const hello: PeerHello = {
    nodeId,
    clusterId,
    incarnation,
    joining: false,
    isSpare: false,
    httpAddress: null,
    peerAddress: formatHostPort(config.peerAdvertise),
    clientAddress: formatHostPort(config.clientAdvertise),
    configuration: null,
    configurationIndex: 0,
    zone: null,
    location: null,
    level: 1,
    clusterLevel: 1,
    messageKinds: 0,
    leaseMs: 0,
  };
  const ignore = () => {};
  return {
    hello: () => hello,
    admit: () => 'this node is not running yet',
    onPeerUp: ignore,
    onPeerDown: ignore,
    onPeerAlive: ignore,
    peersMayBeBusy: () => false,
    onMessages: ignore,
    onApplication: ignore,
    onSnapshot: () => Promise.reject(),
  } satisfies TransportHandler;
}
