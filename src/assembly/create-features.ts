/** Creates the features of a node, each once and after those that it uses. */
import { assert } from '../errors.js';
import type { Feature, FeatureHost } from '../features/feature.js';
import type { Extension } from '../server/extension.js';

export interface CreatedFeatures {
  readonly extensions: readonly Extension[];
  readonly use: FeatureHost['use'];
}

export function createFeatures(given: Omit<FeatureHost, 'use'>): CreatedFeatures {
  const created = new Map<Feature, Extension>();
  const use = <Parts extends Extension>(feature: Feature<Parts>): Parts => {
    assert(given.features.includes(feature), 'a feature uses another one that is not listed');
    if (!created.has(feature)) created.set(feature, feature.create(host));
    return created.get(feature) as Parts;
  };
  const host: FeatureHost = { ...given, use };
  for (const feature of given.features) use(feature);
  return { extensions: [...created.values()], use };
}
