/**
 * Applies a client's change to users, tokens or settings on every shard. The ordering shard logs it
 * first, and the client's node then syncs all other shards before it replies.
 */

import type { SettingPairs } from '../../../group/shared-settings.js';
import { ifUnchanged } from '../../../group/shared-settings.js';
import type { AclOutcome, ChangeRoute } from '../../../server/acl/acl-changes.js';
import type { Server } from '../../../server/server.js';
import { policyFlags, policySetting } from '../../../statemachine/api/admission.js';
import {
  hasChange,
  isSameEpoch,
  ordered,
  restoredError,
  type Stamp,
  shardOf,
  silentShards,
} from '../../../statemachine/api/shards.js';
import { shardLimits } from '../limits.js';
import type { ShardMethods } from '../peers/methods.js';
import type { PeerConnection } from '../peers/peer-connections.js';
import { expected, ShardError } from '../shard-log.js';
import { changesBetween, isSharedByShards, sharingSetting } from './shared-store.js';
import { checkMember, type ExchangeParts, type SharingExchange } from './sharing-exchange.js';

interface ChangeParts extends ExchangeParts, Pick<Server, 'sharedSettings'> {
  readonly exchange: SharingExchange;
}

type OrderMethod = ShardMethods['order'];

const stampOf = ({ epoch, founder, version }: Stamp): Stamp => ({ epoch, founder, version });

/**
 * Returns the settings in `pairs` that differ from `present`.
 *
 * A newer eviction policy is stored as an older policy's name plus a flag. For example,
 * `allkeys-lru` is `allkeys-tlru` with `evicts-by-lru`. A change of policy includes all such flags,
 * even those that look unchanged here, because other shards' flags may differ. An older release
 * never sends a flag. And when a shard reaches the first level that supports a flag, it clears that
 * flag, so that the upgrade doesn't change its policy.
 */
export function changesToOrder(present: SettingPairs, pairs: SettingPairs): SettingPairs {
  const changes = new Map(changesBetween(present, pairs));
  const wanted = new Map(pairs);
  if (wanted.has(policySetting)) {
    for (const flag of policyFlags) changes.set(flag, wanted.get(flag) ?? '');
  }
  return [...changes];
}

/** A change's `basis` is the stamp of the state that it was computed from. */
export class OrderedChanges implements ChangeRoute {
  constructor(private readonly parts: ChangeParts) {}

  get reachesOtherShards(): boolean {
    return this.parts.store.isShared;
  }

  /**
   * Stores a change. An empty change, such as deleting a user that doesn't exist, takes the same
   * path as any other, because its result must be true on every shard too.
   */
  async store(pairs: SettingPairs): Promise<AclOutcome> {
    const { store, sharedSettings } = this.parts;
    const shared = pairs.filter(([name]) => isSharedByShards(name));
    if (!store.isShared || (shared.length === 0 && pairs.length > 0)) {
      if (pairs.length === 0) return null;
      // Including the stamp makes the write fail if sharing is turned on before it is logged.
      const guard = shared.length > 0 ? store.pairsOf([sharingSetting]) : [];
      return sharedSettings.changeSettings([...pairs, ...guard], ifUnchanged);
    }
    try {
      const stamp = await this.submit({ basis: stampOf(store.sharing), pairs: shared });
      if (stamp === null) return 'outdated';
      const localPairs = pairs.filter(([name]) => !isSharedByShards(name));
      const outcome =
        localPairs.length > 0 ? await sharedSettings.changeSettings(localPairs) : null;
      await this.confirm(stamp);
      if (outcome === null) return null;
      const names = localPairs.map(([name]) => name).join(', ');
      return { error: `UNCERTAIN the shared settings were changed, but perhaps not ${names}` };
    } catch (error) {
      return { error: expected(error).message };
    }
  }

  /**
   * Logs a change on the ordering shard. A failure is returned rather than thrown, so that the
   * caller can tell it from a lost response, whose outcome is unknown.
   */
  async order({ basis, pairs }: OrderMethod['params']): Promise<OrderMethod['result']> {
    const { store } = this.parts;
    let isOutdated = false;
    try {
      const stamp = await store.write((own) => {
        const changes = changesToOrder(store.pairsOf(pairs.map(([name]) => name)), pairs);
        const names = changes.map(([name]) => name);
        const next = ordered(own, basis, names);
        isOutdated = next === null;
        return next === null ? [own.sharing] : [next, changes];
      });
      return { stamp: isOutdated ? null : stampOf(stamp) };
    } catch (error) {
      return { error: expected(error).message };
    }
  }

