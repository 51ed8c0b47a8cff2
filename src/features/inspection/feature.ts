/**
 * Gives the console and operators a view of keys, queues, clients and nodes, and runs the bulk jobs
 * that they start. No client command depends on this feature.
 */

import type { Extension } from '../../server/extension.js';
import type { Server } from '../../server/server.js';
import type { FeatureHost } from '../feature.js';
import type { HttpFeature } from '../http/http-feature.js';
import { waiting } from '../waiting/feature.js';
import { ClientRates } from './busiest-clients.js';
import { ChangeTimes } from './change-times.js';
import { Jobs } from './jobs/jobs.js';
import { KeyHistory } from './key-history/key-history.js';
import { SenderExchange } from './key-history/sender-exchange.js';
import { KeyScanScheduler } from './key-scans/key-scans.js';
import { KeyUses } from './key-uses.js';
import { MetricHistory } from './metric-history.js';
import { EvictedJobs } from './queues/evicted-jobs.js';
import { queueMetrics } from './queues/queue-metrics.js';
import { QueueWatch } from './queues/queue-watch.js';
import { StuckQueues } from './queues/stuck-queues.js';
import { inspectionRoutes } from './routes.js';
import { createRpcHandlers } from './rpc-handlers.js';
import { PrefixNotice } from './unevictable/prefix-notice.js';

type Parts = ReturnType<typeof createParts>;
export interface Inspection extends Extension, Parts {}

export const inspection: HttpFeature<Inspection> = {
  create(host) {
    const parts = createParts(host);
    return {
      ...parts,
      rpcHandlers: createRpcHandlers(host, parts),
      checks: checksOf(host.server, parts),
      findings: (viewer) => [
        ...parts.evictedJobs.findings(),
        ...parts.stuckQueues.findings(viewer),
        ...parts.prefixNotice.notices(viewer),
      ],
    };
  },
  routes: inspectionRoutes,
  metrics: queueMetrics,
};

/** Queue libraries may store a job's data in ordinary keys without a TTL, which can be evicted. */
const jobsEvicted =
  'evicted keys without a TTL while queues are in use, so jobs may be lost: set ' +
  'maxmemory-policy to reloadable-tlru, and leave default-ttl and max-ttl unset';

function createParts({ server, logger, use }: FeatureHost) {
  const { nodeId, group, sharedSettings, report, clock, random, peerRpc, table, faults } = server;
  const { clients, senders, listeners, usage } = server;
  const { waitingClients } = use(waiting);
  const keyHistory = new KeyHistory({ nodeId, group, listeners, senders, waitingClients });
  const keyScans = new KeyScanScheduler({ group, clock, table });
  const keyUses = new KeyUses(clock, () => random.below(2 ** 32) / 2 ** 32);
  usage.sampler = keyUses;
  const queueWatch = new QueueWatch({ group, clock, listeners, faults });
  const onJobsEvicted = (keys: number) => logger.warn({ keys }, jobsEvicted);
  return {
    keyHistory,
    keyScans,
    keyUses,
    senderExchange: new SenderExchange({ nodeId, peerRpc, clock, senders, keyHistory }),
    jobs: new Jobs({ nodeId, group, clock, table, faults, keyScans }),
    queueWatch,
    stuckQueues: new StuckQueues(server, queueWatch),
    evictedJobs: new EvictedJobs({ group, report, clock, onJobsEvicted }),
    prefixNotice: new PrefixNotice(server, keyScans),
    metricHistory: new MetricHistory(server),
    changeTimes: new ChangeTimes({ group, report, sharedSettings, clock }),
    clientRates: new ClientRates({ clients, clock }),
  };
}

function checksOf({ faults }: Server, parts: Parts): readonly (() => void)[] {
  return [
    faults.guarded('recording the times of changes', () => parts.changeTimes.sample()),
    faults.guarded('recording the history of metrics', () => parts.metricHistory.sample()),
    faults.guarded('looking for evicted jobs', () => parts.evictedJobs.tick()),
    faults.guarded('sampling unevictable keys', () => parts.prefixNotice.tick()),
    faults.guarded('counting the uses of keys', () => parts.keyUses.tick()),
    faults.guarded('looking for queues', () => parts.queueWatch.tick()),
    () => parts.stuckQueues.tick(),
    faults.guarded('asking who has changed keys', () => parts.senderExchange.tick()),
  ];
}
