/** A lock says that it is lost before the cluster can give it to another process. */

import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { elapsedMs } from '../../../src/client/clock.js';
import { Lock } from '../../../src/client/locks/lock.js';
import { timerMsMax } from '../../../src/client/waiting.js';

beforeEach(() => {
  vi.useFakeTimers({
    toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance', 'Date'],
  });
});
afterEach(() => {
  vi.useRealTimers();
});

const shortMs = 9000;
/** A third of it is still too long for a timer. */
const longMs = 100 * 86_400_000;

/** `holds` is null while the cluster is silent. */
function hold(cluster: { holds: boolean | null }, ttlMs: number, sentAtMs = elapsedMs()) {
  const renew = vi.fn(async () => {
    if (cluster.holds === null) throw new Error('no node responds');
    return cluster.holds;
  });
  const commands = { renew, release: async () => true };
  // Years of the usual checks would take too long.
  const checkEveryMs = ttlMs === longMs ? timerMsMax : undefined;
  return { lock: new Lock('a', 1n, sentAtMs, ttlMs, commands, checkEveryMs), renew };
}

it.each([shortMs, longMs])(
  '%i ms after the last renewal that succeeded was sent',
  async (ttlMs) => {
    const cluster: { holds: boolean | null } = { holds: true };
    const { lock, renew } = hold(cluster, ttlMs);
    const { signal } = lock;
    await vi.advanceTimersByTimeAsync(100);
    expect(renew).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(10 * ttlMs);
    expect(signal.aborted).toBe(false);
    const renewals = renew.mock.calls.length;
    while (renew.mock.calls.length === renewals) await vi.advanceTimersToNextTimerAsync();
    const renewedAtMs = elapsedMs();
    cluster.holds = null;
    await vi.advanceTimersByTimeAsync(ttlMs * 0.97);
    expect(signal.aborted).toBe(false);
    let lostAtMs = Number.POSITIVE_INFINITY;
    signal.addEventListener('abort', () => {
      lostAtMs = elapsedMs();
    });
    await vi.advanceTimersByTimeAsync(ttlMs);
    expect(lostAtMs - renewedAtMs).toBeLessThan(ttlMs);
    expect(signal.reason).toMatchObject({ code: 'LOCK_LOST' });
  },
);

it('when the command that took it was answered too late', () => {
  const { lock } = hold({ holds: true }, shortMs, elapsedMs() - shortMs);
  expect(lock.signal.aborted).toBe(true);
});

it.each([20, 100, shortMs])('before a TTL of %i ms can expire early', (ttlMs) => {
  const { lock } = hold({ holds: null }, ttlMs, elapsedMs() - (0.99 * ttlMs - 1));
  expect(lock.signal.aborted).toBe(true);
});

it('but not after it was released', async () => {
  const { lock, renew } = hold({ holds: null }, shortMs);
  const { signal } = lock;
  expect(await lock.release()).toBe(true);
  await vi.advanceTimersByTimeAsync(2 * shortMs);
  expect([signal.aborted, renew.mock.calls.length]).toEqual([false, 0]);
});

it.each([shortMs, -shortMs])('after the wall clock has jumped by %i ms', async (jumpMs) => {
  const asked = hold({ holds: null }, shortMs).lock;
  const passedOn = hold({ holds: null }, shortMs).lock.signal;
  vi.setSystemTime(Date.now() + jumpMs);
  expect(asked.signal.aborted).toBe(true);
  await vi.advanceTimersByTimeAsync(100);
  expect(passedOn.aborted).toBe(true);
});

it('but not after a suspend that leaves time for a renewal', async () => {
  const { lock } = hold({ holds: true }, shortMs);
  vi.setSystemTime(Date.now() + 0.9 * shortMs);
  await vi.advanceTimersByTimeAsync(shortMs);
  expect(lock.signal.aborted).toBe(false);
});
