/**
 * The TEXT field type, which indexes words and their stems. A query can search specific text
 * fields, or all of them by default.
 */
import { doubleOf } from '../../../resp/reply-fields.js';
import type { KeyReader } from '../documents.js';
import type { Steps } from '../steps.js';
import type { Arguments } from '../syntax/arguments.js';
import type { QueryScanner } from '../syntax/query-scanner.js';
import { lowerCase, type StopWords, stemOf, Words } from '../syntax/words.js';
import { AllOf, type Condition, nothing } from './condition.js';
import { checkEmptyValues, Field, type FieldSettings, type SharedTerms } from './field.js';
import { Phrase } from './phrase.js';
import { affixOf, Terms } from './terms.js';

export class TextField extends Field<readonly string[]> {
  readonly type = 'TEXT';
  weight = 1;

  constructor(settings: FieldSettings, args: Arguments) {
    super(settings);
    const WEIGHT = () => {
      this.weight = args.number('WEIGHT');
    };
    this.readFlags(
      args,
      ['SORTABLE', 'UNF', 'NOSTEM', 'NOINDEX', 'WITHSUFFIXTRIE', 'INDEXEMPTY', 'INDEXMISSING'],
      { WEIGHT },
    );
  }

  override describe() {
    return { WEIGHT: doubleOf(this.weight) };
  }

  read(key: KeyReader): string[] {
    return key.values(this.at, 'texts');
  }

  *add(row: number, texts: readonly string[], terms: SharedTerms): Steps {
    if (this.has('NOINDEX')) return;
    const { postings } = terms;
    const hasStems = !this.has('NOSTEM');
    if (this.has('INDEXEMPTY') && texts.includes('')) postings.add(row, this.mark);
    for (const text of texts) {
      for (const words = new Words(text, this.settings.stopWords); words.hasMore; yield) {
        for (const word of words.next()) {
          postings.add(row, this.mark, word);
          const stem = hasStems ? stemOf(word) : word;
          if (stem !== word) postings.add(row, this.secondMark, stem);
          terms.words++;
        }
      }
    }
  }
}

/** Builds the conditions for a query's words, within a given set of text fields. */
export class TextScope {
  constructor(
    private readonly scanner: QueryScanner,
    private readonly stopWords: StopWords,
    private readonly fields: readonly TextField[],
  ) {}

  within(named: ReadonlySet<Field>): TextScope {
    const fields = this.fields.filter((field) => named.has(field));
    return new TextScope(this.scanner, this.stopWords, fields);
  }

  /**
   * Handles an unquoted word or `$name` parameter, with an optional wildcard on either side, as in
   * `*word*`. The groups in `found` are the leading star, the word and the trailing star. Returns
   * null for a plain stop word, which the query ignores.
   */
  unquoted(found: RegExpExecArray): Condition | null {
    const { scanner, fields } = this;
    const word = lowerCase(scanner.resolved(found[2]!));
    const affix = affixOf(fields, word, found);
    const isLeftOut = this.stopWords.has(word) && !found[2]!.startsWith('$');
    if (affix === null && !isLeftOut)
      return this.word(word, scanner.options.isVerbatim ? 'exact' : 'stemmed');
    scanner.countTerms(fields.length);
    return affix;
  }

  /**
   * Handles a quoted text. Double quotes mean an exact phrase, whereas single quotes only require
   * all of the words. Stop words, such as "the", aren't indexed. So the index finds the keys with
   * the other words, and `Phrase` reads those keys' text to check for the stop words.
   */
  quoted([, phrase, loose]: RegExpExecArray): Condition {
    const { scanner, fields, stopWords } = this;
    const text = phrase ?? loose!;
    if (text === '') {
      checkEmptyValues(fields);
      return this.word('', 'exact');
    }
    const words = new Words(text, new Set()).next(text.length);
    const named = new Set(words.filter((word) => stopWords.has(word)));
    if (named.size > 0 || words.length === 0) scanner.countTerms(named.size);
    const match = phrase !== undefined || scanner.options.isVerbatim ? 'exact' : 'stemmed';
    const parts = words.flatMap((word) => (named.has(word) ? [] : this.word(word, match)));
    if (parts.length === 0) return nothing;
    if (words.length === 1) return parts[0]!;
    // Any other stop words in a key's text are ignored between the words of the phrase.
    const skipped = { has: (word: string) => stopWords.has(word) && !named.has(word) };
    const locators = fields.flatMap((field) => (field.has('NOINDEX') ? [] : field.at));
    const phrases = phrase === undefined ? [...named].map((word) => [word]) : [words];
    return new AllOf([...parts, ...phrases.map((each) => new Phrase(locators, each, skipped))]);
  }

  word(word: string, match: 'exact' | 'stemmed'): Condition {
    const { scanner, fields } = this;
    scanner.countTerms(fields.length);
    if (word === '') return new Terms(fields.map(({ mark }) => mark));
    if (this.stopWords.has(word)) return nothing;
    const stem = stemOf(word);
    const texts: string[] = [];
    for (const field of fields) {
      const fieldTerms = [field.mark + word];
      if (match === 'stemmed' && !field.has('NOSTEM')) {
        fieldTerms.push(field.secondMark + stem);
        // A word that is its own stem is only indexed under `mark`, so search there too.
        if (stem !== word) fieldTerms.push(field.mark + stem);
      }
      texts.push(...fieldTerms);
      for (const text of fieldTerms)
        scanner.scored.push({ text, weight: field.weight, counts: true });
    }
    return new Terms(texts);
  }
}
