/**
 * Decides whether the program is loaded from its bundle or from the separate compiled files.
 * Loading hundreds of files would dominate a node's start-up time, so cmd/build-bundle.mjs bundles
 * them. The bundle is only used if those files haven't changed since, so stale code never runs.
 */
import { readFileSync, statSync } from 'node:fs';
import { SourceMap } from 'node:module';
import path from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

/** Modification times in ms of the compiled files, by their paths in `dist`. */
export type BundledFiles = Readonly<Record<string, number>>;

/** The end of a stack frame: a file name, a line, a column, and possibly a closing parenthesis. */
const framePosition = /^([\w.-]+):(\d+):(\d+)(.*)$/;

export class Bundle {
  /**
   * Set this to false to load the separate files. A preloaded module that patches parts of the
   * program needs that, because its patches wouldn't affect the bundled copy.
   */
  isWanted = true;
  private readonly directory: string;
  private readonly maps = new Map<string, SourceMap>();

  /** @param dist the directory with the compiled files and the bundle. */
  constructor(private readonly dist: string) {
    this.directory = path.join(dist, 'bundle');
  }

  /** Returns the URL of the bundled cmd/program.js, or null to load the separate files. */
  get program(): string | null {
    return this.isWanted && this.isUpToDate() ? pathToFileURL(this.entry).href : null;
  }

  /** Returns whether the bundle exists and contains the compiled files as they are now. */
  isUpToDate(): boolean {
    if (this.changedMs(this.entry) === null) return false;
    const files = this.readFiles();
    return (
      files === null || Object.entries(files).every(([name, ms]) => this.changedMs(name) === ms)
    );
  }

  /**
   * Rewrites a stack trace to name the compiled files and lines from which the bundle was created.
   * Parsing a source map blocks the thread for up to a few hundred milliseconds, so only call this
   * for a trace that is about to be printed. `Error.prepareStackTrace` can't be used for this,
   * because Node.js reads the trace of every socket error.
   */
  mapStack(stack: string): string {
    const prefix = `${pathToFileURL(this.directory).href}/`;
    const lines = stack.split('\n').map((text) => {
      const at = text.indexOf(prefix);
      const found = at < 0 ? null : framePosition.exec(text.slice(at + prefix.length));
      if (found === null) return text;
      const [, name, line, column, rest] = found;
      return text.slice(0, at) + this.originOf(prefix + name, Number(line), Number(column)) + rest;
    });
    return lines.join('\n');
  }

  private get entry(): string {
    return path.join(this.directory, 'program.js');
  }

  /** Reads files.json. Returns null for an installed package, whose files never change. */
  private readFiles(): BundledFiles | null {
    try {
      return JSON.parse(readFileSync(path.join(this.directory, 'files.json'), 'utf8'));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
      throw error;
    }
  }

  /** Returns a file's modification time, or null if it doesn't exist. */
  private changedMs(name: string): number | null {
    return statSync(path.resolve(this.dist, name), { throwIfNoEntry: false })?.mtimeMs ?? null;
  }

  private originOf(url: string, line: number, column: number): string {
    const map = this.maps.get(url) ?? readMap(url);
    this.maps.set(url, map);
    const found = map.findEntry(line - 1, column - 1);
    if (!('originalSource' in found)) return `${url}:${line}:${column}`;
    const { originalSource, originalLine, originalColumn } = found;
    return `${new URL(originalSource, url).href}:${originalLine + 1}:${originalColumn + 1}`;
  }
}

const emptyMap = { version: 3, file: '', sources: [], sourcesContent: [], names: [], mappings: '' };

/** Reads a source map. Returns an empty one if a rebuild of the bundle has deleted the file. */
function readMap(url: string): SourceMap {
  try {
    return new SourceMap(JSON.parse(readFileSync(fileURLToPath(`${url}.map`), 'utf8')));
  } catch {
    return new SourceMap({ ...emptyMap, sourceRoot: '' });
  }
}

/** The bundle of this build. */
export const ownBundle = new Bundle(fileURLToPath(new URL('..', import.meta.url)));
