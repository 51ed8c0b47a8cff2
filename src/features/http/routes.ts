/** The table of all routes. The OpenAPI document is generated from the same table. */
import type { FeatureHost } from '../feature.js';
import { withParts } from './exchange.js';
import type { HttpFeature } from './http-feature.js';
import type { Route } from './route.js';
import { clusterRoutes } from './routes/cluster.js';
import { commandLineRoutes } from './routes/command-line.js';
import { commandRoutes } from './routes/commands.js';
import { healthRoutes } from './routes/health.js';
import { importRoutes } from './routes/key-import.js';
import { keyRoutes } from './routes/keys.js';
import { loginRoutes } from './routes/login.js';
import { meRoutes } from './routes/me.js';
import { memberRoutes } from './routes/members.js';
import { type MetricSource, metricsRoute } from './routes/metrics.js';
import { openApiRoute } from './routes/openapi.js';
import { subscriptionRoutes } from './routes/subscriptions.js';
import { webRoutes } from './routes/web-files.js';

/**
 * Combines the built-in routes with those that features add. This runs while the features are still
 * being created, so `use` is only called later, when a request needs a feature's parts.
 */
export function routesOf(features: readonly HttpFeature[], use: FeatureHost['use']): Route[] {
  const added = features.flatMap((feature) =>
    (feature.routes ?? []).map(
      (route): Route => ({
        ...route,
        handle: (exchange) => route.handle(withParts(exchange, use(feature))),
      }),
    ),
  );
  const sources = features.map(
    (feature): MetricSource =>
      (exchange) =>
        feature.metrics?.(withParts(exchange, use(feature))) ?? [],
  );
  const named = [
    ...healthRoutes,
    metricsRoute(sources),
    ...added,
    ...importRoutes,
    ...keyRoutes,
    ...commandLineRoutes,
    ...clusterRoutes,
    ...memberRoutes,
    ...loginRoutes,
    ...meRoutes,
    ...webRoutes,
    ...subscriptionRoutes,
    // These match every path, so they must come last.
    ...commandRoutes,
  ];
  return [openApiRoute(named), ...named];
}
