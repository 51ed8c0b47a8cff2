/** A lock says that it is lost before the cluster can give it to another process. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Lock } from '../../../src/client/locks/lock.js';

beforeEach(() => {
  vi.useFakeTimers({
    toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance'],
  });
});
afterEach(() => {
  vi.useRealTimers();
});

const shortMs = 9000;
/** A third of it is still too long for a timer. */
const longMs = 100 * 86_400_000;

/** `holds` is null while the cluster is silent. */
function hold(cluster: { holds: boolean | null }, ttlMs: number, sentAtMs = performance.now()) {
  const renew = vi.fn(async () => {
    if (cluster.holds === null) throw new Error('no node responds');
    return cluster.holds;
  });
  return { lock: new Lock('a', 1n, sentAtMs, ttlMs, { renew, release: async () => true }), renew };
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
    const renewedAtMs = performance.now();
    cluster.holds = null;
    await vi.advanceTimersByTimeAsync(ttlMs * 0.97);
    expect(signal.aborted).toBe(false);
    let lostAtMs = Number.POSITIVE_INFINITY;
    signal.addEventListener('abort', () => {
      lostAtMs = performance.now();
    });
    await vi.advanceTimersByTimeAsync(ttlMs);
    expect(lostAtMs - renewedAtMs).toBeLessThan(ttlMs);
    expect(signal.reason).toMatchObject({ code: 'LOCK_LOST' });
  },
);

it('when the command that took it was answered too late', () => {
  const { lock } = hold({ holds: true }, shortMs, performance.now() - shortMs);
  expect(lock.signal.aborted).toBe(true);
});

it('but not after it was released', async () => {
  const { lock, renew } = hold({ holds: null }, shortMs);
  const { signal } = lock;
  expect(await lock.release()).toBe(true);
  await vi.advanceTimersByTimeAsync(2 * shortMs);
  expect([signal.aborted, renew.mock.calls.length]).toEqual([false, 0]);
});
