/** Lists the queues with their consumer groups, those that need attention first. */
import { limits } from '../../../limits.js';
import { pointMs } from '../../inspection/queues/backlog.js';
import { type Exchange, sendJson } from '../exchange.js';
import { countInState, reportQueues } from '../queue-report.js';
import { countParameter, type Route } from '../route.js';
import type { QueuePage } from '../shapes/queues.js';

const countDefault = 100;

async function giveQueues(exchange: Exchange): Promise<void> {
  const { query, response, server } = exchange;
  const report = await reportQueues(exchange, query.number('count') ?? countDefault);
  const page: QueuePage = {
    queues: report.rows,
    total: report.readable,
    hidden: report.all.length - report.readable,
    stuck: countInState(report, 'stuck'),
    growing: countInState(report, 'grows'),
    historyStepMs: pointMs,
    isPartial: server.queueWatch.isFull,
    silent: report.silent,
  };
  sendJson(response, 200, page);
}

export const queueRoutes: readonly Route[] = [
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
    parameters: [countParameter('queues, and of groups', limits.queuesShownMax, countDefault)],
    answers: {
      200:
        'The queues, those in the worst state first. `hidden` counts those that the user may ' +
        'not read. Groups are listed only for users who may run XINFO GROUPS.',
    },
    handle: giveQueues,
  },
];
