/** Shows the links between this cluster and others. */
import { type Exchange, sendJson } from '../exchange.js';
import type { Route } from '../route.js';
import type { LinksReport } from '../shapes/links.js';

async function giveLinks({ response, server }: Exchange): Promise<void> {
  const report: LinksReport = await server.links.report();
  sendJson(response, 200, report);
}

export const linkRoutes: readonly Route[] = [
  {
    method: 'GET',
    path: '/v1/links',
    operation: 'listLinks',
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
