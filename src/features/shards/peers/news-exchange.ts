/** The leader exchanges news with each other shard, and logs what it did not know. */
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
  /** Brings both shards to the same users. */
  readonly syncUsers: (other: PeerConnection) => Promise<unknown>;
}

interface Contact {
  readonly task: LeaderTask;
  connection: PeerConnection | null;
  /** Monotonic time at which the shard last served, or at which this node began to ask. */
  servedAtMs: number;
  /** Stands for its functions and settings. Older releases send none. */
  setupDigest?: string | undefined;
  /** Monotonic time before which shared users are not compared again. */
  syncAtMs: number;
}

export class NewsExchange {
  private readonly contacts = new Map<string, Contact>();

  constructor(private readonly parts: ExchangeParts) {}

  /** The ids of the shards that have not served for some time. Only the leader knows them. */
  get silent(): readonly string[] {
    const sinceMs = this.parts.clock.monotonicMs() - shardLimits.silentShardMs;
    return [...this.contacts].flatMap(([id, { servedAtMs }]) => (servedAtMs < sinceMs ? [id] : []));
  }

  /** The last answers of the other shards about their functions and settings. */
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
    // A new leader continues with what the last one has found.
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
    // The node of a client passes its change on. This only catches up with what that has missed.
    if ((sharesUsers(sent) || sharesUsers(news)) && clock.monotonicMs() >= contact.syncAtMs) {
      await this.parts.syncUsers(connection);
      contact.syncAtMs = clock.monotonicMs() + shardLimits.newsIntervalMs / 2;
    }
    const { owners, shards } = log.known();
    const hasNews = owners !== sent.owners || shards !== sent.shards;
    if (!hasNews) await log.nextChange(shardLimits.newsIntervalMs);
  }
}
