/**
 * A shard's metrics and health findings. Those about migrations and other shards are only reported
 * by the leader, because only the leader has that information.
 */
import { finding } from '../../group/findings.js';
import type { Finding } from '../../group/node-reports.js';
import type { Server } from '../../server/server.js';
import {
  countSlots,
  HASH_SLOTS,
  otherShards,
  ownShard,
  ownSlots,
  type ShardState,
  slotsOf,
} from '../../statemachine/api/shards.js';
import { counter, gauge, type Metric, type Samples } from '../http/metric.js';
import type { Mover } from './moves/mover.js';
import type { MessageRelay } from './peers/message-relay.js';
import type { NewsExchange } from './peers/news-exchange.js';
import { type SetupParts, setupDigest } from './setup/own-setup.js';
import type { ShardLog } from './shard-log.js';
import type { ShardName } from './shard-name.js';

interface Parts {
  readonly log: ShardLog;
  readonly shardName: ShardName;
  readonly mover: Mover;
  readonly news: NewsExchange;
  readonly messages: MessageRelay;
}

function unservedSlots({ owners, isRestored, id }: ShardState, news: NewsExchange): number {
  return countSlots((isRestored ? [id] : news.silent).flatMap((each) => slotsOf(owners, each)));
}

/** Reports unavailable slots. */
export function shardFindings({ asLeader }: ShardLog, news: NewsExchange): Finding[] {
  if (asLeader === null) return [];
  const count = unservedSlots(asLeader, news) + countSlots(asLeader.contested ?? []);
  return count === 0
    ? []
    : [
        finding(
          'unserved-slots',
          null,
          `${count} of the slots may be unavailable: their shard can't be reached, has no leader ` +
            'or needs repair.',
        ),
      ];
}

export function shardMetrics(
  server: SetupParts & Pick<Server, 'clock' | 'live'>,
  { log, mover, news, messages, shardName }: Parts,
): Metric[] {
  const { clock, group, live } = server;
  const samplesOf = (state: ShardState | null, read: (state: ShardState) => number): Samples =>
    state && [[read(state), { shard: ownShard(state).name }]];
  const { state, asLeader } = log;
  return [
    gauge(
      'shard_slots',
      'Hash slots owned by this shard.',
      samplesOf(state, (own) => countSlots(ownSlots(own))),
    ),
    gauge(
      'shard_slots_to_move',
      'Hash slots still to be migrated to other shards.',
      samplesOf(asLeader, ({ moves }) =>
        countSlots(moves.flatMap(({ isOver, left }) => (isOver ? [] : left))),
      ),
    ),
    gauge(
      'shard_move_idle_seconds',
      'Time since migrations from this shard last made progress; 0 if none is running.',
      samplesOf(asLeader, (own) => {
        const moves = mover.statuses(own);
        if (!moves.some((move) => move.state === 'running')) return 0;
        const lastMs = Math.max(...moves.map(({ updatedMs }) => updatedMs));
        return Math.max(0, clock.wallMs() - lastMs) / 1000;
      }),
    ),
    gauge(
      'shard_unserved_slots',
      'Hash slots whose shard does not answer, has no leader, or needs a repair.',
      group.isLeader && shardName.isUnassigned
        ? [[HASH_SLOTS, { shard: live.shardName }]]
        : samplesOf(asLeader, (known) => unservedSlots(known, news)),
    ),
    gauge(
      'shard_contested_slots',
      'Hash slots that this shard has stopped serving, because another one claims them too.',
      samplesOf(state, ({ contested = [] }) => countSlots(contested)),
    ),
    gauge(
      'shards_with_other_users',
      "Other shards whose users differ from this shard's.",
      samplesOf(
        asLeader,
        (own) => otherShards(own).filter(({ users }) => users !== ownShard(own).users).length,
      ),
    ),
    gauge(
      'shards_with_other_setup',
      "Other shards whose functions or settings differ from this shard's.",
      samplesOf(asLeader, () => countOthers(news.setupDigests, setupDigest(server))),
    ),
    counter(
      'shard_dropped_messages',
      'Published messages that another shard may have missed.',
      samplesOf(state, () => messages.dropped),
    ),
  ];
}

function countOthers(digests: readonly string[], own: string): number {
  return digests.filter((digest) => digest !== own).length;
}
