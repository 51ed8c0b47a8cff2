import { expect, it } from 'vitest';
import { bounded, Stop } from '../../src/client/waiting.js';

it.each([new Error('given'), undefined])(
  'a stop has one reason, also for a later signal: %s',
  async (given) => {
    const stop = new Stop();
    expect(stop.reason).toBeUndefined();
    stop.stop(given);
    stop.stop(new Error('second'));
    expect(stop.signal.aborted).toBe(true);
    expect(stop.reason).toMatchObject(given ?? { name: 'AbortError' });
    await expect(bounded(new Promise(() => {}), { signal: stop })).rejects.toBe(stop.signal.reason);
  },
);
