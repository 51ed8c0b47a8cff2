/** Returns the metrics of the last hour, for one node or merged for all nodes. */

import { collect } from '../../http/all-nodes.js';
import { type Exchange, sendJson } from '../../http/exchange.js';
import { HttpError } from '../../http/http-error.js';
import type { Route } from '../../http/route.js';
import { mergeMetrics, parseMetricRows } from '../merge-metrics.js';
import type { MetricHistory as History } from '../metric-history.js';
import { rowMs } from '../metric-history.js';
import type { MetricHistoryResponse } from '../shapes/metric-history.js';

interface Parts {
  readonly metricHistory: History;
}

const minutesMax = 60;

async function sendMetricHistory({
  query,
  response,
  server,
  parts,
}: Exchange<Parts>): Promise<void> {
  const minutes = query.number('minutes') ?? minutesMax;
  const node = query.text('node');
  const isMember = server.group.nodes().some(({ id }) => id === node);
  if (node !== null && !isMember) throw new HttpError(404, 'no such node');
  const count = (minutes * 60_000) / rowMs;
  // Ask for one row more than we need, because if another node hasn't started the newest row yet,
  // the response ends one row earlier.
  const { byNode, silent } = await collect(server, 'last-hour', count + 1, parseMetricRows, node);
  const rowCount = 0;
  const { newest } = parts.metricHistory.take(rowCount);
  const merged = mergeMetrics(byNode, newest, count);
  const history: MetricHistoryResponse = { ...merged, silent };
  sendJson(response, 200, history);
}

export const metricHistoryRoutes: readonly Route<Parts>[] = [
  {
    method: 'GET',
    path: '/v1/figures',
    operation: 'getMetricHistory',
    allowsProvisional: true,
    gives: { shape: 'MetricHistoryResponse' },
    about:
      'The metrics of the last hour, of one node or of all nodes together, as columns with a ' +
      'value every five seconds.',
    access: 'user',
    rights: ['info'],
    parameters: [
      {
        name: 'minutes',
        type: 'integer',
        least: 1,
        most: minutesMax,
        about: 'The number of minutes, up to 60. The default is 60.',
      },
      { name: 'node', type: 'string', about: 'The id of a member. The default is all members.' },
    ],
    answers: {
      200: 'The metrics. `silent` names members that did not answer.',
      404: 'There is no such node.',
    },
    handle: sendMetricHistory,
  },
];
