/**
 * Makes a cache's or replica's writes to a key take effect in the order of their calls, even though
 * a write may take several commands. Commands stay in order once they are sent, so a write only
 * waits for earlier writes that haven't sent their last command yet.
 *
 * A write with a tag also waits until the earlier invalidations of that tag have ended. They would
 * otherwise invalidate its value if they were delayed or retried.
 */

import { monotonicMs } from './clock.js';
import { isOutage } from './connect/outcome.js';
import { TgcacheError } from './errors.js';

/** The keys and tags that a write affects. */
export interface Written {
  readonly keys: readonly string[];
  readonly tags: readonly string[];
  /** True if the write doesn't depend on its keys' current values. */
  readonly overwrites?: boolean;
}

/** Lets a running write release the next write to the same key early. */
export interface Turn {
  /** Lets the next write begin before this one has ended. */
  readonly pass: () => void;
  /**
   * Lets the next write begin early, but only if it overwrites the key. If such a write exists,
   * this one must not be retried, because the retry would replace the newer value. So check
   * `overwrittenBy` before each retry.
   */
  readonly offer: () => void;
  /** The result of the later write that overwrites the key, or null if there is none. */
  readonly overwrittenBy: Promise<unknown> | null;
  /** True if this write had to wait for an earlier one before it could begin. */
  readonly hasWaited: boolean;
}

const isUnansweredBy = (error: unknown) => error instanceof TgcacheError && isOutage(error);

async function isAnyTrue(results: readonly Promise<boolean>[]): Promise<boolean> {
  return (await Promise.all(results)).includes(true);
}

/** One write's position in the queues of its keys and tags. */
class QueuedWrite implements Turn {
  overwrittenBy: Promise<unknown> | null = null;
  hasWaited = false;
  /**
   * True if a `clear` or a tag invalidation is waiting for this write. Later writes to the key then
   * have to wait for pass(), even if they overwrite it and offer() has been called.
   */
  isAwaited = false;
  onAwaited: (() => void) | null = null;
  private onPass!: (isUnanswered: boolean) => void;
  private onOffer!: (isUnanswered: boolean) => void;
  /**
   * `passed` resolves when pass() is called, and `offered` when either offer() or pass() is. They
   * resolve to true if this write failed because of an outage.
   */
  readonly passed = new Promise<boolean>((resolve) => {
    this.onPass = resolve;
  });
  readonly offered = new Promise<boolean>((resolve) => {
    this.onOffer = resolve;
  });

  constructor(private readonly leave: () => void) {}

  /**
   * Waits for invalidations, but only until a later one waits for this write. That one will
   * invalidate the value anyway, and a busy tag's writes and invalidations would otherwise form an
   * ever longer chain.
   */
  outlast(invalidations: readonly Promise<boolean>[]): Promise<boolean> {
    return new Promise((resolve) => {
      this.onAwaited = () => resolve(false);
      void isAnyTrue(invalidations).then(resolve);
    });
  }

  readonly offer = (): void => this.onOffer(false);

  readonly pass = (isUnanswered = false): void => {
    this.leave();
    this.onPass(isUnanswered);
    this.onOffer(isUnanswered);
  };
}

export class WriteOrder {
  /** Each key's newest write, until it lets the next one begin. */
  private readonly byKey = new Map<string, QueuedWrite>();
  /** The writes that the next invalidation of each tag must wait for. */
  private readonly byTag = new Map<string, Set<QueuedWrite>>();
  /**
   * For each tag, resolves when its running invalidations have ended, to true if one of them has
   * failed because of an outage.
   */
  private readonly invalidations = new Map<string, Promise<boolean>>();
  private readonly running = new Set<Promise<unknown>>();

  constructor(private readonly timeoutMs: number) {}

