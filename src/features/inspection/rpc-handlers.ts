/** The RPC methods through which any node can inspect the others. */
import { leadersLog } from '../../group/log-report.js';
import type { NodeFacts } from '../../group/node-reports.js';
import type { RpcHandlers } from '../../group/peer-rpc.js';
import type { Sender } from '../../server/clients/senders.js';
import {
  type SlowCommands,
  type SlowOrder,
  slowCommandsFor,
} from '../../server/metrics/slow-log.js';
import { backups } from '../backups/feature.js';
import { changes } from '../changes/feature.js';
import type { FeatureHost } from '../feature.js';
import { waiting } from '../waiting/feature.js';
import { type BusiestClients, type ClientRates, clientsFor, endClient } from './busiest-clients.js';
import type { JobReport, Jobs } from './jobs/jobs.js';
import type {
  ChangeSenders,
  HistoryRequest,
  KeyHistory,
  PastChanges,
} from './key-history/key-history.js';
import type { BusiestKeys, KeyUses } from './key-uses.js';
import { type MetricHistory, type MetricRows, rowsFor } from './metric-history.js';
import { type NearCache, nearCachesFor } from './near-caches.js';
import { nodeFacts } from './node-facts.js';

declare module '../../group/peer-rpc.js' {
  interface RpcMethods {
    node: { params: null; result: NodeFacts };
    /** Returns the node's metric history. It takes the number of samples (rows) to return. */
    'last-hour': { params: number; result: MetricRows };
    'slow-commands': { params: { count: number; order: SlowOrder }; result: SlowCommands };
    /** Lists the busiest clients whose name, address, user or library contains `match`. */
    clients: { params: { count: number; match: string }; result: BusiestClients };
    /** Takes the client's ID (see endClient()). */
    'end-client': { params: number; result: boolean };
    jobs: { params: null; result: readonly JobReport[] };
    /** Takes the job's ID (see Jobs.stop()). */
    'stop-job': { params: string; result: boolean };
    /** Takes the name of the user who will see the list. */
    'near-caches': { params: string; result: readonly NearCache[] };
    /** Counts the clients that may have cached a key, which is given as Latin-1 text. */
    'holders-of-key': { params: string; result: number };
    'key-history': { params: HistoryRequest; result: PastChanges };
    /** Reports which of the node's clients made the changes after a log index. */
    'change-senders': { params: number; result: ChangeSenders };
    /** Looks up clients by their sender numbers. The result has null for each unknown one. */
    senders: { params: readonly number[]; result: readonly (Sender | null)[] };
    /** Takes the number of the database. */
    'busiest-keys': { params: number; result: BusiestKeys };
  }
}

interface Parts {
  readonly keyHistory: KeyHistory;
  readonly keyUses: KeyUses;
  readonly metricHistory: MetricHistory;
  readonly clientRates: ClientRates;
  readonly jobs: Jobs;
}

export function createRpcHandlers({ server, use }: FeatureHost, parts: Parts): RpcHandlers {
  const { clients, clock, acl, table, tracking, senders, budget, stats } = server;
  const { keyHistory, keyUses, metricHistory, clientRates, jobs } = parts;
  const { waitedKeys, waitingClients } = use(waiting);
  const { feedReaders } = use(changes);
  const { schedule } = use(backups);
  return {
    node: () => nodeFacts(server, schedule.ageMs),
    log: (indexes) => leadersLog(server, indexes),
    'last-hour': (rows) => rowsFor(metricHistory, rows),
    'slow-commands': (params) => slowCommandsFor(server, params),
    clients: (params) =>
      clientsFor(
        { clients, clock, tracking, budget, stats, feedReaders, waitedKeys, clientRates },
        params,
      ),
    'end-client': (id) => endClient({ clients, waitingClients }, id),
    jobs: () => jobs.reports,
    'stop-job': (id) => jobs.stop(id),
    'near-caches': (user) => nearCachesFor({ acl, clock, table, tracking, feedReaders }, user),
    'holders-of-key': (key) => tracking.holdersOf(key),
    'key-history': (request) => keyHistory.answer(request),
    'change-senders': (after) => keyHistory.sendersAfter(after),
    senders: (numbers) => senders.answer(numbers),
    'busiest-keys': (database) => keyUses.answer(database),
  };
}
