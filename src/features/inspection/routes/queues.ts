/** Lists the queues with their consumer groups, those that need attention first. */

import { type Exchange, sendJson } from '../../http/exchange.js';
import { countParameter, type Route } from '../../http/route.js';
import { inspectionLimits } from '../limits.js';
import { pointMs } from '../queues/backlog.js';
import type { QueueParts } from '../queues/queue-report.js';
import { countInState, reportQueues } from '../queues/queue-report.js';
import type { QueuePage } from '../shapes/queues.js';

const countDefault = 100;

async function giveQueues(exchange: Exchange<QueueParts>): Promise<void> {
  const { query, response, parts } = exchange;
  const report = await reportQueues(exchange, query.number('count') ?? countDefault);
  const page: QueuePage = {
    queues: report.rows,
    total: report.readable,
    hidden: report.all.length - report.readable,
    stuck: countInState(report, 'stuck'),
    growing: countInState(report, 'grows'),
    historyStepMs: pointMs,
    isPartial: parts.queueWatch.isFull,
    silent: report.silent,
  };
  sendJson(response, 200, page);
}

export const queueRoutes: readonly Route<QueueParts>[] = [
  {
    method: 'GET',
    path: '/v1/queues',
    operation: 'listQueues',
    gives: { shape: 'QueuePage' },
    about:
      'The keys that clients have waited for, and streams with consumer groups: their length ' +
      'and its trend, their workers, and whether they are stuck.',
    access: 'user',
    rights: ['type'],
    parameters: [
      countParameter('queues, and of groups', inspectionLimits.queuesShownMax, countDefault),
    ],
    answers: {
      200:
        'The queues, those in the worst state first. `hidden` counts those that the user may ' +
        'not read. Groups are listed only for users who may run XINFO GROUPS.',
    },
    handle: giveQueues,
  },
];
