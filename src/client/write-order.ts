/**
 * Keeps the writes of one cache or replica to a key in the order of their calls. Commands keep
 * their order by themselves, so a write waits only for those that have not sent their last command
 * yet.
 */

import { monotonicMs } from './clock.js';
import { isOutage } from './connect/outcome.js';
import { TgcacheError } from './errors.js';

export interface Written {
  readonly keys: readonly string[];
  readonly tags: readonly string[];
  /** True if the write does not depend on the values that its keys have. */
  readonly overwrites?: boolean;
}

/** What a write can do with its turn. */
export interface Turn {
  /** Lets the next write begin before this one has ended. */
  readonly pass: () => void;
  /** Lets it begin only if it overwrites the key. Then check `overwrittenBy` before a retry. */
  readonly offer: () => void;
  /** The result of the write that has accepted the offer, or will. */
  readonly overwrittenBy: Promise<unknown> | null;
  readonly hasWaited: boolean;
}

class Place implements Turn {
  overwrittenBy: Promise<unknown> | null = null;
  hasWaited = false;
  /** True if a deletion of many keys waits for this write. Later writes must not overtake both. */
  isAwaited = false;
  private onPass!: (isUnanswered: boolean) => void;
  private onOffer!: (isUnanswered: boolean) => void;
  /** Both resolve with true if the cluster has not answered this write. */
  readonly passed = new Promise<boolean>((resolve) => {
    this.onPass = resolve;
  });
  readonly offered = new Promise<boolean>((resolve) => {
    this.onOffer = resolve;
  });

  constructor(private readonly leave: () => void) {}

  readonly offer = (): void => this.onOffer(false);

  readonly pass = (isUnanswered = false): void => {
    this.leave();
    this.onPass(isUnanswered);
    this.onOffer(isUnanswered);
  };
}

export class WriteOrder {
  /** The newest write of each key, until the next one may begin. */
  private readonly byKey = new Map<string, Place>();
  /** The writes that the next invalidation of each tag must wait for. */
  private readonly byTag = new Map<string, Set<Place>>();
  private readonly running = new Set<Promise<unknown>>();

  constructor(private readonly timeoutMs: number) {}

  /** Runs a write in its turn. */
  run<Result>(written: Written, write: (turn: Turn) => Promise<Result>): Promise<Result> {
    const before = written.keys.flatMap((key) => this.byKey.get(key) ?? []);
    const mayFollow = (place: Place) => written.overwrites === true && !place.isAwaited;
    const turns = before.map((place) => (mayFollow(place) ? place.offered : place.passed));
    const result = this.start(written, turns, write);
    for (const place of before) if (mayFollow(place)) place.overwrittenBy = result;
    return result;
  }

  /** Runs an invalidation after the writes with one of its tags. Later ones do not wait. */
  runAfterTags(tags: readonly string[], write: () => Promise<unknown>): Promise<unknown> {
    const before = tags.flatMap((tag) => {
      const places = [...(this.byTag.get(tag) ?? [])];
      // The next invalidation of the tag waits for this one, which stands for all these writes.
      this.byTag.delete(tag);
      return places;
    });
    return this.runAfter(before, tags, write);
  }

  /** Does the same for a deletion of all keys that begin with this text. */
  runAfterKeys(start: string, write: () => Promise<unknown>): Promise<unknown> {
    const before: Place[] = [];
    for (const [key, place] of this.byKey) if (key.startsWith(start)) before.push(place);
    return this.runAfter(before, [], write);
  }

  /** Resolves when all present writes have ended. */
  ended(): Promise<unknown> {
    return Promise.all(this.running);
  }

  private runAfter(
    before: readonly Place[],
    tags: readonly string[],
    write: () => Promise<unknown>,
  ): Promise<unknown> {
    for (const place of before) place.isAwaited = true;
    const turns = before.map(({ passed }) => passed);
    return this.start({ keys: [], tags }, turns, ({ pass }) => {
      pass();
      return write();
    });
  }

  private start<Result>(
    { keys, tags }: Written,
    before: readonly Promise<boolean>[],
    write: (turn: Turn) => Promise<Result>,
  ): Promise<Result> {
    const { byKey, byTag, running } = this;
    const place: Place = new Place(() => {
      for (const key of keys) if (byKey.get(key) === place) byKey.delete(key);
      for (const tag of tags) {
        const places = byTag.get(tag);
        if (places?.delete(place) && places.size === 0) byTag.delete(tag);
      }
    });
    for (const key of keys) byKey.set(key, place);
    for (const tag of tags) byTag.set(tag, (byTag.get(tag) ?? new Set<Place>()).add(place));
    place.hasWaited = before.length > 0;
    const result = place.hasWaited ? this.waitFor(before).then(() => write(place)) : write(place);
    const end = (isUnanswered: boolean) => {
      running.delete(ended);
      place.pass(isUnanswered);
    };
    const ended = result.then(
      () => end(false),
      (error: unknown) => end(error instanceof TgcacheError && isOutage(error)),
    );
    running.add(ended);
    return result;
  }

  /** In an outage, the time limits of the writes in a line must not add up. */
  private async waitFor(before: readonly Promise<boolean>[]): Promise<void> {
    const beganMs = monotonicMs();
    const isUnanswered = (await Promise.all(before)).includes(true);
    if (!isUnanswered || monotonicMs() - beganMs < this.timeoutMs) return;
    const text = 'the write was not executed: an earlier write to the same key timed out';
    throw new TgcacheError('TIMEOUT', text);
  }
}
