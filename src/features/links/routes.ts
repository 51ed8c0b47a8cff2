/** The HTTP route that reports the links between this cluster and others. */

import { type Exchange, sendJson } from '../http/exchange.js';
import type { Route } from '../http/route.js';
import type { Links } from './links.js';
import type { LinksReport } from './shapes/links.js';

interface Parts {
  readonly links: Links;
}

async function giveLinks({ response, parts }: Exchange<Parts>): Promise<void> {
  const report: LinksReport = await parts.links.report();
  sendJson(response, 200, report);
}

export const linkRoutes: readonly Route<Parts>[] = [
  {
    method: 'GET',
    path: '/v1/links',
    operation: 'listLinks',
    allowsProvisional: true,
    gives: { shape: 'LinksReport' },
    about:
      'The links that copy keys from other clusters, how far they are behind, and where the keys ' +
      'are written.',
    access: 'user',
    rights: ['info'],
    parameters: [],
    answers: {
      200: 'The links.',
    },
    handle: giveLinks,
  },
];
