/**
 * Relays Pub/Sub messages to one node of every other shard, in order and at most once. An
 * unreachable shard misses them, just as an unreachable member of a cluster does.
 */
import type { PublishedMessage } from '../../../group/cluster-subscribers.js';
import { otherShards, type Shard, shardOf } from '../../../statemachine/api/shards.js';
import { shardLimits } from '../limits.js';
import { expected, type ShardLog } from '../shard-log.js';
import type { PeerConnection, PeerConnections } from './peer-connections.js';

/** Approximate memory of a waiting message in addition to its bytes. */
const overheadBytes = 200;

interface Outbox {
  connection: PeerConnection | null;
  /** The unsent messages, as alternating channels and payloads. */
  words: Buffer[];
  /** Total size of the unsent messages, and of those that are sent but not yet acknowledged. */
  bytes: number;
}

export class MessageRelay {
  /** Number of messages that another shard may have missed. */
  dropped = 0;
  private readonly outboxes = new Map<string, Outbox>();

  constructor(
    private readonly log: ShardLog,
    private readonly peers: PeerConnections,
  ) {}

  readonly relay = ({ channel, payload }: PublishedMessage): void => {
    const { state } = this.log;
    if (state === null || state.isRestored) return;
    const words = [Buffer.from(channel, 'latin1'), Buffer.from(payload)];
    for (const shard of otherShards(state)) {
      const outbox = this.outboxes.get(shard.id) ?? { connection: null, words: [], bytes: 0 };
      this.outboxes.set(shard.id, outbox);
      if (outbox.bytes > shardLimits.relayedBytesMax) {
        this.dropped++;
        continue;
      }
      const isIdle = outbox.bytes === 0;
      outbox.words.push(...words);
      outbox.bytes += channel.length + payload.length + overheadBytes;
      if (isIdle) void this.send(shard, outbox);
    }
  };

  /**
   * Drains the outbox. The messages that are published during one round trip form the next batch.
   */
  private async send(shard: Shard, outbox: Outbox): Promise<void> {
    while (outbox.bytes > 0) {
      const { words, bytes } = outbox;
      outbox.words = [];
      try {
        if (outbox.connection?.isClosed !== false) {
          outbox.connection = await this.peers.connect(
            shardOf(this.log.known(), shard.id) ?? shard,
          );
        }
        await outbox.connection.write(['PUBLISH', ...words]);
      } catch (error) {
        expected(error);
        outbox.connection?.close();
        this.dropped += words.length / 2;
      }
      outbox.bytes -= bytes;
    }
  }
}
