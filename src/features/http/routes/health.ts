/**
 * Health checks for load balancers and process managers: whether the node is alive, and whether it
 * is ready for requests. A node that starts or joins is not ready before it has caught up.
 */
import { readinessChecks } from '../../../group/node-status.js';
import { startingHeader } from '../../../group/starting-node.js';
import { type Exchange, sendText } from '../exchange.js';
import { HttpError } from '../http-error.js';
import type { Route } from '../route.js';

type Check = readonly [name: string, holds: boolean];

function ready({ server, query, response }: Exchange): void {
  const role = query.text('role');
  if (role !== null && role !== 'leader') throw new HttpError(400, "role can only be 'leader'");
  const isVerbose = query.flag('verbose');
  const { failedChecks } = server.group.status;
  const checks = readinessChecks.map((name): Check => [name, !failedChecks.includes(name)]);
  const { progress } = server.deferredListeners;
  if (progress !== null) {
    checks.push(['listening', false]);
    response.setHeader(startingHeader, JSON.stringify(progress));
  }
  if (role === 'leader') checks.push(['leads', server.group.isLeader]);
  const isReady = checks.every(([, holds]) => holds);
  const shown = checks.filter(([, holds]) => isVerbose || !holds);
  const lines = shown.map(([name, holds]) => `${holds ? '[+]' : '[-]'}${name}\n`).join('');
  sendText(
    response,
    isReady ? 200 : 503,
    'text/plain',
    `${lines}${isReady ? 'ok' : 'not ready'}\n`,
  );
}

export const healthRoutes: readonly Route[] = [
  {
    method: 'GET',
    path: '/livez',
    isForMonitoring: true,
    operation: 'getLiveness',
    about: 'Whether the process is alive. The state of the cluster does not matter.',
    access: 'anyone',
    gives: { type: 'text/plain' },
    answers: { 200: 'The process is alive.' },
    handle: ({ response }) => sendText(response, 200, 'text/plain', 'ok\n'),
  },
  {
    method: 'GET',
    path: '/readyz',
    isForMonitoring: true,
    operation: 'getReadiness',
    about: 'Whether this node is ready for requests.',
    access: 'anyone',
    gives: { type: 'text/plain', alsoFor: 503 },
    parameters: [
      { name: 'role', type: 'string', about: "'leader': ready only if this node is the leader." },
      { name: 'verbose', type: 'boolean', about: 'Lists all checks, not only those that fail.' },
    ],
    answers: {
      200: 'The node is ready.',
      503: 'The node is not ready. The text lists the checks that fail.',
    },
    handle: ready,
  },
];
