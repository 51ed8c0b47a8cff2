/** Polls for a condition, so that nothing has to sleep for a fixed time. */

import { setTimeout as sleep } from 'node:timers/promises';

/** A busy machine needs seconds to start a process. */
const defaultTimeoutMs = 50_000;

/**
 * Waits until `probe` returns a value other than null. Its errors count as null. The timeout error
 * includes the most recent one and says when it happened, because it may be long over.
 */
export async function waitFor<T>(
  what: string,
  probe: () => Promise<T | null> | T | null,
  timeoutMs = defaultTimeoutMs,
  intervalMsMax = 250,
): Promise<T> {
  const begun = performance.now();
  let last = 'the condition never held';
  for (;;) {
    try {
      const found = await probe();
      if (found !== null) return found;
    } catch (error) {
      last = `${String(error)} (after ${Math.round(performance.now() - begun)} ms)`;
    }
    const waitedMs = performance.now() - begun;
    if (waitedMs > timeoutMs) {
      throw new Error(`waited ${timeoutMs} ms for ${what}: ${last}`);
    }
    // On a busy machine, most of its time would go to the probes.
    await sleep(Math.min(Math.max(waitedMs / 10, 20), intervalMsMax));
  }
}
