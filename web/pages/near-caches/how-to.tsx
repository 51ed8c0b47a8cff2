/** Explains how an application gets a near cache. */

import { CodeExamples } from '../../parts/code-examples.js';
import { Empty } from '../../parts/empty.js';

const examples = [
  [
    'With tgcache and a node-redis or ioredis client',
    `import { nearCache } from 'tgcache-client';
const products = nearCache(client, { prefix: 'product:' });
await products.get('42');`,
  ],
  [
    'With node-redis only',
    `import { createClient } from 'redis';
createClient({ url: 'redis://…', RESP: 3, clientSideCache: { ttl: 0, maxEntries: 10_000 } });`,
  ],
] as const;

export function HowTo({ isSure }: { isSure: boolean }) {
  return (
    <section class="panel">
      <Empty
        icon="near"
        title={isSure ? 'No near caches' : 'No near caches on the reachable nodes'}
        more="A near cache serves reads from your application's memory. Add one like this."
      />
      <CodeExamples all={examples} />
    </section>
  );
}