  /** Runs a write once the earlier writes to its keys allow it. */
  run<Result>(written: Written, write: (turn: Turn) => Promise<Result>): Promise<Result> {
    const before = written.keys.flatMap((key) => this.byKey.get(key) ?? []);
    const mayFollow = (queued: QueuedWrite) => written.overwrites === true && !queued.isAwaited;
    const turns = before.map((queued) => (mayFollow(queued) ? queued.offered : queued.passed));
    const invalidations = written.tags.flatMap((tag) => this.invalidations.get(tag) ?? []);
    const result = this.start(written, turns, write, invalidations);
    for (const queued of before) if (mayFollow(queued)) queued.overwrittenBy = result;
    return result;
  }

  /** Runs an invalidation after pending writes with any of its tags. */
  runAfterTags(tags: readonly string[], write: () => Promise<unknown>): Promise<unknown> {
    const before = tags.flatMap((tag) => {
      const tagged = [...(this.byTag.get(tag) ?? [])];
      // The next invalidation of the tag waits for this one, which stands for all these writes.
      this.byTag.delete(tag);
      return tagged;
    });
    const result = this.runAfter(before, tags, write);
    const ended = result.then(() => false, isUnansweredBy);
    const { invalidations } = this;
    for (const tag of tags) {
      const earlier = invalidations.get(tag);
      const all = earlier === undefined ? ended : isAnyTrue([earlier, ended]);
      invalidations.set(tag, all);
      void all.then(() => invalidations.get(tag) === all && invalidations.delete(tag));
    }
    return result;
  }

  isInvalidating(tags: readonly string[]): boolean {
    return tags.some((tag) => this.invalidations.has(tag));
  }

  /** Runs a deletion of all keys that begin with `start` after the pending writes to those keys. */
  runAfterKeys(start: string, write: () => Promise<unknown>): Promise<unknown> {
    const before: QueuedWrite[] = [];
    for (const [key, queued] of this.byKey) if (key.startsWith(start)) before.push(queued);
    return this.runAfter(before, [], write);
  }

  /** Resolves when all writes that are pending now have finished. */
  ended(): Promise<unknown> {
    return Promise.all(this.running);
  }

  private runAfter(
    before: readonly QueuedWrite[],
    tags: readonly string[],
    write: () => Promise<unknown>,
  ): Promise<unknown> {
    for (const queued of before) {
      queued.isAwaited = true;
      queued.onAwaited?.();
    }
    const turns = before.map(({ passed }) => passed);
    return this.start({ keys: [], tags }, turns, ({ pass }) => {
      pass();
      return write();
    });
  }

  private start<Result>(
    { keys, tags }: Written,
    turns: readonly Promise<boolean>[],
    write: (turn: Turn) => Promise<Result>,
    invalidations: readonly Promise<boolean>[] = [],
  ): Promise<Result> {
    const { byKey, byTag, running } = this;
    const queued: QueuedWrite = new QueuedWrite(() => {
      for (const key of keys) if (byKey.get(key) === queued) byKey.delete(key);
      for (const tag of tags) {
        const tagged = byTag.get(tag);
        if (tagged?.delete(queued) && tagged.size === 0) byTag.delete(tag);
      }
    });
    for (const key of keys) byKey.set(key, queued);
    for (const tag of tags) byTag.set(tag, (byTag.get(tag) ?? new Set<QueuedWrite>()).add(queued));
    const before = invalidations.length === 0 ? turns : [...turns, queued.outlast(invalidations)];
    queued.hasWaited = before.length > 0;
    const result = queued.hasWaited
      ? this.waitFor(before).then(() => write(queued))
      : write(queued);
    const end = (isUnanswered: boolean) => {
      running.delete(ended);
      queued.pass(isUnanswered);
    };
    const ended = result.then(
      () => end(false),
      (error: unknown) => end(isUnansweredBy(error)),
    );
    running.add(ended);
    return result;
  }

  /**
   * Waits for earlier writes. In an outage it fails, so that queued writes' timeouts don't add up.
   */
  private async waitFor(before: readonly Promise<boolean>[]): Promise<void> {
    const beganMs = monotonicMs();
    const isUnanswered = await isAnyTrue(before);
    if (!isUnanswered || monotonicMs() - beganMs < this.timeoutMs) return;
    const text = 'the write was not executed: an earlier write to the same key or tag timed out';
    throw new TgcacheError('TIMEOUT', text);
  }
}
