/**
 * The gossip between shards. A leader keeps exchanging news with every other shard and logs
 * whatever is new to it. This also serves as the failure detector that marks a shard as silent.
 */
import type { Clock } from '../../../ports.js';
import {
  newsOf,
  otherShards,
  type ShardState,
  shardOf,
  sharesUsers,
  silentShards,
} from '../../../statemachine/api/shards.js';
import { LeaderTask, type TaskParts } from '../leader-task.js';
import { shardLimits } from '../limits.js';
import type { PeerConnection, PeerConnections } from './peer-connections.js';

interface ExchangeParts extends TaskParts {
  readonly clock: Clock;
  readonly peers: PeerConnections;
  readonly syncUsers: (other: PeerConnection) => Promise<unknown>;
}

interface Contact {
  readonly task: LeaderTask;
  connection: PeerConnection | null;
  /** Monotonic time of the shard's last answer as a serving shard, or of our first attempt. */
  servedAtMs: number;
  /** The digest from the shard's last news, once it has sent any. */
  setupDigest?: string;
  /** The monotonic time at which the shared users are next due to be synced. */
  syncAtMs: number;
}

export class NewsExchange {
  private readonly contacts = new Map<string, Contact>();

  constructor(private readonly parts: ExchangeParts) {}

  /** The IDs of the shards that haven't served for `silentShardMs`. Only the leader tracks this. */
  get silent(): readonly string[] {
    const sinceMs = this.parts.clock.monotonicMs() - shardLimits.silentShardMs;
    return [...this.contacts].flatMap(([id, { servedAtMs }]) => (servedAtMs < sinceMs ? [id] : []));
  }

  get setupDigests(): readonly string[] {
    return [...this.contacts.values()].flatMap(({ setupDigest }) => setupDigest ?? []);
  }

  check(): void {
    const state = this.parts.log.asLeader;
    if (state === null || state.isRestored) return;
    for (const { id } of otherShards(state)) if (!this.contacts.has(id)) this.begin(state, id);
  }

  private begin(known: ShardState, id: string): void {
    const task = new LeaderTask(this.parts, {
      name: 'exchanging news with another shard',
      isNeeded: (state) => shardOf(state, id)?.isRemoved === false,
      run: (state) => this.exchange(state, id, contact),
      end: () => {
        contact.connection?.close();
        this.contacts.delete(id);
      },
    });
    // A shard that the previous leader found silent stays silent until it answers.
    const servedAtMs = silentShards(known).includes(id)
      ? Number.NEGATIVE_INFINITY
      : this.parts.clock.monotonicMs();
    const contact: Contact = {
      task,
      connection: null,
      servedAtMs,
      syncAtMs: Number.NEGATIVE_INFINITY,
    };
    this.contacts.set(id, contact);
    task.check();
  }

  private async exchange(state: ShardState, id: string, contact: Contact): Promise<void> {
    const { peers, log, clock } = this.parts;
    if (contact.connection?.isClosed !== false) {
      contact.connection = await peers.connect(shardOf(state, id)!);
    }
    const { connection } = contact;
    const sent = log.known();
    const news = await connection.ask('news', newsOf(sent)).catch((error: unknown) => {
      connection.close();
      throw error;
    });
    if (!news.isRestored) contact.servedAtMs = clock.monotonicMs();
    contact.setupDigest = news.setupDigest;
    await log.learn(news);
    // A change to the users is sent to all shards by the node that received it from the client.
    // This periodic sync delivers it to any shard that the node couldn't reach.
    if ((sharesUsers(sent) || sharesUsers(news)) && clock.monotonicMs() >= contact.syncAtMs) {
      await this.parts.syncUsers(connection);
      contact.syncAtMs = clock.monotonicMs() + shardLimits.newsIntervalMs / 2;
    }
    const { owners, shards } = log.known();
    const hasNews = owners !== sent.owners || shards !== sent.shards;
    if (!hasNews) await log.nextChange(shardLimits.newsIntervalMs);
  }
}
