/** The client library of this version with the nodes and the library of release 0.3.0. */
import { createRequire } from 'node:module';
import * as library from 'tgcache';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { waitFor } from '../../../harness/processes/clusters.js';
import { releaseFolder } from './releases.js';
import { VersionedCluster } from './versions.js';

describe('with nodes of release 0.3.0', () => {
  let cluster: VersionedCluster;
  let client: Awaited<ReturnType<typeof library.connect>>;
  beforeAll(async () => {
    cluster = await VersionedCluster.start('0.3.0');
    client = await library.connect({ servers: [`redis://127.0.0.1:${cluster.nodes.port('n1')}`] });
  });
  afterAll(async () => {
    client?.destroy();
    await cluster?.nodes.destroy();
  });

  it('locks of both libraries exclude each other, and go to a client that waits', async () => {
    const program = `${releaseFolder('0.3.0')}/dist/src/client/index.js`;
    const released: typeof library = createRequire(import.meta.url)(program);
    const [older, newer] = [released.locks(client), library.locks(client)];
    const first = await older.acquire('a');
    const waiting = newer.acquire('a');
    await waitFor('the line', async () => (await client.dbSize()) > 1 || null);
    await expect(newer.acquire('a', { wait: 0 })).rejects.toMatchObject({ code: 'LOCKED' });
    await first.release();
    const second = await waiting;
    expect(second.token).toBeGreaterThan(first.token);
    await expect(older.acquire('a', { wait: 0 })).rejects.toMatchObject({ code: 'LOCKED' });
    await Promise.all([older.close(), newer.close()]);
  });

  it('rates are limited', async () => {
    const limit = library.rateLimit(client, { limit: 2, window: '1h' });
    const answers = await Promise.all([1, 2, 3].map(() => limit.request('Ada')));
    expect(answers.filter(({ allowed }) => allowed)).toHaveLength(2);
  });
});
