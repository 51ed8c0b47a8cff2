/**
 * Keeps a plain PUBLISH behind the messages of an earlier script. Each node delivers a script's
 * messages when it applies the script, so a message that bypasses the log could arrive first. The
 * publisher therefore waits until the nodes with subscribers have applied that script.
 *
 * That only concerns the script's own client, and this node's other clients that publish to the
 * same channel, as the connections of a pool do. Peers are only asked when such a client publishes.
 */
import type { ClusterSubscribers, Destination } from '../../group/cluster-subscribers.js';
import type { Group } from '../../group/group.js';
import type { Origin } from '../../group/origin.js';
import type { PeerRpc } from '../../group/peer-rpc.js';
import type { Clock } from '../../ports.js';
import type { ClusterRpc } from '../cluster-rpc.js';

declare module '../../group/peer-rpc.js' {
  interface RpcMethods {
    /**
     * Waits until the node has delivered the scripts' messages up to a log index. Returns the index
     * up to which it has, which is lower if that takes too long.
     */
    'script-messages': { params: number; result: number };
  }
}

/** How long a PUBLISH waits for another node to deliver an earlier script's messages. */
export const scriptWaitMsMax = 1000;
/** For how many channels a node remembers the last script that published there. */
const scriptChannelsMax = 4096;
/** How much of each of those channels' names it keeps. */
const scriptChannelBytesMax = 256;

export interface ScriptOrderParts {
  readonly clock: Pick<Clock, 'after' | 'endOfIteration'>;
  readonly group: Pick<Group, 'appliedIndex' | 'hooks'>;
  readonly clusterListeners: Pick<ClusterSubscribers, 'nodesReached'>;
  readonly clusterRpc: Pick<ClusterRpc, 'register'>;
  readonly peerRpc: Pick<PeerRpc, 'call'>;
  readonly publishers: { wakeSoon(): void };
}

interface Peer {
  /** The log index up to which the peer is known to have delivered the scripts' messages. */
  index: number;
  isAsked: boolean;
  /** False if its last answer was late or missing. */
  isWorthWaitingFor: boolean;
}

export class ScriptOrder {
  /** The log index of each client's last script that published a message. */
  private readonly byClient = new WeakMap<Origin, number>();
  /** The same by channel, with the least recently used first. */
  private readonly byChannel = new Map<string, number>();
  /** The index that each waiting client needs. Other clients' later scripts mustn't raise it. */
  private readonly awaited = new WeakMap<Origin, number>();
  private readonly peers = new Map<string, Peer>();
  /** The index of the first script whose messages this node itself has yet to deliver. */
  private undeliveredIndex = Number.POSITIVE_INFINITY;

  constructor(private readonly parts: ScriptOrderParts) {
    parts.clusterRpc.register({ 'script-messages': (index) => this.whenDelivered(index) });
  }

  /** False until a script of one of this node's clients has published a message. */
  get isInUse(): boolean {
    return this.byChannel.size > 0;
  }

  /** Called while the script is being applied. */
  published({ channel }: Destination): void {
    const { hooks, appliedIndex } = this.parts.group;
    if (hooks.applyingOrigin === null) return;
    const index = appliedIndex + 1;
    const { byChannel } = this;
    this.undeliveredIndex = Math.min(this.undeliveredIndex, index);
    this.byClient.set(hooks.applyingOrigin, index);
    const key = keyOf(channel);
    byChannel.delete(key);
    byChannel.set(key, index);
    if (byChannel.size > scriptChannelsMax) {
      byChannel.delete(byChannel.keys().next().value!);
    }
  }

  /** Called when this node has delivered the messages of all scripts that it has applied. */
  delivered(): void {
    this.undeliveredIndex = Number.POSITIVE_INFINITY;
    this.parts.publishers.wakeSoon();
  }

  /** Returns whether a message could overtake a script's. If so, publishers are woken later. */
  mustWait(client: Origin, messages: readonly Destination[]): boolean {
    const later = (index: number, { channel }: Destination) =>
      Math.max(index, this.byChannel.get(keyOf(channel)) ?? 0);
    const ofChannels = this.awaited.get(client) ?? messages.reduce(later, 0);
    const index = Math.max(this.byClient.get(client) ?? 0, ofChannels);
    if (index === 0) return false;
    const mustWait = messages.some((message) => this.isUndelivered(index, message));
    if (mustWait) this.awaited.set(client, index);
    else this.awaited.delete(client);
    return mustWait;
  }

  /** Returns whether a subscriber of `message` may lack the scripts' messages up to `index`. */
  private isUndelivered(index: number, message: Destination): boolean {
    let isUndelivered = index >= this.undeliveredIndex;
    for (const id of this.parts.clusterListeners.nodesReached(message)) {
      const peer = this.peers.get(id) ?? { index: 0, isAsked: false, isWorthWaitingFor: true };
      if (peer.index >= index) continue;
      this.peers.set(id, peer);
      if (!peer.isAsked) void this.ask(id, peer, index);
      isUndelivered ||= peer.isWorthWaitingFor;
    }
    return isUndelivered;
  }

  private async ask(id: string, peer: Peer, index: number): Promise<void> {
    const { peerRpc, publishers } = this.parts;
    peer.isAsked = true;
    const answer = await peerRpc.call(id, 'script-messages', index, scriptWaitMsMax);
    peer.isAsked = false;
    peer.index = answer ?? peer.index;
    peer.isWorthWaitingFor = peer.index >= index;
    publishers.wakeSoon();
  }

  private async whenDelivered(index: number): Promise<number> {
    const { clock, group } = this.parts;
    const cancels: (() => void)[] = [];
    await new Promise<void>((done) => {
      cancels.push(group.hooks.whenApplied(index, done));
      cancels.push(clock.after(scriptWaitMsMax, done));
    });
    for (const cancel of cancels) cancel();
    const { appliedIndex } = group;
    // The messages of the entries so far are delivered at the end of this iteration.
    await new Promise<void>((done) => clock.endOfIteration(done));
    return appliedIndex;
  }
}

/** Long names are truncated to bound their memory, which at worst makes another message wait. */
function keyOf(channel: string): string {
  if (channel.length <= scriptChannelBytesMax) return channel;
  // A slice alone would keep the whole string alive.
  return Buffer.from(channel.slice(0, scriptChannelBytesMax), 'latin1').toString('latin1');
}
