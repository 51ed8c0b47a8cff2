/** Knows which keys of a replica have tags, and whether these are still valid (see tagged.ts). */
import { parseStored, type Versions } from '../tagged.js';

export class TaggedKeys {
  /** Each tag's current version. */
  private readonly versions = new Map<string, string>();
  /** Each key's tags, with the versions that its value was stored with. */
  private readonly tags = new Map<string, Versions>();
  /** The keys that have each tag. */
  private readonly keys = new Map<string, Set<string>>();

  /** Registers the tags of the new value of a key. */
  set(key: string, bytes: Buffer): void {
    if (this.tags.size > 0) this.delete(key);
    const { tags } = parseStored(bytes);
    if (tags.size === 0) return;
    this.tags.set(key, tags);
    for (const tag of tags.keys()) {
      const others = this.keys.get(tag);
      if (others === undefined) this.keys.set(tag, new Set([key]));
      else others.add(key);
    }
  }

  delete(key: string): void {
    for (const tag of this.tags.get(key)?.keys() ?? []) {
      const others = this.keys.get(tag);
      if (others?.delete(key) && others.size === 0) this.keys.delete(tag);
    }
    this.tags.delete(key);
  }

  clear(): void {
    this.versions.clear();
    this.tags.clear();
    this.keys.clear();
  }

  /** Sets the version of a tag, or null if it no longer has one. Returns the keys with the tag. */
  setVersion(tag: string, version: string | null): readonly string[] {
    if (version === null) this.versions.delete(tag);
    else this.versions.set(tag, version);
    return [...(this.keys.get(tag) ?? [])];
  }

  /** Returns all keys that have tags. */
  all(): readonly string[] {
    return [...this.tags.keys()];
  }

  hasValidTags(key: string): boolean {
    const tags = this.tags.get(key) ?? new Map<string, string>();
    return [...tags].every(([tag, version]) => this.versions.get(tag) === version);
  }
}
