/**
 * The entry point of the shards feature, which lets several clusters divide the hash slots among
 * themselves. It creates the parts, and registers their commands, routes and background tasks.
 */

import type { Extension } from '../../server/extension.js';
import type { Server } from '../../server/server.js';
import { clusterSecrets } from '../../settings/cluster-secrets.js';
import { shardSweepSpec } from '../../statemachine/api/shards.js';
import type { FeatureHost } from '../feature.js';
import type { HttpFeature } from '../http/http-feature.js';
import { Checks } from './check/checks.js';
import type { NodeFindings } from './check/findings.js';
import { createForwarding, type Forwarding } from './forwarding/forwarding.js';
import { setupOf } from './joining.js';
import { LeaderTask } from './leader-task.js';
import { shardFindings, shardMetrics } from './metrics.js';
import { moveCommands } from './moves/move-commands.js';
import { Mover } from './moves/mover.js';
import { factsAsTarget, targetAnswers } from './moves/target-check.js';
import { OwnFacts } from './own-facts.js';
import { MessageRelay } from './peers/message-relay.js';
import type { ShardHandlers } from './peers/methods.js';
import { NewsExchange } from './peers/news-exchange.js';
import { PeerCommands } from './peers/peer-commands.js';
import { type PeerConnection, PeerConnections } from './peers/peer-connections.js';
import { Repairs } from './repairing.js';
import { Router } from './router.js';
import { shardRoutes } from './routes.js';
import { setupDigest } from './setup/own-setup.js';
import type { MoveStatus, ShardsStatus } from './shapes/shards.js';
import { shardCommand } from './shard-command.js';
import { ShardLog } from './shard-log.js';
import { ShardName } from './shard-name.js';
import { createSharing } from './sharing/sharing-parts.js';
import { ownReport, statusOfAll } from './status.js';
import { renaming, reserveName } from './unique-names.js';

declare module '../../group/peer-rpc.js' {
  interface RpcMethods {
    /** Asks the leader for the progress of slot migrations. Returns null without shards. */
    'slot-moves': { params: null; result: readonly MoveStatus[] | null };
    /** Starts, renews or ends a `SHARD-CHECK` (see Checks.answer()). */
    'shard-check': { params: { id: string; isLast: boolean }; result: NodeFindings | null };
    /** Returns the `shard-name` that the node was started with, and so would have after a loss. */
    'shard-name': { params: null; result: string };
  }
}

export interface ShardParts extends Extension {
  readonly log: ShardLog;
  readonly mover: Mover;
  readonly news: NewsExchange;
  readonly messages: MessageRelay;
  readonly shardName: ShardName;
  readonly forwarding: Forwarding;
  status(): Promise<ShardsStatus>;
}

export const shards: HttpFeature<ShardParts> = {
  create,
  routes: shardRoutes,
  otherShards: ({ forwarding }) => forwarding.otherShards(),
  metrics: ({ server, parts }) => shardMetrics(server, parts),
};

function create(host: FeatureHost): ShardParts {
  const { server, machine, config, logger } = host;
  const log = new ShardLog(server);
  const secrets = clusterSecrets(config.settings);
  const peers = new PeerConnections({ ...server, log, machine, secrets });
  const syncUsers = (other: PeerConnection): Promise<unknown> => sharing.syncUsers(other);
  const news = new NewsExchange({ ...server, log, peers, syncUsers });
  const facts = new OwnFacts(server, news);
  const sharing = createSharing(server, { log, peers, facts });
  const mover = new Mover({ ...server, log, peers, logger });
  const shardName = new ShardName(server, log);
  const repairs = new Repairs({ ...server, ...sharing, log, peers, facts, shardName });
  const parts = { ...server, ...sharing, log, peers, facts, mover, shardName, repairs };
  const forwarding = createForwarding(host, log);
  const checks = new Checks(server);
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
  const naming = new LeaderTask(parts, renaming(log, logger));
  const check = () => {
    if (log.state === null) return;
    for (const task of [news, describing, naming, sweeping, mover.task, repairs]) task.check();
  };
  followState(server, parts, messages, check);
  const answers: ShardHandlers = {
    async news(told) {
      if (told !== null) await log.learn(told);
      return { ...facts.newsFrom(log.known()), setupDigest: setupDigest(server) };
    },
    reserveName: (claim) => reserveName(server, log, claim),
    report: () => ownReport(parts),
    target: () => sharing.ifCurrent(() => factsAsTarget(server)),
    ...targetAnswers(server, log),
    scripts: () => server.group.state.scripts.store.allScripts,
    setup: () => setupOf(parts),
    ...sharing.answers,
  };
  return {
    log,
    mover,
    news,
    messages,
    shardName,
    forwarding,
    status: () => statusOfAll(parts),
    subcommands: [
      shardCommand(parts),
      checks.spec,
      ...new PeerCommands({ ...parts, ...forwarding, answers }).specs,
    ],
    clusterSubcommands: moveCommands(parts),
    rpcHandlers: {
      'slot-moves': () => log.state && mover.statuses(log.state),
      'shard-check': (params) => checks.answer(params),
      'shard-name': () => server.settings.configured.get('shard-name') ?? '',
    },
    info: [{ section: 'raft', fields: () => (log.state === null ? [] : peers.infoFields()) }],
    checks: [check, () => checks.endAbandoned(), forwarding.check],
    findings: () => [...shardFindings(log, news), ...shardName.notices(server.nodeId)],
    awaitsCommand: (client) => forwarding.receiver.awaitsReceipt(client),
    forget: forwarding.forget,
    stop() {
      for (const part of [log, peers, forwarding]) part.stop();
    },
  };
}

function followState(
  server: Server,
  { log, shardName }: Pick<ShardParts, 'log' | 'shardName'>,
  messages: MessageRelay,
  check: () => void,
): void {
  const router = new Router(server);
  const chooseRouter = () => {
    // An ordinary cluster has no router.
    server.extensions.router = shardName.isUnassigned ? shardName : log.state && router;
  };
  chooseRouter();
  server.live.onRefresh(chooseRouter);
  server.sharedSettings.onSettings(() => {
    const { state } = log;
    chooseRouter();
    server.pubsub.toOtherShards = state && messages.relay;
    if (state === null) return;
    router.use(state);
    closeForeignChannels(server);
    check();
  });
}

/** Closes the sharded Pub/Sub channels whose slots are no longer served here. */
function closeForeignChannels({ pubsub, peerMessages, group }: Server): void {
  const { slots } = group.keyspace();
  for (const name of [...pubsub.names('shards')]) {
    if (slots.serves(Buffer.from(name, 'latin1'), 0, name.length)) continue;
    // The subscribers must first get the channel's messages that are still queued here.
    if (peerMessages.newest(name) > 0) peerMessages.drain();
    pubsub.closeShardChannel(name);
  }
}
