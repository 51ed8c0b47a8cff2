import { expect, it } from 'vitest';
import { startCluster } from '../../harness/scenario/index.js';

it.each([
  [{}, 'timeout=65'],
  [{ 'http-idle-timeout': '620' }, 'timeout=620'],
])('with the settings %j, idle connections are kept with %s', async (set, hint) => {
  const { leader } = await startCluster({ nodes: 1, set });
  const { headers } = await leader.http('GET', '/readyz', {
    headers: { connection: 'keep-alive' },
  });
  expect(headers['keep-alive']).toBe(hint);
});
