/**
 * Passes published messages to one node of each other shard: at most once, and in their order.
 * A shard that cannot be reached misses them, like a member.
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
  /** Channel and payload of each message that is not sent yet. */
  words: Buffer[];
  /** Size of these, and of those without an answer. */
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

  /** The messages that arrive during one round trip form the next batch. */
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
