/**
 * The operator commands for shared users: blocking and unblocking a user, appointing a new ordering
 * shard, and what must happen to the shared users when a shard leaves or is repaired.
 */
import type { HostPort } from '../../../net/host-port.js';
import type { Server } from '../../../server/server.js';
import {
  blocked,
  blockedUsers,
  type Census,
  hasChange,
  isCurrent,
  isMember,
  markOf,
  ordererAfter,
  otherShards,
  type Sharing,
  type Standing,
  sharesUsers,
  unblocked,
} from '../../../statemachine/api/shards.js';
import { shardLimits } from '../limits.js';
import type { OwnFacts } from '../own-facts.js';
import type { Destination } from '../peers/peer-connections.js';
import { ShardError } from '../shard-log.js';
import { notSharedError } from './shared-store.js';
import {
  checkMember,
  type ExchangeParts,
  type Missing,
  type SharingExchange,
} from './sharing-exchange.js';

interface OrderParts extends ExchangeParts, Pick<Server, 'acl'> {
  readonly facts: OwnFacts;
  readonly exchange: SharingExchange;
}

/** Lists the shards that haven't confirmed a command. It will reach them when they answer again. */
export interface OrderResult {
  readonly missing: readonly Missing[];
  /** Set if this shard is restored or removed, and so didn't contact any other shard. */
  readonly isAlone?: true;
}

/** The type of `CensusTaker.destinations`. */
type Destinations = ReadonlyMap<string, Destination>;

export class SharingOrders {
  constructor(private readonly parts: OrderParts) {}

  private async current(): Promise<Standing> {
    const { log, store } = this.parts;
    if (!sharesUsers(await log.current())) throw new ShardError(notSharedError);
    return store.standing;
  }

  /** Blocks a user on all shards. `asking` is the user who sent the command. */
  async block(user: string, asking: string): Promise<OrderResult> {
    const { store, acl } = this.parts;
    checkMember(await this.current());
    if (acl.find(user) === null) throw new ShardError('ERR there is no user with this name');
    if (user === asking) throw new ShardError('ERR a user cannot block itself: log in as another');
    const { blockedUsersMax } = shardLimits;
    await store.write(({ sharing }) => {
      const others = blockedUsers(sharing).filter((name) => name !== user);
      if (others.length < blockedUsersMax) return [blocked(sharing, user, store.unixMs)];
      throw new ShardError(`ERR ${blockedUsersMax} users are blocked already: unblock some first`);
    });
    return this.confirmMark(user, true);
  }

  /**
   * Unblocks a user on all shards. A restored or removed shard only unblocks the user for itself.
   * It needs that because a cluster can't stop being a shard while any user is blocked.
   */
  async unblock(user: string): Promise<OrderResult> {
    const { store, acl, exchange } = this.parts;
    const takesPart = isMember((await this.current()).news);
    // The block may not have reached this shard yet, so sync with the others first.
    if (takesPart && !blockedUsers(store.sharing).includes(user))
      await exchange.confirm(() => true);
    if (acl.find(user) === null && markOf(store.sharing, user) === 0) {
      throw new ShardError('ERR there is no user with this name');
    }
    await store.write(({ sharing }) => [unblocked(sharing, user)]);
    return takesPart ? this.confirmMark(user, false) : { missing: [], isAlone: true };
  }

  private async confirmMark(user: string, isBlocked: boolean): Promise<OrderResult> {
    const { store, exchange } = this.parts;
    const holds = (sharing: Sharing) => blockedUsers(sharing).includes(user) === isBlocked;
    const { missing } = await exchange.confirm(holds);
    if (holds(store.sharing)) return { missing };
    throw new ShardError(`TRYAGAIN the user was ${isBlocked ? 'unblocked' : 'blocked'} meanwhile`);
  }

