/** The options that FT.SEARCH and FT.AGGREGATE share. */
import { searchLimits } from '../limits.js';
import { SearchError, shown } from '../search-error.js';
import type { Arguments } from './arguments.js';
import type { QueryOptions } from './query-scanner.js';

/** The scorers that we accept. They all rank by word frequency, so we use BM25 for each. */
const scorers = ['BM25', 'BM25STD', 'TFIDF', 'TFIDF.DOCNORM'];

export class CommonOptions implements QueryOptions {
  readonly parameters = new Map<string, string>();
  dialect = 1;
  isVerbatim = false;
  timeoutMs: number = searchLimits.searchTimeoutMs;

  /** Reads the next option, which must be one of these. */
  read(args: Arguments, command: string): void {
    if (args.takes('PARAMS')) this.readParameters(args.list('PARAMS'));
    else if (args.takes('DIALECT')) this.dialect = Number(args.choice('DIALECT', ['1', '2']));
    else if (args.takes('VERBATIM')) this.isVerbatim = true;
    else if (args.takes('SCORER')) args.choice('SCORER', scorers);
    else if (args.takes('LANGUAGE')) args.choice('LANGUAGE', ['ENGLISH']);
    else if (args.takes('TIMEOUT')) this.timeoutMs = args.count('TIMEOUT') || Infinity;
    else throw args.unknown(command);
  }

  private readParameters(args: Arguments): void {
    while (args.hasMore) {
      const name = args.text('PARAMS');
      if (this.parameters.has(name))
        throw new SearchError(`Duplicate parameter \`${shown(name)}\``);
      this.parameters.set(name, args.text('PARAMS'));
    }
  }
}

/** A field or path that RETURN or LOAD asks for, and its name in the reply. */
export interface Wanted {
  readonly source: string;
  readonly name: string;
}

export const withoutAt = (name: string) => (name.startsWith('@') ? name.slice(1) : name);

/**
 * Reads a list of `source [AS name]` items. `plain` normalizes each source, as `withoutAt` does.
 */
export function readWanted(args: Arguments, plain = (name: string) => name): Wanted[] {
  const wanted: Wanted[] = [];
  while (args.hasMore) {
    const source = plain(args.text('AS'));
    wanted.push({ source, name: args.takes('AS') ? args.text('AS') : source });
  }
  return wanted;
}
