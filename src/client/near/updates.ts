/**
 * Implements `update` with optimistic concurrency: it reads the value, computes the new one, and
 * writes that only if the stored bytes are unchanged (compare-and-set). Otherwise it starts over.
 */

import { randomBytes } from 'node:crypto';
import { elapsedMs } from '../clock.js';
import { TgcacheError } from '../errors.js';
import { checkName } from '../names.js';
import { prepared } from '../prepared-write.js';
import { type TagVersions, tagAttemptsMax, tagConflict } from '../tag-versions.js';
import { type Versions, withTags } from '../tagged.js';
import { clearTimeout, setTimeout } from '../timers.js';
import { warnOfTagsWithoutTtl } from '../warnings.js';
import { expiryArguments, storedMsFor, type Ttl, type Writes } from '../writes.js';
import type { NearStore, ReadValue } from './near-store.js';
import type { LoadSettings } from './options.js';

export type Change<T> = (old: T | undefined) => Promise<T | undefined> | T | undefined;

export interface UpdateSettings {
  /** The new TTL. Null keeps the TTL of an existing value. */
  readonly ttl: Ttl;
  readonly jitter: number;
  /** The new tags. Null keeps the tags of an existing value. */
  readonly tags: readonly string[] | null;
  /** Supplies the TTL and tags for a new key, if the call doesn't specify them. */
  readonly defaults: LoadSettings;
}

/** Maximum number of attempts. Each failed one means that another client has changed the key. */
const attemptsMax = 1000;
/**
 * How long a key's later writes wait for a running `change` function. They can't wait forever,
 * because that function may itself be waiting for one of them.
 */
const queueMsMax = 1000;

export class Updates<T> {
  constructor(
    private readonly store: NearStore<T>,
    private readonly tags: TagVersions,
    private readonly writes: Writes<T>,
  ) {}

  update(key: string, change: Change<T>, settings: UpdateSettings): Promise<T | undefined> {
    checkName(key, 'key');
    const written = { keys: [key], tags: settings.tags ?? settings.defaults.tags };
    return this.writes.order.run(written, ({ pass }) =>
      this.tryUntilDone(key, change, settings, pass),
    );
  }

  private async tryUntilDone(
    key: string,
    change: Change<T>,
    settings: UpdateSettings,
    // This is the update's `Turn.pass` (../write-order.ts).
    pass: () => void,
  ): Promise<T | undefined> {
    // If the value keeps its TTL but gets new tags, read that TTL too, because the keys that hold
    // the tags' versions must not expire before the value does.
    const withExpiry = typeof settings.ttl !== 'number' && (settings.tags?.length ?? 0) > 0;
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const found = await this.store.read(key, { tags: settings.defaults.tags, withExpiry });
      const old = found.value === undefined ? undefined : this.store.decodeAgain(key, found.raw!);
      const timer = setTimeout(pass, queueMsMax).unref();
      let value: T | undefined;
      try {
        value = await change(old);
      } finally {
        clearTimeout(timer);
      }
      const isDone =
        value === undefined
          ? await this.deleteFound(key, found)
          : await this.replace(key, found, value, settings);
      if (isDone) return value;
    }
    throw new TgcacheError(
      'CONFLICT',
      `${key} changed ${attemptsMax} times while it was being updated`,
    );
  }

  /**
   * Deletes the value if it is unchanged. Like `delete`, this stops running loads from storing
   * their values.
   */
  private async deleteFound(key: string, { raw }: ReadValue<T>): Promise<boolean> {
    const { keyspace } = this.store;
    // If the key was absent, DELEX compares it with random bytes, so it deletes nothing. The
    // command still makes the cluster refuse the fills of loads that began earlier.
    const count = await prepared(
      this.writes.forgetLoads([key]),
      keyspace.write(['DELEX', keyspace.fullKey(key), 'IFEQ', raw ?? randomBytes(16)]),
    );
    if (raw !== null) return Number(count) === 1;
    return (await this.store.reads.read([key])).value(key) === null;
  }

  private async replace(
    key: string,
    found: ReadValue<T>,
    value: T,
    { ttl, jitter, tags, defaults }: UpdateSettings,
  ): Promise<boolean> {
    const { value: old, raw, versions, dueMs } = found;
    const isThere = old !== undefined;
    const { keyspace } = this.store;
    const expiry = { ttl: ttl ?? (isThere ? null : defaults.ttl), jitter };
    const newTtlMs = storedMsFor(expiry, value, defaults.staleMs);
    if (newTtlMs === 0) return this.deleteFound(key, found);
    const keepsTtl = isThere && newTtlMs === null;
    const leftMs = Number.isFinite(dueMs) ? Math.max(1, Math.ceil(dueMs - elapsedMs())) : null;
    const newTags = tags ?? (isThere ? null : defaults.tags);
    if (newTags === null && versions.size > 0 && !(await this.tags.retainAll(versions)))
      return false;
    const ttlMs = keepsTtl ? leftMs : newTtlMs;
    if (newTags?.length && ttlMs === null) warnOfTagsWithoutTtl();
    const stored = withTags(
      this.writes.encode(value),
      newTags === null ? versions : await this.currentVersions(newTags, ttlMs),
    );
    const reply = await prepared(
      Promise.all([
        this.writes.forgetMiss(key),
        newTags === null && !keepsTtl ? this.tags.extendAll(versions, newTtlMs) : null,
      ]),
      keyspace.write([
        'SET',
        keyspace.fullKey(key),
        stored,
        ...(raw === null ? ['NX'] : ['IFEQ', raw]),
        ...(keepsTtl ? ['KEEPTTL'] : expiryArguments(newTtlMs)),
      ]),
    );
    return reply !== null;
  }

  private async currentVersions(tags: readonly string[], ttlMs: number | null): Promise<Versions> {
    for (let attempt = 0; attempt < tagAttemptsMax; attempt++) {
      const { versions, isSure } = await this.tags.of(tags, ttlMs);
      if (isSure || (await this.tags.areCurrent(versions))) return versions;
    }
    throw tagConflict(tags);
  }
}
