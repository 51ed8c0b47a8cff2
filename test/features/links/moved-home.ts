/** A prefix whose home is another cluster, without that cluster. */
import type { LinkRequest } from '../../../src/features/links/link-messages.js';
import type { TestNode } from '../../harness/scenario/index.js';

/** The cluster `eu` reads from this one, and reports that it has become the home of the prefix. */
export async function moveHome(node: TestNode, prefix: string): Promise<void> {
  const request: LinkRequest = {
    reader: 'eu',
    source: 'us',
    linked: [prefix],
    prefixes: [prefix],
    from: null,
    has: [],
    copies: [],
    copiesAgain: false,
    bytesPerSecond: 0,
    homes: { [prefix]: { home: 'eu', epoch: 9, via: [] } },
    lastHomeOf: [],
    takesRefused: true,
  };
  for (const asked of [{ ...request, homes: {} }, request]) {
    await node.command('TGCACHE', 'LINK-READ', 'OPEN', JSON.stringify(asked));
  }
}
