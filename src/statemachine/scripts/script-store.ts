/**
 * The scripts from the log by their SHA-1, and the libraries of functions. This is state and equal
 * on every node. The total size of scripts is limited. The oldest ones are removed first, because
 * clients send a missing script again.
 */
import { agreedLimits } from '../../agreed-limits.js';

export interface Library {
  readonly name: string;
  readonly source: string;
}

/**
 * Scripts are stored as settings in a snapshot, whose names begin with this. The values are lines.
 */
const scriptPrefix = 'script:';
const libraryPrefix = 'function:';

/** A source is in memory this many times while a snapshot is written, each with some objects. */
const storedCopies = 8;
const storedOverheadBytes = 2000;

const escaped = (text: string) => text.replace(/\\/g, '\\\\').replace(/\n/g, '\\n');
const unescaped = (text: string) =>
  text.replace(/\\(.)/g, (_, char) => (char === 'n' ? '\n' : char));

export class ScriptStore {
  private scripts = new Map<string, string>();
  private libraries = new Map<string, Library>();
  private scriptBytes = 0;
  /** What there was before the running transaction, if that may be undone. */
  private before: {
    readonly scripts: Map<string, string>;
    readonly libraries: Map<string, Library>;
    readonly scriptBytes: number;
    /** The scripts that were added to that map since. */
    readonly added: string[];
  } | null = null;

  find(sha: string): string | null {
    return this.scripts.get(sha) ?? null;
  }

  /** `memoryBytes` is the memory of one command, in which a snapshot must encode all scripts. */
  add(sha: string, source: string, memoryBytes: number): void {
    if (this.scripts.has(sha)) return;
    this.scripts.set(sha, source);
    this.scriptBytes += source.length;
    if (this.before?.scripts === this.scripts) this.before.added.push(sha);
    else this.evict(sha, memoryBytes);
  }

  /** Until keepChanges() or undoChanges(), none of the present scripts is evicted. */
  beginUndoable(): void {
    const { scripts, libraries, scriptBytes } = this;
    this.before = { scripts, libraries, scriptBytes, added: [] };
  }

  keepChanges(memoryBytes: number): void {
    const { scripts, added } = this.before!;
    this.before = null;
    if (scripts === this.scripts && added.length > 0) this.evict(added.at(-1)!, memoryBytes);
  }

  /** Returns true if that has changed the libraries. */
  undoChanges(): boolean {
    const { scripts, libraries, scriptBytes, added } = this.before!;
    const hadOtherLibraries = libraries !== this.libraries;
    for (const sha of added) scripts.delete(sha);
    this.scripts = scripts;
    this.libraries = libraries;
    this.scriptBytes = scriptBytes;
    this.before = null;
    return hadOtherLibraries;
  }

  /** Returns the libraries for a change, which must not reach those before a transaction. */
  private ownLibraries(): Map<string, Library> {
    if (this.before?.libraries === this.libraries) this.libraries = new Map(this.libraries);
    return this.libraries;
  }

  /** Removes scripts other than `sha` until the rest fits. */
  private evict(sha: string, memoryBytes: number): void {
    for (const [oldest, { length }] of this.scripts) {
      const fits =
        this.scriptBytes <= agreedLimits.scriptBytesMax &&
        this.scriptBytes * storedCopies + this.scripts.size * storedOverheadBytes <= memoryBytes;
      if (fits || oldest === sha) break;
      this.scripts.delete(oldest);
      this.scriptBytes -= length;
    }
  }

  flush(): void {
    this.scripts = new Map();
    this.scriptBytes = 0;
  }

  /** The sources, from the oldest on. */
  get allScripts(): readonly string[] {
    return [...this.scripts.values()];
  }

  get count(): number {
    return this.scripts.size;
  }

  get bytes(): number {
    return this.scriptBytes;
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
  libraryBytesWith(added: readonly Library[], replacesAll: boolean): number {
    const all = new Map(replacesAll ? [] : this.libraries);
    for (const library of added) all.set(library.name, library);
    let bytes = all.size * storedOverheadBytes;
    for (const { source } of all.values()) bytes += source.length * storedCopies;
    return bytes;
  }

  setLibrary(library: Library): void {
    this.ownLibraries().set(library.name, library);
  }

  removeLibrary(name: string): boolean {
    return this.ownLibraries().delete(name);
  }

  flushLibraries(): void {
    this.libraries = new Map();
  }

  /** The scripts and libraries as names and values of settings. */
  get stored(): readonly (readonly [string, string])[] {
    const scripts = [...this.scripts].map(([sha, source], at): [string, string] => [
      `${scriptPrefix}${String(at).padStart(8, '0')}:${sha}`,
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
      const source = unescaped(value);
      this.scripts.set(name.slice(name.lastIndexOf(':') + 1), source);
      this.scriptBytes += source.length;
      return true;
    }
    if (!name.startsWith(libraryPrefix)) return false;
    const library = { name: name.slice(libraryPrefix.length), source: unescaped(value) };
    this.libraries.set(library.name, library);
    return true;
  }
}
