/**
 * Stores the sources of scripts, by SHA-1, and of function libraries. They come from the log, and
 * are part of the replicated state. The total size of the scripts is limited. Scripts that EVAL has
 * merely cached are removed first, because their clients will send them again, and they never
 * displace a script from SCRIPT LOAD.
 */
import { agreedLimits } from '../../agreed-limits.js';
import { hashOfPair, mix } from '../bytes/fingerprints.js';

export interface Library {
  readonly name: string;
  readonly source: string;
}

/**
 * Snapshots store scripts as settings with this prefix, and escape each source to a single line.
 */
const scriptPrefix = 'script:';
const cachedMark = ':cached';
const libraryPrefix = 'function:';

/**
 * The memory that we allow for encoding a script or library for a snapshot: this many times the
 * length of its source, plus a fixed overhead.
 */
const storedCopies = 8;
const storedOverheadBytes = 2000;
/** Cached scripts may take this share of the limit even if loaded ones take all of it. */
const cachedShare = 1 / 8;

const escaped = (text: string) => text.replace(/\\/g, '\\\\').replace(/\n/g, '\\n');
const unescaped = (text: string) =>
  text.replace(/\\(.)/g, (_, char) => (char === 'n' ? '\n' : char));

export class ScriptStore {
  private scripts = new Map<string, string>();
  private libraries = new Map<string, Library>();
  /** A hash of the libraries' names and sources. */
  private librariesHash = 0;
  private scriptBytes = 0;
  /** The SHA-1s of the scripts that are only cached, oldest first, and their total length. */
  private cached = new Set<string>();
  private cachedBytes = 0;
  /** The state before the running transaction, if that may be undone. */
  private before: {
    readonly scripts: Map<string, string>;
    readonly libraries: Map<string, Library>;
    readonly librariesHash: number;
    readonly scriptBytes: number;
    readonly cached: Set<string>;
    readonly cachedBytes: number;
    /** The SHA-1s of the scripts that the transaction has added to `scripts`. */
    readonly added: string[];
    /**
     * The cached scripts that SCRIPT LOAD has loaded again. If the transaction succeeds, they no
     * longer count as cached.
     */
    readonly loaded: string[];
  } | null = null;

  find(sha: string): string | null {
    return this.scripts.get(sha) ?? null;
  }

  /**
   * Stores a script. `memoryBytes` is the memory limit for one command, which must be enough to
   * encode all scripts for a snapshot.
   */
  add(sha: string, source: string, memoryBytes: number, isCached = false): void {
    const before = this.before?.scripts === this.scripts ? this.before : null;
    if (!this.scripts.has(sha)) {
      this.insert(sha, source, isCached);
      before?.added.push(sha);
    } else if (isCached || !this.cached.has(sha)) return;
    else if (before === null) this.uncache(sha);
    else before.loaded.push(sha);
    if (before === null) this.evict(sha, memoryBytes);
  }

  private insert(sha: string, source: string, isCached: boolean): void {
    this.scripts.set(sha, source);
    this.scriptBytes += source.length;
    if (!isCached) return;
    this.cached.add(sha);
    this.cachedBytes += source.length;
  }

  private uncache(sha: string): void {
    if (this.cached.delete(sha)) this.cachedBytes -= this.scripts.get(sha)!.length;
  }

  private remove(sha: string): void {
    this.uncache(sha);
    this.scriptBytes -= this.scripts.get(sha)!.length;
    this.scripts.delete(sha);
  }

  /** Until keepChanges() or undoChanges(), none of the present scripts is evicted. */
  beginUndoable(): void {
    const { scripts, libraries, librariesHash, scriptBytes, cached, cachedBytes } = this;
    this.before = {
      scripts,
      libraries,
      librariesHash,
      scriptBytes,
      cached,
      cachedBytes,
      added: [],
      loaded: [],
    };
  }

  keepChanges(memoryBytes: number): void {
    const { scripts, added, loaded } = this.before!;
    this.before = null;
    const newest = added.at(-1) ?? loaded.at(-1);
    if (scripts !== this.scripts || newest === undefined) return;
    for (const sha of loaded) this.uncache(sha);
    this.evict(newest, memoryBytes);
  }

