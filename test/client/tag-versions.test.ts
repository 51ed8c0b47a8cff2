/** A write gives up if its tag never keeps a version for long enough. */
import { expect, it } from 'vitest';
import type { Keyspace } from '../../src/client/keyspace.js';
import { TagVersions, tagAttemptsMax } from '../../src/client/tag-versions.js';

it('a tag that is always evicted before it is retained causes a CONFLICT', async () => {
  let count = 0;
  // Every command finds a new version that a load has created.
  const keyspace = { fullKey: (key: string) => key, write: async () => `~${count++}` };
  const tags = new TagVersions(keyspace as unknown as Keyspace);
  await expect(tags.of(['t'], null)).rejects.toMatchObject({
    code: 'CONFLICT',
    message: expect.stringContaining(`(t) changed ${tagAttemptsMax} times`),
  });
});
