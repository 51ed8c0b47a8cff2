/** When a follower may say that a write does not fit into the memory. */
import { expect, it } from 'vitest';
import { MemoryRefusals } from '../../../src/node/operations/memory-refusals.js';
import { FakeClock } from '../fake-clock.js';
import { plainOrigin } from '../plain-origin.js';

it('does not judge a write by a state that was up to date for an earlier one', async () => {
  const clock = new FakeClock();
  let caughtUp = 0;
  const catchUp = async () => ++caughtUp > 0;
  const signal = { changed: () => {} };
  const refusals = new MemoryRefusals({ clock, group: { catchUp }, signal });
  const origin = plainOrigin();
  const judge = () => refusals.confirmRefusal(origin, 'out-of-memory');
  expect(judge()).toBe('catching-up');
  await Promise.resolve();
  expect(judge()).toBe('out-of-memory');
  expect(judge()).toBe('catching-up');
  await Promise.resolve();
  // The client has given up, and sends another write later.
  clock.turn();
  expect([judge(), caughtUp]).toEqual(['catching-up', 3]);
});
