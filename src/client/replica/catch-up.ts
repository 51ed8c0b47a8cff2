/**
 * Makes the next reads of a replica linearizable: it requests the changes after the position of the
 * replica and applies them up to a mark. Callers share a request that was not sent yet.
 */
import { elapsedMs } from '../clock.js';
import { codeOf } from '../driver/driver.js';
import { type FeedEntry, parseFeedEntries } from '../feed-entries.js';
import { FeedReader } from '../feed-reader.js';
import type { Keyspace } from '../keyspace.js';
import { nextTick } from '../timers.js';
import type { ReplicaState } from './state.js';

export interface CatchUpParts {
  readonly state: Pick<ReplicaState<unknown>, 'untilWhole' | 'generation' | 'id'>;
  /** Applies feed entries to the replica. */
  readonly take: (received: readonly FeedEntry[]) => void;
  /** The feed's stream name for XREAD. */
  readonly stream: Buffer;
  readonly keyspace: Keyspace;
}

export class CatchUp {
  /**
   * The time, on the clock of `elapsedMs()`, up to which all acknowledged changes are in the
   * replica.
   */
  provenAtMs = Number.NEGATIVE_INFINITY;
  private nextRun: Promise<void> | null = null;

  constructor(private readonly parts: CatchUpParts) {}

  run(): Promise<void> {
    this.nextRun ??= new Promise<void>((resolve) => nextTick(resolve)).then(() => {
      this.nextRun = null;
      return this.requestChanges();
    });
    return this.nextRun;
  }

  private async requestChanges(): Promise<void> {
    const { state, stream, keyspace, take } = this.parts;
    for (let isProven = false; !isProven; ) {
      await state.untilWhole();
      const { generation, id } = state;
      const sentAtMs = elapsedMs();
      const reply = await keyspace.read(FeedReader.command(stream, id)).catch((error: unknown) => {
        if (codeOf(error) === 'TOOOLD') return null;
        throw error;
      });
      // The node no longer has the changes after `id`. The replica's own feed gets the same error
      // and reloads all keys, so wait for that.
      if (reply === null) await state.untilWhole(generation + 1);
      else if (state.generation === generation) {
        const received = parseFeedEntries(reply);
        take(received);
        isProven = received.at(-1)?.event === 'mark';
        if (isProven) this.provenAtMs = Math.max(this.provenAtMs, sentAtMs);
      }
    }
  }
}
