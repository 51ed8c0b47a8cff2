/**
 * The replicated settings that all nodes share, by name. There can be thousands of users, so
 * settings are also grouped by their prefix, such as `user:`, and a group can be listed without
 * scanning all the others.
 */
import { hashOfPair } from '../bytes/fingerprints.js';

export class SharedSettingsMap {
  /** A hash of all current names and values. */
  fingerprint = 0;
  private readonly all = new Map<string, string>();
  private readonly groups = new Map<string, Map<string, string>>();
  private changed = new Set<string>();

  constructor(pairs: Iterable<readonly [string, string]>) {
    for (const [name, value] of pairs) this.set(name, value);
  }

  has(name: string): boolean {
    return this.all.has(name);
  }

  get(name: string): string | null {
    return this.all.get(name) ?? null;
  }

  /** An empty value removes the setting. */
  set(name: string, value: string): void {
    this.changed.add(name);
    const before = this.all.get(name);
    if (before !== undefined) this.fingerprint ^= hashOfPair(name, before);
    if (value !== '') this.fingerprint ^= hashOfPair(name, value);
    const begin = beginOf(name);
    const group = this.groups.get(begin) ?? new Map<string, string>();
    for (const settings of [this.all, group]) {
      if (value === '') settings.delete(name);
      else settings.set(name, value);
    }
    if (group.size === 0) this.groups.delete(begin);
    else this.groups.set(begin, group);
  }

  /** Returns the settings whose names start with `prefix`, sorted as they are in a snapshot. */
  startingWith(prefix: string): readonly (readonly [string, string])[] {
    return this.unsorted(prefix).sort();
  }

  /** Like startingWith(), but faster. The order differs between nodes, so commands can't use it. */
  unsorted(prefix: string): (readonly [string, string])[] {
    const begin = beginOf(prefix);
    const settings = begin === '' ? this.all : (this.groups.get(begin) ?? []);
    return [...settings].filter(([name]) => name.startsWith(prefix));
  }

  /** Returns the names of the settings that were set since the last call. */
  takeChanged(): ReadonlySet<string> {
    const { changed } = this;
    this.changed = new Set();
    return changed;
  }
}

/** Returns the name up to and including its first colon, or an empty string if it has none. */
function beginOf(name: string): string {
  return name.slice(0, name.indexOf(':') + 1);
}
