/**
 * Deletes values whose tags have been invalidated. Nobody can read them any more, but those from
 * `set` and `update` aren't evicted by default, so they would stay until they expire.
 */
import { elapsedMs } from '../clock.js';
import { isPermissionDenied } from '../connect/outcome.js';
import { codeOf } from '../driver/driver.js';
import type { Keyspace } from '../keyspace.js';

/** Limits the running deletions. Any other value is left for the next read of its key. */
const runningMax = { keys: 1000, bytes: 16 * 1024 * 1024 };
/** How long to stop trying if this client may not delete. Each denial adds to the ACL log. */
const deniedMs = 600_000;

export class InvalidatedValues {
  private readonly running = new Set<string>();
  private runningBytes = 0;
  private deniedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly keyspace: Keyspace,
    private readonly onError: (error: Error) => void,
  ) {}

  /** Deletes the key in the background, unless its value is no longer `raw`. */
  delete(key: string, raw: Buffer): void {
    const { keyspace, running } = this;
    const isBusy = running.size >= runningMax.keys || this.runningBytes >= runningMax.bytes;
    if (isBusy || running.has(key) || elapsedMs() < this.deniedUntilMs) return;
    running.add(key);
    this.runningBytes += raw.length;
    void keyspace
      .write(['DELEX', keyspace.fullKey(key), 'IFEQ', raw])
      .catch((error: Error) => this.failed(error))
      .finally(() => {
        running.delete(key);
        this.runningBytes -= raw.length;
      });
  }

  /** A cache that only reads needs neither write permissions nor its keys' home cluster. */
  private failed(error: Error): void {
    if (isPermissionDenied(error) || codeOf(error) === 'NOTHOME') {
      this.deniedUntilMs = elapsedMs() + deniedMs;
    } else this.onError(error);
  }
}
