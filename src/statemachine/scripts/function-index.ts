/** Finds a library's function by name, for FCALL. Names are case-insensitive. */
import type { ScriptFlag } from './first-line.js';
import type { Library } from './script-store.js';

export interface FunctionInfo {
  readonly name: string;
  readonly description: string | null;
  readonly flags: readonly ScriptFlag[];
  readonly library: Library;
}

export class FunctionIndex {
  /**
   * The functions with each lowercase name. There is normally just one, but restoring a damaged
   * dump can leave several libraries with a function of the same name. Those functions are ordered
   * by their libraries' names, and FCALL calls the last one.
   */
  private readonly byName = new Map<string, readonly FunctionInfo[]>();
  private readonly byLibrary = new Map<string, readonly FunctionInfo[]>();

  get size(): number {
    return this.byName.size;
  }

  find(name: string): FunctionInfo | null {
    return this.byName.get(name.toLowerCase())?.at(-1) ?? null;
  }

  ofLibrary(name: string): readonly FunctionInfo[] {
    return (this.byLibrary.get(name) ?? []).filter((info) => this.find(info.name) === info);
  }

  /** Replaces the functions of the library. */
  add({ name: library }: Library, functions: readonly FunctionInfo[]): void {
    this.remove(library);
    const byLowerName = new Map(functions.map((info) => [info.name.toLowerCase(), info]));
    this.byLibrary.set(library, [...byLowerName.values()]);
    for (const [name, info] of byLowerName) {
      const all = [...(this.byName.get(name) ?? []), info];
      this.byName.set(name, all.length === 1 ? all : all.sort(byLibraryName));
    }
  }

  remove(library: string): void {
    for (const info of this.byLibrary.get(library) ?? []) {
      const name = info.name.toLowerCase();
      const others = this.byName.get(name)!.filter((other) => other !== info);
      if (others.length > 0) this.byName.set(name, others);
      else this.byName.delete(name);
    }
    this.byLibrary.delete(library);
  }
}

function byLibraryName(a: FunctionInfo, b: FunctionInfo): number {
  return a.library.name < b.library.name ? -1 : 1;
}