  /**
   * Sends a change to the ordering shard. Returns its stamp, or null if it was computed from a
   * stale state and must be computed again.
   */
  private async submit(order: OrderMethod['params']): Promise<Stamp | null> {
    const { store, exchange } = this.parts;
    const { news, sharing } = store.standing;
    checkMember({ news, sharing });
    if (sharing.epoch === 0) {
      throw new ShardError(
        "TRYAGAIN this shard has not got the shared users yet; if 'tgcache-node shard share' was " +
          'interrupted, repeat it',
      );
    }
    if (sharing.orderer === news.id) return stampIn(await this.order(order));
    const other = await this.reachOrderer(order.basis);
    if (other === null) return null;
    try {
      const answer = await other.ask('order', order, shardLimits.shardWriteMs).catch((cause) => {
        throw new ShardError(
          `UNCERTAIN the ordering shard ${this.ordererName} has not answered ` +
            `(${expected(cause).reason}); the change may or may not take effect in all shards`,
        );
      });
      const stamp = stampIn(answer);
      // A failure is harmless: the next attempt or `confirm` will notice that this shard is behind.
      await exchange.sync(other).catch(expected);
      return stamp;
    } finally {
      other.close();
    }
  }

  /** Returns a connection to the ordering shard, or null if there is a newer state than `basis`. */
  private async reachOrderer(basis: Stamp): Promise<PeerConnection | null> {
    const { store, exchange, peers, log, clock } = this.parts;
    const untilMs = clock.monotonicMs() + shardLimits.sharingWaitMs;
    for (; hasChange(basis, store.sharing); await log.nextChange(shardLimits.shardRetryMs)) {
      const shard = shardOf(log.known(), store.sharing.orderer);
      if (shard === null || shard.isRemoved) throw this.noOrderer('it was removed');
      let other: PeerConnection | null = null;
      try {
        other = await peers.connect(shard);
        if ((await exchange.sync(other)).news.isRestored) throw new ShardError(restoredError);
        if (hasChange(basis, store.sharing)) return other;
        other.close();
        return null;
      } catch (error) {
        other?.close();
        const { message, reason } = expected(error);
        if (message === restoredError) throw this.noOrderer("it needs 'tgcache-node shard repair'");
        const isSilent = silentShards(log.known()).includes(shard.id) || log.isStopped;
        if (isSilent || clock.monotonicMs() >= untilMs) throw this.noOrderer(reason);
      }
    }
    return null;
  }

  private get ordererName(): string {
    const { log, store } = this.parts;
    return shardOf(log.known(), store.sharing.orderer)?.name ?? store.sharing.orderer;
  }

  private noOrderer(reason: string): ShardError {
    return new ShardError(
      `CLUSTERDOWN nothing was changed, because the shard ${this.ordererName} orders the ` +
        `changes of users and settings, and ${reason}. 'tgcache-node shard block' locks a user ` +
        "out without it, and 'shard appoint' passes its role on",
    );
  }

  /** Syncs the other shards, and throws unless all of them have the change. */
  private async confirm(stamp: Stamp): Promise<void> {
    const { store, exchange } = this.parts;
    const { missing } = hasChange(store.sharing, stamp)
      ? await exchange.confirm((sharing) => hasChange(sharing, stamp))
      : { missing: null };
    if (missing?.length === 0) return;
    if (!isSameEpoch(store.sharing, stamp)) {
      throw new ShardError(
        'UNCERTAIN the ordering role was passed on meanwhile; the change may or may not take ' +
          'effect in all shards',
      );
    }
    const which = missing?.map(({ name }) => `the shard ${name}`).join(' and ') ?? 'this shard';
    const reasons = missing?.map(({ reason }) => reason).join('; ') ?? 'its update has failed';
    throw new ShardError(
      `UNCERTAIN the change is stored, but not confirmed by ${which}; it will follow there, ` +
        `unless the ordering shard ${this.ordererName} is replaced before another one has it ` +
        `(${reasons})`,
    );
  }
}

function stampIn(answer: OrderMethod['result']): Stamp | null {
  if ('error' in answer) throw new ShardError(answer.error);
  return answer.stamp;
}
