/** Tells readers which shard has answered, because positions of two logs cannot be compared. */

import type { Group } from '../../group/group.js';
import { redisShardId } from '../../group/nodes.js';
import type { Args } from '../../resp/args.js';
import { isAlone, slotOf, tokenEpoch } from '../../statemachine/api/shards.js';

export class ShardLabel {
  /** A cache of this shard's internal ID (`own`), and the form that clients see (`shown`). */
  private known = { own: '', shown: '' };

  constructor(private readonly group: Pick<Group, 'state'>) {}

  /** The id that CLUSTER MYSHARDID returns, or null unless the cluster is a shard. */
  get id(): string | null {
    const internalId = this.group.state.shards.state?.id;
    if (internalId === undefined) return null;
    if (internalId !== this.known.own)
      this.known = { own: internalId, shown: redisShardId(internalId) };
    return this.known.shown;
  }

  /**
   * Returns the suffix to the log position that a command such as TGCACHE GET reports for the key
   * in argument `at`.
   *
   * Once there is a second shard, the suffix is `@SHARD@EPOCH`, so that clients can't compare
   * positions from different logs.
   *
   * `shard disable` turns a shard back into an ordinary cluster, whose suffix is normally empty.
   * But a lock's fencing token, a number that must grow each time the lock is granted, still
   * includes the epoch. So a lock requests the suffix `@@EPOCH` by passing its key twice, as in
   * `TGCACHE GET key key`, which needs no extra permission.
   */
  suffixFor(args: Args, at: number): string {
    const { state, formerEpoch, keyspace } = this.group.state.shards;
    if (isAlone(state) && (args.count !== at + 2 || args.text(at) !== args.text(at + 1))) return '';
    const slot = slotOf(args.bytes, args.start(at), args.end(at));
    if (!isAlone(state)) return keyspace.slots.shard!.positionSuffix(slot);
    const epoch = state === null ? formerEpoch : tokenEpoch(state, slot);
    return epoch > 1 ? `@@${epoch}` : '';
  }
}
