/**
 * Reports near cache hits to the cluster with TOUCH. Otherwise the cluster wouldn't see any reads
 * of the hottest keys, and would evict them. Each round only reports the first keys that are used
 * in it, which are likely to include the frequent ones.
 */
import { isPermissionDenied } from '../connect/outcome.js';
import type { Keyspace } from '../keyspace.js';
import { loadKey, missKey, tagKey } from '../library-keys.js';
import { clearInterval, setInterval } from '../timers.js';
import type { Entry } from './entry.js';

const roundMs = 2000;
/**
 * Maximum number of keys in a round, without shards (`alone`) and with them. With shards, most keys
 * need a command of their own.
 */
const keysMax = { alone: 1000, sharded: 200 };

export class Touches {
  private round = 1;
  private readonly keys = new Set<string>();
  private isSending = false;
  private readonly timer = setInterval(() => void this.send(), roundMs).unref();

  constructor(
    private readonly keyspace: Keyspace,
    private readonly onError: (error: Error) => void,
  ) {}

  used(entry: Entry): void {
    if (entry.touchRound !== this.round) this.add(entry);
  }

  close(): void {
    clearInterval(this.timer);
  }

  private add(entry: Entry): void {
    const { keys } = this;
    entry.touchRound = this.round;
    if (keys.size >= (this.keyspace.directory.isSharded ? keysMax.sharded : keysMax.alone)) return;
    if (entry.isMissing) keys.add(loadKey(entry.key)).add(missKey(entry.key));
    else if (entry.value !== undefined) keys.add(entry.key);
    for (const tag of entry.tags) keys.add(tagKey(tag));
  }

  private async send(): Promise<void> {
    if (this.isSending || this.keys.size === 0) return;
    const { keyspace } = this;
    const keys = [...this.keys];
    this.keys.clear();
    this.round++;
    this.isSending = true;
    try {
      await keyspace.bySlot(keys, (fullKeys) => keyspace.read(['TOUCH', ...fullKeys]));
    } catch (error) {
      // The permission for TOUCH is optional.
      if (isPermissionDenied(error)) this.close();
      else this.onError(error as Error);
    } finally {
      this.isSending = false;
    }
  }
}
