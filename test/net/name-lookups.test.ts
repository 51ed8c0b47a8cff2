import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { netLimits } from '../../src/net/limits.js';
import { NameLookups } from '../../src/net/name-lookups.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function start() {
  const server = { delayMs: 5050, address: '10.0.0.1', asked: 0 };
  const lookups = new NameLookups(async () => {
    server.asked++;
    await new Promise((done) => setTimeout(done, server.delayMs));
    if (server.address === '') throw new Error('not found');
    return [{ address: server.address, family: 4 }];
  });
  const attempt = async (timeoutMs: number) => {
    let result: unknown;
    lookups.lookup('n1', {}, (error, address) => {
      result = error?.message ?? address;
    });
    await vi.advanceTimersByTimeAsync(timeoutMs);
    return result ?? lookups.delayOf('n1');
  };
  return { server, attempt };
}

it('attempts that are shorter than a look-up share it, and then use its answer', async () => {
  const { server, attempt } = start();
  for (let nth = 0; nth < 5; nth++) expect(await attempt(1000)).toContain('DNS lookup for n1');
  await vi.advanceTimersByTimeAsync(3000);
  expect(server.asked).toBe(1);
  expect(await attempt(netLimits.lookupTimeoutMs)).toBe('10.0.0.1');
});

it('a quick answer always counts, also that a name is gone', async () => {
  const { server, attempt } = start();
  for (const address of ['10.0.0.1', '10.0.0.2', '']) {
    Object.assign(server, { address, delayMs: 10 });
    expect(await attempt(1000)).toBe(address || 'not found');
  }
  server.delayMs = 5050;
  expect(await attempt(1000)).toContain('DNS lookup');
});

it('an old answer is not used', async () => {
  const { attempt } = start();
  await attempt(5050 + netLimits.lookupAgeMsMax);
  expect(await attempt(1000)).toContain('DNS lookup');
});
