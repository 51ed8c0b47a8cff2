/** The subscriptions of one client. */
import type { SubscriptionKind } from '../../group/cluster-subscribers.js';
import type { Push } from '../../resp/push.js';
import type { User } from '../acl/user.js';

export interface Subscriber {
  readonly protocol: 2 | 3;
  readonly isEncrypted: boolean;
  readonly user: User;
  readonly subscriptions: Subscriptions;
  /** True while its unsent messages exceed the small amount of memory that any client may use. */
  readonly hasBacklog: boolean;
  push(message: Push): void;
  pushInTurn(message: Push): void;
  readonly undeliveredBytes: number;
}

/**
 * Stores each subscription with the user who made it, because the client may have logged in as
 * another user since.
 */
export class Subscriptions {
  readonly channels = new Map<string, User>();
  readonly patterns = new Map<string, User>();
  /** The shard channels of SSUBSCRIBE. */
  readonly shards = new Map<string, User>();
  /** True if the client has a subscription. add() and remove() maintain it. */
  any = false;

  /** The count in the replies to SUBSCRIBE and PSUBSCRIBE. */
  get count(): number {
    return this.channels.size + this.patterns.size;
  }

  add(kind: SubscriptionKind, name: string, user: User): void {
    this[kind].set(name, user);
    this.any = true;
  }

  remove(kind: SubscriptionKind, name: string): void {
    this[kind].delete(name);
    this.any = this.count > 0 || this.shards.size > 0;
  }

  areAllowed(changed: ReadonlySet<User>): boolean {
    if (!this.any) return true;
    const { channels, patterns, shards } = this;
    const mayKeep =
      (isPattern: boolean) =>
      ([name, user]: readonly [string, User]) =>
        !changed.has(user) || user.maySubscribe(name, isPattern);
    return [...channels, ...shards].every(mayKeep(false)) && [...patterns].every(mayKeep(true));
  }
}
