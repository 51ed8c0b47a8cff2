/**
 * The base class of field types. A Field holds the definition and the indexed data of one field in
 * one index. Each subclass has an entry in the table in syntax/definition.ts.
 *
 * All fields of an index share one inverted index (store/postings.ts). To keep them apart, every
 * term starts with a byte that identifies its field, called a mark.
 */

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

/** A mark is one byte, with seven bits for the field's number and one for the kind of term. */
export const FIELDS_MAX = 128;
/** Only this many leading bytes of a text are compared when sorting. */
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

/** The settings that every field has, whatever its type. */
export interface FieldSettings {
  readonly name: string;
  /** The field of a hash, or a path in a document. */
  readonly path: string;
  /** The position in the schema. */
  readonly number: number;
  readonly keyType: KeyType;
  readonly stopWords: StopWords;
  /** Accounts for all memory that the field uses. */
  readonly meter: Meter;
}

/** What the fields of an index share. */
export interface SharedTerms {
  readonly postings: Postings;
  /** Number of words in all rows. */
  words: number;
}

/** Each subclass's constructor parses the FT.CREATE arguments that follow the type's name. */
export abstract class Field<Values = unknown> {
  abstract readonly type: string;
  readonly name: string;
  /** Where the field's value is found in a key. */
  readonly at: Locator;
  /**
   * The prefix of this field's terms. As a term by itself, it flags rows in which the field is an
   * empty text, or has more than one number or geographic position.
   */
  readonly mark: string;
  /** The prefix of this field's word stems. As a term by itself, it flags a missing value. */
  readonly secondMark: string;
  flags: readonly Flag[] = [];
  /** Numbers are sorted by their indexed values, whereas texts have to be read from the keys. */
  readonly sortsAs: 'text' | 'number' | null = 'text';

  constructor(readonly settings: FieldSettings) {
    this.name = settings.name;
    this.at = new Locator(settings.path);
    this.mark = String.fromCharCode(settings.number);
    this.secondMark = String.fromCharCode(FIELDS_MAX + settings.number);
  }

  /**
   * Reads the field's values, which are valid until the next call. Returns null if they're invalid.
   */
  abstract read(key: KeyReader): Values | null;

  /** Stores a row's values. Its old terms are already removed. Slow types return steps to run. */
  abstract add(row: number, values: Values, terms: SharedTerms): Steps | undefined;

  /** Removes a row by giving its number to the last row. Its terms are already removed. */
  remove(_row: number, _last: number): void {}

  /** Parses what follows `@name` in a query. Returns null if it isn't this type's syntax. */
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

  /** Reads the text to sort by from the row's key. `'tags'` accepts JSON strings and booleans. */
  sortValue(index: IndexView, row: number): Value {
    const whole = index.open(row)?.values(this.at, 'tags')[0];
    if (whole === undefined) return null;
    const text = this.sortsInLowerCase ? lowerCase(whole) : whole;
    if (text.length <= SORTED_BYTES_MAX) return text;
    // Copy the prefix, because V8's sliced string would keep the whole text in memory.
    return Buffer.from(text.slice(0, SORTED_BYTES_MAX), 'latin1').toString('latin1');
  }

  has(flag: Flag): boolean {
    return this.flags.includes(flag);
  }

  /**
   * Parses the field's flags. `allowed` lists them in the order that FT.INFO reports them.
   * `options` maps each keyword that takes a value to a function that reads the value.
   */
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
    // Redis sorts these fields without normalizing them, and reports that with the UNF flag.
    const isUnchanged =
      this.sortsAs === 'number' || this.settings.keyType === 'JSON' || given.has('CASESENSITIVE');
    if (given.has('SORTABLE') && isUnchanged) given.add('UNF');
    this.flags = allowed.filter((flag) => given.has(flag));
  }
}

/** Throws unless one of the fields indexes empty values. */
export function checkEmptyValues(fields: readonly Field[]): void {
  if (fields.some((field) => field.has('INDEXEMPTY'))) return;
  throw new SearchError(
    'Use `INDEXEMPTY` in field creation in order to index and query for empty strings',
  );
}
