/**
 * Pins what nodes do for single commands, as each step costs about as much as the command. If a
 * count rises, see what that costs: `npm run bench -- everyday --at-once --baseline DIST`.
 */
import { afterEach, expect, it, vi } from 'vitest';
import { MemoryTransport } from '../harness/in-memory/memory-transport.js';
import { pass, startCluster } from '../harness/scenario/index.js';
import { SimClock } from '../harness/sim/sim-clock.js';
import { SimLogStore } from '../harness/sim/sim-disk.js';

afterEach(() => void vi.restoreAllMocks());

const commands = 100;

/** Sends a command every 2 ms, and returns what all three nodes do for one. */
async function countsOf(words: string[], set = {}) {
  vi.spyOn(SimClock.prototype, 'isBusy', 'get').mockReturnValue(false);
  const client = await (await startCluster({ set })).leader.connect();
  const send = async () => {
    const replies: Promise<unknown>[] = [];
    while (replies.length < commands) {
      replies.push(client.call(...words));
      await pass(2);
    }
    await Promise.all(replies);
  };
  await send();
  const spies = {
    messages: vi.spyOn(MemoryTransport.prototype, 'send'),
    writes: vi.spyOn(SimLogStore.prototype, 'write'),
    timers: vi.spyOn(SimClock.prototype, 'after'),
    stages: vi.spyOn(SimClock.prototype, 'endOfIteration'),
    immediates: vi.spyOn(SimClock.prototype, 'nextIteration'),
  };
  await send();
  const each = Object.entries(spies).map(
    ([name, { mock }]) => `${(mock.calls.length / commands).toFixed(1)} ${name}`,
  );
  return each.join(', ');
}

it('a SET', async () => {
  expect(await countsOf(['SET', 'k', 'v'])).toMatchInlineSnapshot(
    `"2.5 messages, 2.2 writes, 0.3 timers, 13.7 stages, 0.0 immediates"`,
  );
});

it('a GET', async () => {
  expect(await countsOf(['GET', 'k'])).toMatchInlineSnapshot(
    `"2.6 messages, 0.0 writes, 0.3 timers, 10.4 stages, 0.0 immediates"`,
  );
});

it('a GET under a lease', async () => {
  expect(await countsOf(['GET', 'k'], { 'read-consistency': 'lease' })).toMatchInlineSnapshot(
    `"0.1 messages, 0.0 writes, 0.2 timers, 3.8 stages, 0.0 immediates"`,
  );
});