  /**
   * Makes this the ordering shard. Every shard except the old ordering shard must answer, so that
   * no change that they have is lost.
   */
  async appoint(): Promise<OrderResult> {
    const { store, exchange } = this.parts;
    checkMember(await this.current());
    const { answers, missing } = await exchange.confirm(() => true);
    const own = store.standing;
    if (own.sharing.orderer === own.news.id) return { missing };
    const needed = missing.find(({ id }) => id !== own.sharing.orderer);
    if (needed !== undefined) {
      throw new ShardError(`ERR all but the ordering shard must answer, but ${needed.reason}`);
    }
    if (!isCurrent(own)) {
      throw new ShardError('ERR this shard has not got the shared users yet: appoint another');
    }
    await exchange.passRole(own.news.id, answers);
    const { sharing } = store;
    if (sharing.orderer !== own.news.id) throw new ShardError('TRYAGAIN the role is not here yet');
    return { missing: (await exchange.confirm((each) => hasChange(each, sharing))).missing };
  }

  /** Ensures that a remaining shard has the ordering role and all of our changes, or throws. */
  async beforeLeaving(): Promise<void> {
    const { store, exchange } = this.parts;
    if (!isCurrent(store.standing) || otherShards(store.standing.news).length === 0) return;
    let { answers, missing } = await exchange.confirm(() => true);
    const heir = answers.find(isCurrent);
    if (heir !== undefined && store.sharing.orderer === store.standing.news.id) {
      await exchange.appoint(heir.news.id);
      const { sharing } = store;
      ({ answers, missing } = await exchange.confirm((each) => hasChange(each, sharing)));
    }
    const { sharing } = store;
    const orderer = answers.find(({ news }) => news.id === sharing.orderer);
    if (orderer !== undefined && isCurrent(orderer) && hasChange(orderer.sharing, sharing)) return;
    const why = missing[0]?.reason ?? "none has yet; see 'tgcache-node shard appoint'";
    throw new ShardError(`TRYAGAIN another shard must order the changes of users, but ${why}`);
  }

  /** Returns true if no shard is current, so that the users will come from a backup. */
  async checkRepair({ all }: Census, destinations: Destinations): Promise<boolean> {
    const { store, peers } = this.parts;
    if (!all.some(sharesUsers)) return false;
    const asked = [...destinations.values()].map((destination) =>
      peers.using(destination, (other) => other.ask('sharing', null)),
    );
    const others = (await Promise.all(asked)).map(({ standing }) => standing);
    return ![store.standing, ...others].some(isCurrent);
  }

  /**
   * Adopts the newest surviving state and starts a new epoch, because a lost log may have ordered
   * further changes in the old one, and their messages may still arrive.
   */
  async repair(census: Census, destinations: Destinations): Promise<void> {
    const { store, exchange, peers } = this.parts;
    const { all, lost } = census;
    // A shard does this if it was restored. If some shards were lost and none was restored, the
    // surviving shards do it instead.
    const hasOnlyLosses = lost.length > 0 && all.every(({ isRestored }) => !isRestored);
    if (!all.some(sharesUsers) || !(store.standing.news.isRestored || hasOnlyLosses)) return;
    const answers = [];
    for (const destination of destinations.values()) {
      answers.push(
        await peers.using(destination, (other) => exchange.sync(other, { isRepair: true })),
      );
    }
    if (store.sharing.epoch === 0) await store.found();
    await exchange.passRole(ordererAfter(census, store.sharing), answers, destinations);
  }

  /**
   * Syncs with a restored shard at a new address. That shard has the users from its backup, and
   * this gives it the current ones, so that their current passwords and tokens work there too.
   */
  async syncWith(address: HostPort): Promise<void> {
    const { exchange, peers, facts } = this.parts;
    await this.current();
    const hasTls = facts.present().nodes[0]!.tls !== null;
    // We don't know whether the address is a TLS port. If this shard uses TLS, try that first.
    const nodes = (hasTls ? [address, null] : [null]).map((tls) => ({ ...address, tls }));
    const destination = { id: null, name: 'that was named', nodes };
    await peers.using(destination, (other) => exchange.sync(other, { isRepair: true }));
  }
}