  /** Rolls back to beginUndoable(). Returns true if that changed the libraries. */
  undoChanges(): boolean {
    const { scripts, libraries, scriptBytes, cached, cachedBytes, added } = this.before!;
    const hadOtherLibraries = libraries !== this.libraries;
    for (const sha of added) {
      scripts.delete(sha);
      cached.delete(sha);
    }
    this.cached = cached;
    this.cachedBytes = cachedBytes;
    this.scripts = scripts;
    this.libraries = libraries;
    this.librariesHash = this.before!.librariesHash;
    this.scriptBytes = scriptBytes;
    this.before = null;
    return hadOtherLibraries;
  }

  /** Returns the libraries for writing. They are copied first if a transaction may be undone. */
  private ownLibraries(): Map<string, Library> {
    if (this.before?.libraries === this.libraries) this.libraries = new Map(this.libraries);
    return this.libraries;
  }

  /** Removes scripts other than `sha` until the rest fits. */
  private evict(sha: string, memoryBytes: number): void {
    const { scripts, cached } = this;
    const isWithin = (count: number, bytes: number, share = 1) =>
      bytes <= agreedLimits.scriptBytesMax * share &&
      bytes * storedCopies + count * storedOverheadBytes <= memoryBytes * share;
    for (const oldest of cached) {
      const fits =
        isWithin(scripts.size, this.scriptBytes) ||
        isWithin(cached.size, this.cachedBytes, cachedShare);
      if (fits || oldest === sha) break;
      this.remove(oldest);
    }
    for (const oldest of scripts.keys()) {
      if (isWithin(scripts.size - cached.size, this.scriptBytes - this.cachedBytes)) break;
      if (oldest !== sha && !cached.has(oldest)) this.remove(oldest);
    }
  }

  flush(): void {
    this.scripts = new Map();
    this.scriptBytes = 0;
    this.cached = new Set();
    this.cachedBytes = 0;
  }

  /** The sources, oldest first. */
  get allScripts(): readonly string[] {
    return [...this.scripts.values()];
  }

  get count(): number {
    return this.scripts.size;
  }

  get bytes(): number {
    return this.scriptBytes;
  }

  /** A hash of the libraries, and of counters for the scripts, which any EVAL can add to. */
  get fingerprint(): number {
    return mix(mix(mix(this.librariesHash, this.count), this.scriptBytes), this.cachedBytes);
  }

  get libraryCount(): number {
    return this.libraries.size;
  }

  /** Sorted by name. */
  get allLibraries(): readonly Library[] {
    return [...this.libraries.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  library(name: string): Library | null {
    return this.libraries.get(name) ?? null;
  }

  /** Returns the memory that a snapshot needs for the libraries, if these are added. */
  libraryBytesWith(added: readonly Library[], others: 'keep-others' | 'drop-others'): number {
    const all = new Map(others === 'drop-others' ? [] : this.libraries);
    for (const library of added) all.set(library.name, library);
    let bytes = all.size * storedOverheadBytes;
    for (const { source } of all.values()) bytes += source.length * storedCopies;
    return bytes;
  }

  setLibrary(library: Library): void {
    this.toggleInHash(this.library(library.name));
    this.toggleInHash(library);
    this.ownLibraries().set(library.name, library);
  }

  removeLibrary(name: string): boolean {
    this.toggleInHash(this.library(name));
    return this.ownLibraries().delete(name);
  }

  /** Adds a library to `librariesHash`, or takes it out again. */
  private toggleInHash(library: Library | null): void {
    if (library !== null) this.librariesHash ^= hashOfPair(library.name, library.source);
  }

  flushLibraries(): void {
    this.libraries = new Map();
    this.librariesHash = 0;
  }

  /** The scripts and libraries as names and values of settings. */
  get stored(): readonly (readonly [string, string])[] {
    const markOf = (sha: string) => (this.cached.has(sha) ? cachedMark : '');
    const scripts = [...this.scripts].map(([sha, source], at): [string, string] => [
      `${scriptPrefix}${String(at).padStart(8, '0')}${markOf(sha)}:${sha}`,
      escaped(source),
    ]);
    const libraries = this.allLibraries.map(({ name, source }): [string, string] => [
      libraryPrefix + name,
      escaped(source),
    ]);
    return [...libraries, ...scripts];
  }

  /** Restores an element of `stored`. Returns false if it is an ordinary setting. */
  restore(name: string, value: string): boolean {
    if (name.startsWith(scriptPrefix)) {
      const sha = name.slice(name.lastIndexOf(':') + 1);
      this.insert(sha, unescaped(value), name.includes(cachedMark));
      return true;
    }
    if (!name.startsWith(libraryPrefix)) return false;
    const library = { name: name.slice(libraryPrefix.length), source: unescaped(value) };
    this.setLibrary(library);
    return true;
  }
}
