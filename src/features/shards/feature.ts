/** Shards: several clusters that divide the hash slots among them. */

import type { Extension } from '../../server/extension.js';
import type { Server } from '../../server/server.js';
import { newsOf, shardSweepSpec } from '../../statemachine/api/shards.js';
import type { FeatureHost } from '../feature.js';
import type { HttpFeature } from '../http/http-feature.js';
import { setupOf } from './joining.js';
import { LeaderTask } from './leader-task.js';
import { shardMetrics } from './metrics.js';
import { moveCommands } from './moves/move-commands.js';
import { Mover } from './moves/mover.js';
import { factsAsTarget } from './moves/target-check.js';
import { OwnFacts } from './own-facts.js';
import { MessageRelay } from './peers/message-relay.js';
import { NewsExchange } from './peers/news-exchange.js';
import { PeerCommands } from './peers/peer-commands.js';
import { PeerConnections } from './peers/peer-connections.js';
import type { Answers } from './peers/questions.js';
import { Router } from './router.js';
import { shardRoutes } from './routes.js';
import type { ShardsStatus } from './shapes/shards.js';
import { shardCommand } from './shard-command.js';
import { ShardLog } from './shard-log.js';
import { movesRequest, ownReport, statusOfAll } from './status.js';

export interface ShardParts extends Extension {
  readonly log: ShardLog;
  readonly mover: Mover;
  readonly news: NewsExchange;
  readonly messages: MessageRelay;
  status(): Promise<ShardsStatus>;
}

export const shards: HttpFeature<ShardParts> = {
  create,
  routes: shardRoutes,
  metrics: ({ server, parts }) => shardMetrics(server, parts),
};

function create({ server, machine, config, logger }: FeatureHost): ShardParts {
  const log = new ShardLog(server);
  const clusterSecret = config.settings.get('cluster-secret');
  const peers = new PeerConnections({ ...server, log, machine, clusterSecret });
  const facts = new OwnFacts(server);
  const mover = new Mover({ ...server, log, peers, logger });
  const parts = { ...server, log, peers, facts, mover };
  const news = new NewsExchange(parts);
  const messages = new MessageRelay(log, peers);
  const describing = new LeaderTask(parts, {
    name: 'describing this shard',
    isNeeded: (state) => !state.isRestored && facts.differFrom(state),
    run: () => log.apply('describe', { facts: facts.present() }),
  });
  const sweeping = new LeaderTask(parts, {
    name: 'deleting the keys of other shards',
    isNeeded: ({ leftovers }) => leftovers.length > 0,
    run: () => log.write(shardSweepSpec),
  });
  const check = () => {
    if (log.state === null) return;
    for (const task of [describing, sweeping, mover.task, news]) task.check();
  };
  const router = new Router(server);
  server.sharedSettings.onSettings(() => {
    const { state } = log;
    server.extensions.router = state && router;
    server.pubsub.toOtherShards = state && messages.relay;
    if (state === null) return;
    router.use(state);
    closeForeignChannels(server);
    check();
  });
  const answers: Answers = {
    async news(told) {
      if (told !== null) await log.learn(told);
      return newsOf(log.known());
    },
    report: () => ownReport(parts),
    target: () => factsAsTarget(server),
    setup: () => setupOf(parts),
  };
  return {
    ...{ log, mover, news, messages },
    status: () => statusOfAll(parts),
    subcommands: [shardCommand(parts), ...new PeerCommands({ ...parts, answers }).specs],
    clusterSubcommands: moveCommands(parts),
    answers: { [movesRequest]: () => log.state && mover.statuses(log.state) },
    checks: [check],
    stop() {
      log.stop();
      peers.stop();
    },
  };
}

function closeForeignChannels({ pubsub, group }: Server): void {
  const { slots } = group.keyspace();
  for (const name of [...pubsub.names('shards')]) {
    if (!slots.serves(Buffer.from(name, 'latin1'), 0, name.length)) pubsub.closeShardChannel(name);
  }
}
