/**
 * Follows the relays' messages in a near cache's feeds, and dates their proofs by this process's
 * clock. A relay only queries the database after its `begun` message has been acknowledged. So that
 * query came later than any feed request whose reply didn't include the message yet.
 */
import { elapsedMs } from '../clock.js';
import type { FeedEntry } from '../feed-entries.js';
import type { Keyspace } from '../keyspace.js';
import { sourceKeys } from '../library-keys.js';
import type { ShardId } from '../shards/shard-feeds.js';
import { bounded } from '../waiting.js';
import {
  type Message,
  onlyShard,
  type PassOrigin,
  parseMessage,
  parseOrigin,
  recordLocations,
  shardsOf,
} from './records.js';

/** Maps each shard to its `proven` message, whose text starts with the pass's ID. */
export type Proof = ReadonlyMap<string, Message>;

/** A finished pass. It counts as a proof once `accept` is called. */
export interface Candidate {
  /** Null if the relay didn't report it. */
  readonly origin: PassOrigin | null;
  readonly accept: () => void;
}

interface Pass {
  atMs: number;
  origin?: PassOrigin;
  readonly begunIn: Set<string>;
  readonly proof: Map<string, Message>;
}

const never = Number.NEGATIVE_INFINITY;
/** How many passes, and how many of this process's requests for a pass, are remembered. */
const rememberedMax = 128;

export class Proofs {
  /** The feeds have reported all invalidations that were committed before this time. */
  provenAtMs = never;
  /** The newest proof. Null if there was none since the last break of a feed. */
  newest: Proof | null = null;
  /** What `newest` is about. */
  newestOrigin: PassOrigin | null = null;
  /**
   * Counts feed interruptions. During any of them, the cluster may have lost writes or moved keys.
   */
  breaks = 0;
  private readonly passes = new Map<string, Pass>();
  /** When the request for the last mark of each feed was sent. */
  private readonly markedAtMs = new Map<ShardId, number>();
  private readonly asksSentAtMs = new Map<string, number>();
  /**
   * For each feed, when this process sent the last request for a pass that the feed has reported.
   */
  private readonly askedAtMs = new Map<ShardId, number>();
  private readonly waiters = new Set<() => void>();

  constructor(
    private readonly keyspace: Keyspace,
    private readonly onMessage: (message: Message) => void,
    private readonly onCandidate: (candidate: Candidate) => void,
  ) {}

  /** The ids of the last passes in this cluster. */
  get recentPasses(): string[] {
    return [...this.passes.keys()];
  }

  /** The time up to which all feeds that carry messages are known to work. */
  get followedAtMs(): number {
    const shards = this.shards;
    if (shards[0] === onlyShard) return Math.max(never, ...this.markedAtMs.values());
    return Math.min(...shards.map((shard) => this.markedAtMs.get(shard) ?? never));
  }

  /** Call after the near cache has applied these entries. */
  take(received: readonly FeedEntry[], sentAtMs: number, feed: ShardId): void {
    for (const { event, key } of received) {
      if (event === 'mark') this.markedAtMs.set(feed, sentAtMs);
      const message = event === 'append' ? parseMessage(this.keyspace.keyOf(key!)) : null;
      if (message !== null) this.takeMessage(message, feed);
    }
  }

  /** Call when a feed may have missed changes. */
  broke(feed: ShardId): void {
    this.breaks++;
    this.newest = null;
    this.markedAtMs.delete(feed);
    this.askedAtMs.delete(feed);
    for (const { begunIn, proof } of this.passes.values()) {
      begunIn.clear();
      proof.clear();
    }
    this.wake();
  }

  /**
   * Call before sending the `asked` message with this ID. If the feed reports a `begun` message
   * after that one, its pass must have queried the database later than now.
   */
  asking(id: string): void {
    remember(this.asksSentAtMs, id, elapsedMs());
  }

  hasBegun(pass: string): boolean {
    return this.shards.every((shard) => this.passes.get(pass)?.begunIn.has(shard));
  }

  hasEnded(pass: string): boolean {
    return this.shards.every((shard) => this.passes.get(pass)?.proof.has(shard));
  }

  /** Waits for a condition, which is checked at each `wake`. Returns false after `ms`. */
  async until(
    condition: () => boolean,
    bounds: { ms: number; keepsProcess: boolean },
  ): Promise<boolean> {
    if (condition()) return true;
    let check!: () => void;
    const met = new Promise<boolean>((resolve) => {
      check = () => condition() && resolve(true);
    });
    this.waiters.add(check);
    const isMet = (await bounded(met, bounds)) === true;
    this.waiters.delete(check);
    return isMet;
  }

  wake(): void {
    for (const check of this.waiters) check();
  }

  private get shards(): string[] {
    return shardsOf(recordLocations(this.keyspace));
  }

  private takeMessage(message: Message, feed: ShardId): void {
    const { key, kind, text } = message;
    // `sourceKeys` is the record's key if there is only one. Otherwise, keys end in their shard's
    // ID.
    const shard = key === sourceKeys ? onlyShard : String(feed);
    // Ignore a message from the wrong shard. A relay that hasn't heard of a slot migration yet
    // writes one shard's record to another.
    if (!key.endsWith(shard)) return;
    const askedAtMs = kind === 'asked' ? this.asksSentAtMs.get(text) : undefined;
    if (askedAtMs !== undefined) this.askedAtMs.set(feed, askedAtMs);
    if (kind === 'begun') this.takeBegin(text, shard, feed);
    if (kind === 'origin') this.takeOrigin(...parseOrigin(text));
    if (kind === 'proven') this.takeProof(message, shard);
    this.onMessage(message);
    this.wake();
  }

  private takeBegin(id: string, shard: string, feed: ShardId): void {
    const pass = this.passes.get(id) ?? { atMs: never, begunIn: new Set(), proof: new Map() };
    remember(this.passes, id, pass);
    pass.begunIn.add(shard);
    const earlier = [this.markedAtMs, this.askedAtMs].map((times) => times.get(feed) ?? never);
    pass.atMs = Math.max(pass.atMs, ...earlier);
  }

  private takeOrigin(id: string, origin: PassOrigin): void {
    const pass = this.passes.get(id);
    if (pass !== undefined) pass.origin = origin;
  }

  private takeProof(message: Message, shard: string): void {
    const id = message.text.split('.')[0]!;
    const pass = this.passes.get(id);
    if (!pass?.begunIn.has(shard)) return;
    pass.proof.set(shard, message);
    if (!this.hasEnded(id)) return;
    const [{ atMs, origin = null }, { breaks }, proof] = [pass, this, new Map(pass.proof)];
    const accept = () => {
      if (atMs < this.provenAtMs || breaks !== this.breaks) return;
      this.provenAtMs = atMs;
      this.newest = proof;
      this.newestOrigin = origin;
    };
    this.onCandidate({ origin, accept });
  }
}

function remember<Value>(map: Map<string, Value>, id: string, value: Value): void {
  map.set(id, value);
  if (map.size > rememberedMax) map.delete(map.keys().next().value!);
}
