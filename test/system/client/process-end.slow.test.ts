/** A near cache or replica that is still open keeps no process alive. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TestCluster } from '../../harness/processes/clusters.js';
import { compiledUrl } from '../../harness/processes/shared/compiled.js';

const run = promisify(execFile);
let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start({ nodes: 1 });
});
afterAll(() => cluster.destroy());

/** The application closes its own client, and forgets the rest. */
const program = (begin: string, end: string) => `
  import client from ${JSON.stringify(compiledUrl('src/client/index.js'))};
  ${begin}
  const cache = client.nearCache(redis, { prefix: 'end:' });
  const copy = client.replica(redis, { prefix: 'end:' });
  await copy.ready;
  await cache.set('a', 1);
  console.log(await cache.get('a'));
  ${end}
`;

const kinds = {
  'node-redis': (port: number) =>
    program(
      `import { createClient } from 'redis';
       const redis = await createClient({ url: 'redis://127.0.0.1:${port}' }).connect();`,
      'redis.destroy();',
    ),
  ioredis: (port: number) =>
    program(
      `import { Redis } from 'ioredis';
       const redis = new Redis(${port});`,
      'redis.disconnect();',
    ),
};

it.each(Object.entries(kinds))('with a client of %s', async (_, programFor) => {
  const text = programFor(cluster.port('n1'));
  const { stdout, stderr } = await run(process.execPath, ['--input-type=module', '-e', text]);
  expect([stdout, stderr]).toEqual(['1\n', '']);
});
