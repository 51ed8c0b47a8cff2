/** Collects the HTTP routes of the inspection feature. */

import { busiestKeyRoutes } from './routes/busiest-keys.js';
import { clientRoutes } from './routes/clients.js';
import { evictionRoutes } from './routes/eviction.js';
import { jobRoutes } from './routes/jobs.js';
import { exportRoutes } from './routes/key-export.js';
import { keyFactRoutes } from './routes/key-facts.js';
import { keyHistoryRoutes } from './routes/key-history.js';
import { keyPageRoutes } from './routes/key-pages.js';
import { logRoutes } from './routes/log.js';
import { metricHistoryRoutes } from './routes/metric-history.js';
import { nearCacheRoutes } from './routes/near-caches.js';
import { nodeRoutes } from './routes/nodes.js';
import { queueRoutes } from './routes/queues.js';
import { slowCommandRoutes } from './routes/slow-commands.js';

export const inspectionRoutes = [
  ...keyPageRoutes,
  ...jobRoutes,
  ...exportRoutes,
  ...keyFactRoutes,
  ...keyHistoryRoutes,
  ...busiestKeyRoutes,
  ...queueRoutes,
  ...nearCacheRoutes,
  ...evictionRoutes,
  ...metricHistoryRoutes,
  ...logRoutes,
  ...clientRoutes,
  ...slowCommandRoutes,
  ...nodeRoutes,
];
