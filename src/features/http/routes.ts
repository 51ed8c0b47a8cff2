/**
 * The table of all routes. The first path that matches a request is used. The OpenAPI document is
 * generated from the same table.
 */

import type { Route } from './route.js';
import { busiestKeyRoutes } from './routes/busiest-keys.js';
import { changeRoutes } from './routes/changes.js';
import { clientRoutes } from './routes/clients.js';
import { clusterRoutes } from './routes/cluster.js';
import { commandLineRoutes } from './routes/command-line.js';
import { commandRoutes } from './routes/commands.js';
import { evictionRoutes } from './routes/eviction.js';
import { healthRoutes } from './routes/health.js';
import { jobRoutes } from './routes/jobs.js';
import { exportRoutes } from './routes/key-export.js';
import { keyFactRoutes } from './routes/key-facts.js';
import { keyHistoryRoutes } from './routes/key-history.js';
import { importRoutes } from './routes/key-import.js';
import { keyPageRoutes } from './routes/key-pages.js';
import { keyRoutes } from './routes/keys.js';
import { linkRoutes } from './routes/links.js';
import { logRoutes } from './routes/log.js';
import { loginRoutes } from './routes/login.js';
import { meRoutes } from './routes/me.js';
import { memberRoutes } from './routes/members.js';
import { metricHistoryRoutes } from './routes/metric-history.js';
import { metricsRoutes } from './routes/metrics.js';
import { nearCacheRoutes } from './routes/near-caches.js';
import { nodeRoutes } from './routes/nodes.js';
import { openApiRoute } from './routes/openapi.js';
import { queueRoutes } from './routes/queues.js';
import { slowCommandRoutes } from './routes/slow-commands.js';
import { subscriptionRoutes } from './routes/subscriptions.js';
import { waitedKeyRoutes } from './routes/waited-keys.js';
import { webRoutes } from './routes/web-files.js';

const named: readonly Route[] = [
  ...healthRoutes,
  ...metricsRoutes,
  ...keyPageRoutes,
  ...jobRoutes,
  ...exportRoutes,
  ...importRoutes,
  ...keyRoutes,
  ...keyFactRoutes,
  ...keyHistoryRoutes,
  ...busiestKeyRoutes,
  ...waitedKeyRoutes,
  ...queueRoutes,
  ...changeRoutes,
  ...nearCacheRoutes,
  ...evictionRoutes,
  ...commandLineRoutes,
  ...clusterRoutes,
  ...metricHistoryRoutes,
  ...linkRoutes,
  ...logRoutes,
  ...clientRoutes,
  ...slowCommandRoutes,
  ...memberRoutes,
  ...nodeRoutes,
  ...loginRoutes,
  ...meRoutes,
  ...webRoutes,
  ...subscriptionRoutes,
  ...commandRoutes,
];

export const routes: readonly Route[] = [openApiRoute(named), ...named];
