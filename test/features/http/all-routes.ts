/** The routes of a node with all features, for tests that only read their descriptions. */
import { allFeatures } from '../../../src/assembly/client-server.js';
import { routesOf } from '../../../src/features/http/routes.js';

export const routes = routesOf(allFeatures, () => {
  throw new Error('these routes belong to no node');
});
