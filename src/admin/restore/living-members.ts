/**
 * Probes the other members' peer ports, so that `recover` and `setup` can tell which are running. A
 * paused or busy member accepts connections without responding, and counts as running.
 */

import { formatHostPort, readHostPort } from '../../net/host-port.js';
import { dial } from '../../net/sockets.js';
import type { PeerHello, TransportHandler } from '../../ports.js';
import type { Member } from '../../raft/types.js';
import type { NodeConfig } from '../../settings/node-config.js';
import type { Identity } from '../../storage/identity-file.js';
import type { TcpTransport } from '../../transport/tcp-transport.js';

type Self = Pick<Identity, 'nodeId' | 'clusterId' | 'incarnation'>;

/** Maximum time until a connection is accepted. */
const dialMs = 3000;

/** A single-use transport with this node's cluster secret and certificates. */
export interface LoneTransport {
  readonly transport: Pick<TcpTransport, 'start' | 'introduce'>;
  readonly stop: () => Promise<void>;
}

/** A node's hello, the reason why it didn't send one, or null if nothing listens there. */
export type Greeting = PeerHello | string | null;

/** Returns a message for each member that may still be running. `self` is this node. */
export async function livingMembers(
  members: readonly Member[],
  config: NodeConfig,
  self: Identity,
  transport: LoneTransport,
): Promise<string[]> {
  const others = members.filter(({ id }) => id !== self.nodeId);
  const addresses = others.map(({ peerAddress }) => peerAddress);
  const greetings = await greet(addresses, config, self, transport);
  return others.flatMap((member, at) => {
    const problem = findProblem(member, self, greetings[at] ?? null);
    return problem === null ? [] : [`${member.id} at ${member.peerAddress} ${problem}`];
  });
}

/** Introduces this node at each peer address, which changes nothing there. */
export async function greet(
  addresses: readonly string[],
  config: NodeConfig,
  self: Self,
  { transport, stop }: LoneTransport,
): Promise<Greeting[]> {
  await transport.start(onlyAsking(config, self));
  try {
    return await Promise.all(
      addresses.map(async (address) =>
        (await accepts(address)) ? transport.introduce(address).catch(reasonOf) : null,
      ),
    );
  } finally {
    await stop();
  }
}

/** The transport's message repeats the address, so prefer its cause. */
const reasonOf = (error: Error) => String(error.cause ?? error.message);

/** Describes why the member seems to be alive, or returns null if it isn't at its address. */
function findProblem(member: Member, self: Identity, answer: Greeting): string | null {
  if (answer === null) return null;
  if (typeof answer === 'string') {
    return `accepts connections, but doesn't respond like a node (${answer})`;
  }
  const { nodeId, incarnation, clusterId } = answer;
  // The member counts as running if the answer has its node ID and our cluster ID, or comes from
  // its data directory. Otherwise, the address may belong to another node now, or the member may
  // have lost its data and be waiting to rejoin.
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

/** Returns a handler that introduces this node to its peers, but rejects incoming connections. */
function onlyAsking(config: NodeConfig, { nodeId, clusterId, incarnation }: Self) {
  // Apart from the IDs and two addresses, the fields are placeholders, as this node isn't running.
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
