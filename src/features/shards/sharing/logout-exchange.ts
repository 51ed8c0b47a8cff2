/**
 * Sends console logouts to the other shards, which may be running requests and jobs for those
 * logins. A logout is never undone, so it doesn't have to go through the ordering shard.
 */

import { changeRefusal } from '../../../group/refusals.js';
import type { SettingPairs } from '../../../group/shared-settings.js';
import { Args } from '../../../resp/args.js';
import type { Server } from '../../../server/server.js';
import { answeringShards } from '../../../statemachine/api/shards.js';
import { shardLimits } from '../limits.js';
import type { PeerConnection, PeerConnections } from '../peers/peer-connections.js';
import { expected, ShardError, type ShardLog } from '../shard-log.js';

interface LogoutParts extends Pick<Server, 'acl' | 'clock' | 'group'> {
  readonly log: ShardLog;
  readonly peers: PeerConnections;
}

export class LogoutExchange {
  private readonly sent = new WeakMap<PeerConnection, ReadonlySet<string>>();

  constructor(private readonly parts: LogoutParts) {}

  /** Sends the logouts that this connection has not carried yet. */
  async send(other: PeerConnection): Promise<void> {
    const { own } = this.parts.acl.logouts;
    const unsent = own.filter(([id]) => !this.sent.get(other)?.has(id));
    if (unsent.length === 0) return;
    await other.ask('logouts', unsent, shardLimits.shardWriteMs);
    this.sent.set(other, new Set(own.map(([id]) => id)));
  }

  /** Shards that don't answer will receive the logouts later, along with the leader's news. */
  async sendToAll(): Promise<void> {
    const { log, peers } = this.parts;
    const shards = log.state === null ? [] : answeringShards(log.state);
    await Promise.all(
      shards.map((shard) => peers.using(shard, (other) => this.send(other)).catch(expected)),
    );
  }

  /** Stores the logouts that another shard has sent. */
  async take(logouts: SettingPairs): Promise<true> {
    const { acl, clock, group } = this.parts;
    const outcome = await acl.share(() => acl.logouts.addOfShard(logouts, clock.wallMs()));
    if (outcome !== null) throw new ShardError(changeRefusal(outcome, group, new Args()));
    return true;
  }
}
