/** No read returns a key after its expiry, whichever nodes were unavailable at that time. */
import { expect, it } from 'vitest';
import { ReadsAfterEnd } from '../../harness/sim/read-after-end.js';
import { byTier } from '../../harness/tiers/by-tier.js';

const seeds = byTier({ quick: 1, usual: 3, full: 300 });

it(`no read returns a key that expired while nothing could be logged: ${seeds} seeds`, {
  timeout: 600_000,
}, async () => {
  const answers = { found: 0, gone: 0 };
  for (let seed = 1; seed <= seeds; seed++) {
    const reads = new ReadsAfterEnd(seed);
    await reads.run().catch((error) => {
      throw new Error(`seed ${seed}: ${error}`, { cause: error });
    });
    answers.found += reads.answers.found;
    answers.gone += reads.answers.gone;
  }
  expect(answers.found).toBeGreaterThan(seeds);
  expect(answers.gone).toBeGreaterThan(seeds);
});
