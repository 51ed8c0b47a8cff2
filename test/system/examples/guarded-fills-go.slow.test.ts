/** The example of guarded fills in Go. */
import { it } from 'vitest';
import { needs } from '../../harness/processes/tools.js';
import { expectGuardedFills } from './guarded-fills.js';

it('go-redis keeps no invalidated row, also through a failover', async () => {
  needs('go');
  await expectGuardedFills('go', 'run', '.');
});
