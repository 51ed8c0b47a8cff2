/**
 * The requests that nodes send each other about their state, so that any node can show the whole
 * cluster. Each request has an entry in the table of handlers. Requests and responses are JSON.
 */
import { holdChanges } from '../features/changes/change-feed.js';
import { clientsFor, endClient } from '../features/inspection/busiest-clients.js';
import { keyHistory } from '../features/inspection/key-history/key-history.js';
import { changeSenders } from '../features/inspection/key-history/sender-exchange.js';
import { busiestKeys } from '../features/inspection/key-uses.js';
import { handleMemberRequest } from '../features/inspection/member-requests.js';
import { rowsFor } from '../features/inspection/metric-history.js';
import { holdersOfKey, nearCaches, nearCachesFor } from '../features/inspection/near-caches.js';
import { nodeFacts } from '../features/inspection/node-facts.js';
import { linkReaders } from '../features/links/link-readers.js';
import { linkStatuses } from '../features/links/link-status.js';
import { waitingClients } from '../features/waiting/messages.js';
import { waitedKeys, waitsForKey } from '../features/waiting/waited-keys.js';
import type { UncertainWrites } from '../group/leadership-history.js';
import { leadersLog } from '../group/log-report.js';
import { sendersByNumber } from './clients/senders.js';
import { slowCommandsFor } from './metrics/slow-log.js';
import type { Server } from './server.js';
import { countReplicas, replicasWith } from './stored-writes.js';

type Answerer = (server: Server, details: unknown) => unknown;

/**
 * Waits for the next event loop iteration, because a leader that has just lost leadership first
 * reports that to its clients.
 */
async function uncertainWrites({ report, clock }: Server): Promise<UncertainWrites> {
  await new Promise<void>((resolve) => clock.nextIteration(resolve));
  return report.uncertainWrites();
}

/** Handlers by the name of the request. Each handler validates the details that it receives. */
const answers: ReadonlyMap<string, Answerer> = new Map<string, Answerer>([
  ['last-hour', ({ metricHistory }, rows) => rowsFor(metricHistory, rows)],
  [holdChanges, ({ changes }, details) => changes.holdForOthers(details)],
  ['log', leadersLog],
  [nearCaches, nearCachesFor],
  [holdersOfKey, ({ tracking }, key) => tracking.holdersOf(String(key))],
  [keyHistory, ({ keyHistory: history }, details) => history.answer(details)],
  [changeSenders, ({ keyHistory: history }, after) => history.sendersAfter(Number(after))],
  [busiestKeys, ({ keyUses }, database) => keyUses.answer(database)],
  [sendersByNumber, ({ senders }, numbers) => senders.answer(numbers)],
  ['clients', clientsFor],
  ['end-client', endClient],
  ['slow-commands', slowCommandsFor],
  ['node', nodeFacts],
  ['lost-writes', uncertainWrites],
  ['member-order', handleMemberRequest],
  [linkReaders, ({ linkReaders: readers }, upTo) => readers.answer(upTo)],
  [linkStatuses, ({ linkClients }) => linkClients.statuses],
  ['jobs', ({ jobs }) => jobs.reports],
  [replicasWith, ({ group }, index) => countReplicas(group, index)],
  [waitingClients, ({ waitingClients: waiting }, changes) => waiting.queue.change(changes)],
  [waitedKeys, ({ waitedKeys: keys }) => keys.report],
  [waitsForKey, ({ waitedKeys: keys }, details) => keys.countFor(details)],
  ['stop-job', ({ jobs }, id) => jobs.stop(id)],
]);

/** Resolves to undefined if this version does not know the request. */
export async function answerOf(server: Server, about: string, details: unknown): Promise<unknown> {
  return answers.get(about)?.(server, details);
}

/**
 * Sends a request to another node, or answers it here if `id` is this node. Resolves to undefined
 * if there is no response.
 */
export function askNode(
  server: Server,
  id: string,
  about: string,
  details: unknown = null,
): Promise<unknown> {
  if (id === server.nodeId) return answerOf(server, about, details);
  return server.others.ask(id, about, details);
}

/**
 * Returns the responses of this node and of all others; undefined for each node that did not
 * respond.
 */
export async function askAllNodes(
  server: Server,
  about: string,
  details: unknown = null,
  msMax?: number,
): Promise<ReadonlyMap<string, unknown>> {
  const [own, others] = await Promise.all([
    answerOf(server, about, details),
    server.others.askAll(about, details, msMax),
  ]);
  return new Map([[server.nodeId, own], ...others]);
}
