/** The TAG field type, which matches whole values, as in `@kind:{shoes | coats}`. */
import type { KeyReader } from '../documents.js';
import { endsBatch, type Steps } from '../steps.js';
import { type Arguments, badArgument } from '../syntax/arguments.js';
import type { QueryScanner } from '../syntax/query-scanner.js';
import { quotation } from '../syntax/scanner.js';
import { literalOf, lowerCase, tagOf } from '../syntax/words.js';
import { AnyOf, type Condition } from './condition.js';
import { checkEmptyValues, Field, type FieldSettings, type SharedTerms } from './field.js';
import { affixOf, Terms } from './terms.js';

const unquotedTag = /(\*?)((?:\\.|[^\\|{}*])+)(\*?)/sy;

export class TagField extends Field<readonly string[]> {
  readonly type = 'TAG';
  /** Splits a value into tags. If it is empty, the whole value is one tag. */
  private separator = this.settings.keyType === 'HASH' ? ',' : '';

  constructor(settings: FieldSettings, args: Arguments) {
    super(settings);
    const SEPARATOR = () => {
      this.separator = args.text('SEPARATOR');
    };
    this.readFlags(
      args,
      [
        'CASESENSITIVE',
        'SORTABLE',
        'UNF',
        'NOINDEX',
        'WITHSUFFIXTRIE',
        'INDEXEMPTY',
        'INDEXMISSING',
      ],
      { SEPARATOR },
    );
    if (this.separator.length > 1) throw badArgument('SEPARATOR', 'it must be a single character');
  }

  override describe() {
    return { SEPARATOR: this.separator };
  }

  read(key: KeyReader): string[] {
    return key.values(this.at, 'tags');
  }

  *add(row: number, texts: readonly string[], { postings }: SharedTerms): Steps {
    if (this.has('NOINDEX')) return;
    const { separator } = this;
    for (const text of texts) {
      for (let start = 0, nth = 0; start <= text.length; nth++) {
        const found = separator === '' ? -1 : text.indexOf(separator, start);
        const end = found < 0 ? text.length : found;
        const tag = tagOf(text.slice(start, end), this.has('CASESENSITIVE'));
        if (tag !== '' || this.has('INDEXEMPTY')) postings.add(row, this.mark, tag);
        start = end + 1;
        if (endsBatch(nth)) yield;
      }
      yield;
    }
  }

  override parse(scanner: QueryScanner): Condition | null {
    if (!scanner.take(/: *\{/y)) return null;
    const isCaseSensitive = this.has('CASESENSITIVE');
    const texts: string[] = [];
    const affixes: Condition[] = [];
    do {
      scanner.refuseLacking();
      scanner.countTerms(1);
      const quoted = scanner.take(quotation);
      const found = quoted ?? scanner.expect(unquotedTag);
      const text = quoted ? literalOf(quoted[1] ?? quoted[2]!) : textOf(scanner, found[2]!);
      if (text === '') checkEmptyValues([this]);
      const affix = quoted
        ? null
        : affixOf([this], isCaseSensitive ? text : lowerCase(text), found);
      if (affix === null) texts.push(this.mark + tagOf(text, isCaseSensitive));
      else affixes.push(affix);
    } while (scanner.take(/\|/y));
    scanner.expect(/\}/y);
    for (const text of texts) scanner.scored.push({ text, weight: 1, counts: false });
    return affixes.length === 0 ? new Terms(texts) : new AnyOf([new Terms(texts), ...affixes]);
  }
}

/** Returns the text of an unquoted tag. `$name` stands for a value from the query's PARAMS. */
function textOf(scanner: QueryScanner, given: string): string {
  if (given.startsWith('$')) return literalOf(scanner.resolved(given));
  // Some clients put a backslash before every byte except ASCII letters and digits. So remove it
  // before any such byte, whereas literalOf() only does so before punctuation and white space.
  return given.replace(/\\([^a-zA-Z\d])/g, '$1');
}
