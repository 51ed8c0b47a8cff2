/** Follows the changes of keys without gaps, also when another node has to take over. */
import type { ChangesPart } from '../../../src/features/changes/shapes/changes.js';
import { currentSite, ResponseError, read } from '../../data/api.js';
import { eventsIn } from '../../data/events.js';

export interface ChangeHandlers {
  /** Entries up to `oldThrough` happened before the subscription. */
  part(part: ChangesPart, oldThrough: number): void;
  /** Some changes are no longer available. */
  missed(): void;
  /** Called when updates start and when they stop. */
  live(isLive: boolean): void;
  /** The node rejects the subscription. No changes will follow. */
  refused(why: string): void;
}

const beginMsMax = 4000;
const retryMs = 500;
const checkMs = 1000;

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * `query` is a query of /v1/changes. Runs until `left` is aborted, and pauses while the tab is
 * hidden.
 */
export async function follow(
  query: string,
  handlers: ChangeHandlers,
  left: AbortSignal,
): Promise<void> {
  let after = '';
  let oldThrough = 0;
  while (!left.aborted) {
    if (document.hidden) {
      await sleep(retryMs);
      continue;
    }
    const cut = new AbortController();
    let at = currentSite();
    // A node that hangs does not close the connection, but other requests have left it by then.
    const watch = setInterval(() => {
      if (document.hidden || currentSite() !== at) cut.abort();
    }, checkMs);
    try {
      const path = `v1/changes?${query}${after && `&after=${after}`}`;
      const signal = AbortSignal.any([left, cut.signal]);
      const response = await read(path, { signal, isStream: true, msMax: beginMsMax });
      at = currentSite();
      handlers.live(true);
      for await (const { id, name, data } of eventsIn(response)) {
        if (name === 'too-old') {
          after = '';
          handlers.missed();
        } else if (name === 'message') {
          if (after === '') oldThrough = Number.parseInt(id, 10);
          after = id;
          if (data !== '') handlers.part(JSON.parse(data), oldThrough);
        }
      }
    } catch (error) {
      if (error instanceof ResponseError && error.status === 410) {
        after = '';
        handlers.missed();
      } else if (error instanceof ResponseError && error.status < 500)
        return handlers.refused(error.message);
    } finally {
      clearInterval(watch);
    }
    if (left.aborted) return;
    if (!document.hidden) handlers.live(false);
    await sleep(retryMs);
  }
}
