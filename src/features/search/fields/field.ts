/**
 * One field of one index: its definition, and what the index keeps of it. Each type is a subclass,
 * and has a line in the table of syntax/definition.ts.
 */

import { Level } from '../../../levels.js';
import type { Fields } from '../../../resp/reply-fields.js';
import { type KeyReader, type KeyType, Locator } from '../documents.js';
import { SearchError, unsupported } from '../search-error.js';
import type { Steps } from '../steps.js';
import type { Meter } from '../store/pages.js';
import type { Postings } from '../store/postings.js';
import type { Arguments } from '../syntax/arguments.js';
import type { Value } from '../syntax/expression-parser.js';
import type { QueryScanner } from '../syntax/query-scanner.js';
import { lowerCase, type StopWords } from '../syntax/words.js';
import type { Condition, IndexView } from './condition.js';

/** The first byte of a term has the number of its field, and one further bit. */
export const FIELDS_MAX = 128;
/** Texts are ordered by this many bytes at their start. */
const SORTED_BYTES_MAX = 256;

export type Flag =
  | 'CASESENSITIVE'
  | 'SORTABLE'
  | 'UNF'
  | 'NOSTEM'
  | 'NOINDEX'
  | 'WITHSUFFIXTRIE'
  | 'INDEXEMPTY'
  | 'INDEXMISSING';

export interface FieldPlace {
  readonly name: string;
  /** The field of a hash, or a path in a document. */
  readonly path: string;
  /** The position in the schema. */
  readonly number: number;
  readonly keyType: KeyType;
  readonly stopWords: StopWords;
  /** Counts all bytes that the field keeps. */
  readonly meter: Meter;
}

/** What the fields of an index share. */
export interface SharedTerms {
  readonly postings: Postings;
  /** Number of words in all rows. */
  words: number;
}

/** The constructor of a type parses the arguments of FT.CREATE after the name of the type. */
export abstract class Field<Values = unknown> {
  abstract readonly type: string;
  readonly name: string;
  readonly at: Locator;
  /** The first byte of its terms. Alone, it marks an empty text, or several numbers. */
  readonly mark: string;
  /** The first byte of the stems of its words. Alone, it marks a missing value. */
  readonly secondMark: string;
  flags: readonly Flag[] = [];
  /** The level that all members need before an index may have this field. */
  level = Level.searchIndexes;
  /** A number is sorted by what the index keeps, and a text by what its key holds. */
  readonly sortsAs: 'text' | 'number' | null = 'text';

  constructor(readonly place: FieldPlace) {
    this.name = place.name;
    this.at = new Locator(place.path);
    this.mark = String.fromCharCode(place.number);
    this.secondMark = String.fromCharCode(FIELDS_MAX + place.number);
  }

  /** Returns null if the values do not suit the field. They are valid until the next call. */
  abstract read(key: KeyReader): Values | null;

  /** Replaces the values of a row, which has no terms. Long work is returned as steps. */
  abstract add(row: number, values: Values, terms: SharedTerms): Steps | undefined;

  /** Removes a row, whose number the last one gets. Its terms are removed already. */
  remove(_row: number, _last: number): void {}

  /** Parses what follows `@name` in a query. Returns null unless that has the form of this type. */
  parse(_scanner: QueryScanner): Condition | null {
    return null;
  }

  /** Returns the options that FT.INFO shows. */
  describe(): Fields {
    return {};
  }

  get sortsInLowerCase(): boolean {
    return this.has('SORTABLE') && !this.has('UNF');
  }

  sortValue(index: IndexView, row: number): Value {
    const whole = index.open(row)?.values(this.at, 'tags')[0];
    if (whole === undefined) return null;
    const text = this.sortsInLowerCase ? lowerCase(whole) : whole;
    if (text.length <= SORTED_BYTES_MAX) return text;
    // A slice would keep the whole text in memory.
    return Buffer.from(text.slice(0, SORTED_BYTES_MAX), 'latin1').toString('latin1');
  }

  has(flag: Flag): boolean {
    return this.flags.includes(flag);
  }

  /** `allowed` is in the order of FT.INFO. Each of the `options` reads its own value. */
  protected readFlags(
    args: Arguments,
    allowed: readonly Flag[],
    options: Readonly<Record<string, () => void>> = {},
  ): void {
    const names = [...allowed, ...Object.keys(options), 'PHONETIC', 'INDEXEMPTY'];
    const next = () => names.find((each) => args.takes(each));
    const given = new Set<string>();
    for (let name = next(); name !== undefined; name = next()) {
      if (name in options) options[name]!();
      else if (allowed.includes(name as Flag)) given.add(name);
      else throw unsupported(`${name} for the type ${this.type}`);
    }
    // Redis sorts these as they are, and reports that.
    const isUnchanged =
      this.sortsAs === 'number' || this.place.keyType === 'JSON' || given.has('CASESENSITIVE');
    if (given.has('SORTABLE') && isUnchanged) given.add('UNF');
    this.flags = allowed.filter((flag) => given.has(flag));
    if (this.has('INDEXEMPTY') || this.has('INDEXMISSING')) this.level = Level.extendedSearchFields;
  }
}

/** Throws unless one of the fields indexes empty values. */
export function checkEmptyValues(fields: readonly Field[]): void {
  if (fields.some((field) => field.has('INDEXEMPTY'))) return;
  throw new SearchError(
    'Use `INDEXEMPTY` in field creation in order to index and query for empty strings',
  );
}
