/**
 * Syncs the shared users between shards. Two shards compare their stamps and both end up with the
 * newer state. Confirming a change repeats this with every shard.
 */
import type { Clock } from '../../../ports.js';
import {
  activeOrderer,
  appointed,
  isSameEpoch,
  ownShard,
  restoredError,
  type Shard,
  type Sharing,
  type Stamp,
  type Standing,
  shardOf,
  silentShards,
  unconfirmed,
} from '../../../statemachine/api/shards.js';
import { shardLimits } from '../limits.js';
import type { SharingMessage } from '../peers/methods.js';
import type { Destination, PeerConnection, PeerConnections } from '../peers/peer-connections.js';
import { expected, ShardError, type ShardLog } from '../shard-log.js';
import type { SharedStore } from './shared-store.js';

export interface ExchangeParts {
  readonly log: ShardLog;
  readonly peers: PeerConnections;
  readonly clock: Clock;
  readonly store: SharedStore;
}

/** A shard that hasn't confirmed a change. */
export interface Missing {
  readonly id: string;
  readonly name: string;
  readonly reason: string;
}

export interface Confirmations {
  readonly answers: readonly Standing[];
  readonly missing: readonly Missing[];
}

/** Throws if this shard is restored or removed, and so can't take part in changes. */
export function checkMember({ news }: Standing): void {
  if (news.isRestored) throw new ShardError(restoredError);
  if (ownShard(news).isRemoved) throw new ShardError('ERR this shard was removed: ask another');
}

export class SharingExchange {
  constructor(private readonly parts: ExchangeParts) {}

  /** Handles another shard's sync request. If `told` is null, it only reports our stamp. */
  async answer(told: SharingMessage | null): Promise<SharingMessage> {
    const { store } = this.parts;
    if (told !== null) await store.take(told);
    return store.messageFor(told?.standing ?? null, told?.isRepair ?? false);
  }

  /**
   * Syncs with another shard, and returns its resulting state. The first round trip fetches what we
   * lack and reveals what it lacks, and a second one sends that if necessary.
   */
  async sync(other: PeerConnection, { isRepair = false } = {}): Promise<Standing> {
    const { store } = this.parts;
    const send = async (message: SharingMessage) => {
      const answer = await other.ask('sharing', message, shardLimits.shardWriteMs);
      await store.take(answer);
      return answer.standing;
    };
    const first = await send(store.messageFor(null, isRepair));
    const next = store.messageFor(first, isRepair);
    return next.update === null ? first : send(next);
  }

  /**
   * Syncs with every shard until its state satisfies `confirms`, and lists the shards for which
   * that didn't happen.
   */
  async confirm(confirms: (sharing: Sharing) => boolean): Promise<Confirmations> {
    const { store, peers, log, clock } = this.parts;
    const untilMs = clock.monotonicMs() + shardLimits.sharingWaitMs;
    const first = store.standing;
    const answers = new Map<string, Standing>();
    // For each shard that we've asked, this has the reason to report if it ends up unconfirmed. Our
    // own shard gets an entry up front, so that it is never asked.
    const reasons = new Map<string, string>();
    const ask = async (shard: Shard) => {
      const answer = await peers.using(shard, (other) => this.sync(other)).catch(expected);
      if (answer instanceof ShardError) return void reasons.set(shard.id, answer.reason);
      answers.set(shard.id, answer);
      const why = answer.news.isRestored
        ? "needs 'tgcache-node shard repair'"
        : 'has another state';
      reasons.set(shard.id, `the shard ${shard.name} ${why}`);
    };
    for (reasons.set(first.news.id, 'this shard has another state'); ; ) {
      const shards = unconfirmed([first, store.standing, ...answers.values()], confirms);
      const unasked = shards.filter(({ id }) => !reasons.has(id));
      const silent = [first.news.id, ...silentShards(log.known())];
      const awaited = shards.filter(({ id }) => !silent.includes(id));
      const mayWait =
        clock.monotonicMs() < untilMs &&
        !log.isStopped &&
        isSameEpoch(store.sharing, first.sharing);
      if (unasked.length > 0) await Promise.all(unasked.map(ask));
      else if (awaited.length > 0 && mayWait) {
        await log.nextChange(shardLimits.shardRetryMs);
        await Promise.all(awaited.map(ask));
      } else {
        const missing = shards.map(({ id, name }) => ({ id, name, reason: reasons.get(id)! }));
        return { answers: [...answers.values()], missing };
      }
    }
  }

  /**
   * Makes `to` the ordering shard by starting a new epoch. `answers` are the states that sync()
   * returned for other shards. The caller must have synced with them first, so that the epoch
   * starts from the newest state. If possible, the current ordering shard starts the epoch, because
   * it may be ordering a change right now. `destinations` overrides the shards' known addresses, by
   * ID.
   */
  async passRole(
    to: string,
    answers: readonly Standing[],
    destinations: ReadonlyMap<string, Destination> = new Map(),
  ): Promise<void> {
    const { store, peers, log } = this.parts;
    const active = activeOrderer(store.sharing, answers);
    if (active === null) await store.write((own) => [appointed(own, to, store.unixMs)]);
    else {
      await peers.using(
        destinations.get(active) ?? shardOf(log.known(), active)!,
        async (other) => {
          await other.ask('appoint', to, shardLimits.shardWriteMs);
          await this.sync(other);
        },
      );
    }
  }

  /** The ordering shard's side of `passRole`. */
  appoint(to: string): Promise<Stamp> {
    const { store } = this.parts;
    return store.write((own) => {
      checkMember(own);
      if (own.sharing.orderer === own.news.id) return [appointed(own, to, store.unixMs)];
      throw new ShardError('TRYAGAIN the ordering role has been passed on meanwhile');
    });
  }
}
