/** The limits of commands do not refuse the large work of ordinary applications. */
import { expect, it } from 'vitest';
import { runOrdinary } from '../../../harness/costly/ordinary-node.js';

it('a node of 512 MiB does large but ordinary work', { timeout: 900_000 }, async () => {
  expect(await runOrdinary({})).toEqual([]);
});
