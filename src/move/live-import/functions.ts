/** Keeps the cluster's function libraries in sync with the sources' during a live import. */

import type { OnceWriter } from '../../admin/client/once-writer.js';
import type { LossLedger } from '../losses/loss-ledger.js';
import { type Libraries, librariesIn, librariesOf, listLibraries } from '../source/libraries.js';
import { type SourceReader, withRights } from '../source/source-reader.js';

const advice = 'Change or delete these function libraries at the source.';
const bytes = (text: string) => Buffer.from(text, 'latin1');

export class FunctionCopier {
  /**
   * The libraries that came from a source, by name. The cluster's other libraries are left alone.
   */
  readonly copied = new Set<string>();
  private readonly found = new Map<string, Libraries>();
  /** The libraries that the last call checked, whose losses must be cleared if they disappear. */
  private readonly judged = new Set<string>();

  constructor(
    private readonly writer: Pick<OnceWriter, 'ask' | 'write'>,
    private readonly ledger: LossLedger,
    /** True to also delete the libraries that the cluster had before the import. */
    private replaces: boolean,
  ) {}

  /** Reads the libraries of one source, and changes the cluster. Calls must not overlap. */
  async copy(source: string, reader: Pick<SourceReader, 'ask'>): Promise<void> {
    // The leading space keeps a source's name from colliding with a library's in the ledger.
    const thing = { kind: 'functions', name: ` ${source}` } as const;
    const libraries = await librariesOf(reader);
    const failure = libraries instanceof Error ? libraries : await this.take(source, libraries);
    if (failure === null) return this.ledger.resolve(thing);
    const line = `can't copy the functions from ${source}: ${withRights(failure.message)}`;
    this.ledger.lose(thing, line, 'Allow FUNCTION on both sides, and start the import again.');
  }

  private async take(source: string, libraries: Libraries): Promise<Error | null> {
    const { copied, found, judged, ledger, writer } = this;
    found.set(source, libraries);
    const wanted = new Map([...found.values()].flatMap((each) => [...each]));
    for (const name of judged) if (!wanted.has(name)) ledger.resolve({ kind: 'functions', name });
    judged.clear();
    if (wanted.size + copied.size === 0 && !this.replaces) return null;
    const list = await writer.ask(listLibraries).catch((error: Error) => error);
    if (list instanceof Error) return list;
    const present = librariesIn(list);
    // Delete outdated libraries before loading any, because a function may have changed libraries.
    for (const [name, code] of present) {
      const isOfImport = this.replaces || copied.has(name) || wanted.has(name);
      if (!isOfImport || wanted.get(name) === code) continue;
      const reply = await writer.write(['FUNCTION', 'DELETE', bytes(name)]);
      if (reply instanceof Error) return reply;
    }
    this.replaces = false;
    copied.clear();
    for (const [name, code] of wanted) {
      copied.add(name);
      judged.add(name);
      const why = present.get(name) === code ? null : await this.load(code);
      const differs = [...found.values()].some((each) => (each.get(name) ?? code) !== code);
      const loss = why ?? (differs ? 'differs between the masters' : null);
      if (loss === null) ledger.resolve({ kind: 'functions', name });
      else ledger.lose({ kind: 'functions', name }, `the library ${name} ${loss}`, advice);
    }
    return null;
  }

  private async load(code: string): Promise<string | null> {
    const reply = await this.writer.write(['FUNCTION', 'LOAD', 'REPLACE', bytes(code)]);
    return reply instanceof Error ? `was refused: ${reply.message}` : null;
  }
}
