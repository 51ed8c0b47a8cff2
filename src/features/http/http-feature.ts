/** What other features can add to HTTP. */
import type { Extension } from '../../server/extension.js';
import type { Feature } from '../feature.js';
import type { Exchange } from './exchange.js';
import type { OtherShards } from './forwarding/other-shards.js';
import type { Metric } from './metric.js';
import type { Route } from './route.js';

/**
 * A feature with HTTP routes or metrics. `Parts` is the object that the feature's create() returns,
 * and its handlers receive that object as `exchange.parts`.
 */
export interface HttpFeature<Parts extends Extension = Extension> extends Feature<Parts> {
  readonly routes?: readonly Route<Parts>[];
  /** Returns null unless requests are forwarded to other shards. At most one feature has this. */
  otherShards?(parts: Parts): OtherShards | null;
  /** Called for each request of /metrics. It must do no work that grows with the number of keys. */
  metrics?(exchange: Exchange<Parts>): readonly Metric[] | Promise<readonly Metric[]>;
}
