/** Polls for a condition, so that nothing has to sleep for a fixed time. */

import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';

/** A busy machine needs seconds to start a process. */
const defaultTimeoutMs = 50_000;

/**
 * Waits until `probe` returns something other than null or false. Its errors count as null. The
 * timeout error includes the most recent one and says when it happened, as it may be long over.
 */
export async function waitFor<T>(
  what: string,
  probe: () => Promise<T | null | false> | T | null | false,
  timeoutMs = defaultTimeoutMs,
  intervalMsMax = 250,
): Promise<T> {
  const begun = performance.now();
  let last = 'the condition never held';
  for (;;) {
    try {
      const found = await probe();
      if (found !== null && found !== false) return found;
    } catch (error) {
      last = `${String(error)} (after ${Math.round(performance.now() - begun)} ms)`;
    }
    const waitedMs = performance.now() - begun;
    if (waitedMs > timeoutMs) {
      throw new Error(`waited ${timeoutMs} ms for ${what}: ${last}`);
    }
    if (intervalMsMax === 0) await nextTurn();
    // On a busy machine, most of its time would go to the probes.
    else await sleep(Math.min(Math.max(waitedMs / 10, 20), intervalMsMax));
  }
}

/** Checks in every iteration of the event loop, for states that only last a moment. */
export async function watchFor(condition: () => boolean): Promise<void> {
  await waitFor(String(condition), condition, defaultTimeoutMs, 0);
}
