/**
 * One read of a key, together with everything that its fill depends on: its tags' versions and its
 * guard, which is a key that all loads under the prefix share.
 */
import assert from 'node:assert';
import { tagKey } from '../../library-keys.js';
import type { Versions } from '../../tagged.js';
import type { NearStore, ReadValue } from '../near-store.js';
import type { LoadSettings } from '../options.js';
import type { Watch } from '../watches.js';

/** The key that a load is for. */
export interface Target<T> {
  readonly store: NearStore<T>;
  readonly key: string;
  readonly settings: LoadSettings;
}

export class KeyRead<T> {
  /** The keys of this load's tags and the old value's tags. A change to any outdates the read. */
  readonly tagKeys: readonly string[];
  /** The keys whose versions the fill depends on: its guard and its tags. */
  private readonly versionKeys: readonly string[];

  constructor(
    readonly target: Target<T>,
    readonly watch: Watch,
    /** The read's result. */
    readonly found: ReadValue<T>,
    readonly guardKey: string,
  ) {
    const { tags } = target.settings;
    const ofTags = tags.map(tagKey);
    this.versionKeys = [guardKey, ...ofTags];
    this.tagKeys =
      found.versions.size === 0
        ? ofTags
        : Array.from(new Set([...tags, ...found.versions.keys()]), tagKey);
  }

  /** True if the feed has reported a change that outdates the read. */
  get hasChanged(): boolean {
    const hasChanged = (key: string) => this.hasKeyChanged(key);
    const { target, versionKeys, tagKeys } = this;
    return hasChanged(target.key) || versionKeys.some(hasChanged) || tagKeys.some(hasChanged);
  }

  hasKeyChanged(key: string): boolean {
    return this.watch.hasChanged(key, this.found.answer.positionOf(key));
  }

  /** Returns the value that was read for a library key, or null if it didn't exist. */
  textOf(key: string): string | null {
    return this.found.answer.value(key)?.toString() ?? null;
  }

  /** Returns the value of a version that a ticket depends on. */
  tokenOf(key: string): string {
    const text = this.textOf(key);
    assert(text !== null, 'a ticket is given only when its versions exist');
    return text;
  }

  /** The versions of the tags with which the result is stored. */
  get versions(): Versions {
    return new Map(this.target.settings.tags.map((tag) => [tag, this.tokenOf(tagKey(tag))]));
  }

  /** True if a version must be created. It must exist before the loader is called. */
  get lacksVersions(): boolean {
    return this.versionKeys.some((key) => this.textOf(key) === null);
  }

  createVersions(): Promise<unknown> {
    const { tags } = this.target.store;
    const absent = this.versionKeys.filter((key) => this.textOf(key) === null);
    return Promise.all(absent.map((key) => tags.create(key, this.ttlMsOf(key))));
  }

  /**
   * Keeps the versions from expiring during the load. This rarely sends a command, because an
   * extension sets twice the required TTL, which usually covers the following loads too.
   */
  extendVersions(): void {
    const { tags, onError } = this.target.store;
    for (const key of this.versionKeys) {
      tags.extend(key, this.tokenOf(key), this.ttlMsOf(key)).catch(onError);
    }
  }

  /** Reads the guard and the tags again. Returns true if all have the same values. */
  async isSame(): Promise<boolean> {
    const keys = [this.guardKey, ...this.tagKeys];
    const answer = await this.target.store.reads.read(keys);
    return keys.every((key) => areEqual(answer.value(key), this.found.answer.value(key)));
  }

  /**
   * Returns a version's TTL during the load. Tags get the value's final TTL when it is stored. Null
   * means no expiry.
   */
  private ttlMsOf(versionKey: string): number | null {
    const { store, settings } = this.target;
    const { shield } = store;
    return versionKey === this.guardKey ? shield.guardMsFor(settings) : shield.tagMsFor(settings);
  }
}

function areEqual(one: Buffer | null, other: Buffer | null): boolean {
  return one === null || other === null ? one === other : one.equals(other);
}
