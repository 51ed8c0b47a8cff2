/** The relays read who is calling, which TLS hides, so this needs a real network for each node. */
import { expect, it, onTestFinished } from 'vitest';
import { NodeCertificates } from '../../harness/processes/node-certificates.js';
import { needs } from '../../harness/processes/tools.js';
import { run, usualRound } from './rounds.js';

it('a round with TLS between the nodes finds nothing', async () => {
  needs('root', 'ip');
  const certificates = await NodeCertificates.create('all');
  onTestFinished(() => certificates.remove());
  const shared = { TGCACHE_TLS_PEER_NAMES: 'tgcache://node/all' };
  const settings = { ...certificates.environment('all', 'yes'), ...shared };
  const { code, text } = await run([...usualRound, '--network', 'namespaces'], settings);
  console.log(text);
  expect(code).toBe(0);
});
