/** The example of guarded fills in Python. */
import { it } from 'vitest';
import { needs, python } from '../../harness/processes/tools.js';
import { expectGuardedFills } from './guarded-fills.js';

it('redis-py keeps no invalidated row, also through a failover', async () => {
  needs('redis-py');
  await expectGuardedFills(python, 'cache.py');
});
