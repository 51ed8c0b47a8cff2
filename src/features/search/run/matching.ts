/** Finds the rows that meet a condition. The time depends on the rows that are asked about. */
import type { SearchIndex } from '../index/search-index.js';
import { endsBatch, type Steps } from '../steps.js';
import { NO_TERM } from '../store/dictionary.js';
import { PAGE_LENGTH } from '../store/pages.js';
import { RowSet } from '../store/row-set.js';
import type { Condition, NumberRange, Phrase } from '../syntax/query.js';
import { Words } from '../syntax/words.js';

/** What one step of the search for a phrase skips, and what it reads, at most. */
const PHRASE_STEP_BYTES = 4096;
const PHRASE_STEP_WORDS = 256;

/** Returns those of the rows `among` that match, which may be the same set. */
export function* matching(index: SearchIndex, condition: Condition, among: RowSet): Steps<RowSet> {
  if (among.size === 0) return among;
  yield;
  switch (condition.is) {
    case 'and': {
      let left = among;
      for (const part of yield* cheapestFirst(index, condition.parts)) {
        left = yield* matching(index, part, left);
      }
      return left;
    }
    case 'or': {
      let rest = among;
      for (const part of condition.parts) {
        if (rest.size > 0) rest = rest.without(yield* matching(index, part, rest));
      }
      return among.without(rest);
    }
    case 'not':
      return among.without(yield* matching(index, condition.part, among));
    case 'terms':
      return yield* withTerms(index, yield* termsOf(index, condition.texts), among);
    case 'affix':
      return yield* withAffix(index, condition.begin, condition.end, among);
    case 'range':
      return yield* inRange(index, condition, among);
    case 'phrase':
      return yield* withPhrase(index, condition, among);
  }
}

/** Returns true if it is faster to read the terms of these rows than this number of postings. */
export function isFewRows({ rows }: SearchIndex, among: RowSet, postings: number): boolean {
  return among.size * (32 + (2 * rows.postings.size) / rows.count) < postings;
}

export function countPostings({ rows }: SearchIndex, terms: Iterable<number>): number {
  let count = 0;
  for (const term of terms) count += rows.postings.countRows(term);
  return count;
}

function* termsOf({ rows }: SearchIndex, texts: readonly string[]): Steps<Set<number>> {
  const terms = new Set<number>();
  for (const text of texts) {
    terms.add(rows.postings.dictionary.find(text));
    yield;
  }
  terms.delete(NO_TERM);
  return terms;
}

/** Rare terms come first, and phrases last, because they read keys. */
function* cheapestFirst(index: SearchIndex, parts: readonly Condition[]): Steps<Condition[]> {
  const costs = new Map<Condition, number>();
  for (const part of parts.flatMap((each) => (each.is === 'and' ? each.parts : each))) {
    if (part.is === 'terms')
      costs.set(part, countPostings(index, yield* termsOf(index, part.texts)));
    else costs.set(part, part.is === 'phrase' ? Number.MAX_VALUE : index.rows.count);
  }
  return [...costs.keys()].sort((one, other) => costs.get(one)! - costs.get(other)!);
}

function* withTerms(index: SearchIndex, terms: Set<number>, among: RowSet): Steps<RowSet> {
  const { postings, count } = index.rows;
  for (const term of terms) if (postings.countRows(term) === count) return among;
  if (isFewRows(index, among, countPostings(index, terms))) {
    return yield* byTermsOfRows(index, among, (term) => terms.has(term));
  }
  const found = new RowSet(count);
  for (const term of terms) yield* addRows(index, term, among, found);
  return found;
}

function addRows({ rows }: SearchIndex, term: number, among: RowSet, found: RowSet): Steps {
  return rows.postings.eachRow(term, (row) => {
    if (among.has(row)) found.add(row);
  });
}

function* byTermsOfRows({ rows }: SearchIndex, among: RowSet, fits: (term: number) => boolean) {
  const found = new RowSet(rows.count);
  for (const batch of among.batches()) {
    for (const row of batch) yield* rows.postings.eachTerm(row, fits, () => found.add(row));
    yield;
  }
  return found;
}

function* withAffix(index: SearchIndex, begin: string, end: string, among: RowSet): Steps<RowSet> {
  const { dictionary } = index.rows.postings;
  const fits = (term: number) => dictionary.has(term) && dictionary.fits(term, begin, end);
  if (isFewRows(index, among, dictionary.limit)) return yield* byTermsOfRows(index, among, fits);
  const found = new RowSet(index.rows.count);
  for (let term = 0; term < dictionary.limit; term++) {
    if (fits(term)) yield* addRows(index, term, among, found);
    if (endsBatch(term)) yield;
  }
  return found;
}

function contains({ low, high, excludesLow, excludesHigh }: NumberRange, number: number): boolean {
  const isAbove = excludesLow ? number > low : number >= low;
  return isAbove && (excludesHigh ? number < high : number <= high);
}

function addInRange(
  range: NumberRange,
  page: Float64Array,
  first: number,
  among: RowSet,
  found: RowSet,
): void {
  const { low, high } = range;
  for (let at = 0; at < page.length; at++) {
    const number = page[at]!;
    const isNear = number <= high && number >= low;
    if (isNear && among.has(first + at) && contains(range, number)) found.add(first + at);
  }
}

function* inRange(index: SearchIndex, range: NumberRange, among: RowSet): Steps<RowSet> {
  const { field } = range;
  const { numbers, locators, count } = index.rows;
  const found = new RowSet(count);
  if (field.flags.includes('NOINDEX')) return found;
  const column = numbers.get(field)!;
  // Whole pages are read about eight times faster than single rows.
  if (8 * among.size > count) {
    for (const [nth, page] of column.pages.entries()) {
      addInRange(range, page, nth * PAGE_LENGTH, among, found);
      yield;
    }
  } else {
    for (const batch of among.batches()) {
      for (const row of batch) if (contains(range, column.get(row))) found.add(row);
      yield;
    }
  }
  const withSeveral = yield* withTerms(index, yield* termsOf(index, [field.mark]), among);
  for (const batch of withSeveral.batches()) {
    for (const row of batch) {
      const values = index.open(row)?.values(locators.get(field)!, 'NUMERIC');
      if (values?.some((text) => contains(range, Number(text)))) found.add(row);
      yield;
    }
  }
  return found;
}

/** The index has no positions of words, so this reads the keys. */
function* withPhrase(index: SearchIndex, phrase: Phrase, among: RowSet): Steps<RowSet> {
  const { rows } = index;
  const found = new RowSet(rows.count);
  const indexed = phrase.fields.filter(({ flags }) => !flags.includes('NOINDEX'));
  for (const batch of among.batches()) {
    for (const row of batch) {
      const key = index.open(row);
      const texts = indexed.flatMap(
        (field) => key?.values(rows.locators.get(field)!, 'TEXT') ?? [],
      );
      for (const text of texts) {
        if (yield* hasPhrase(new Words(text, phrase.skipped), phrase.words)) found.add(row);
      }
    }
    yield;
  }
  return found;
}

function* hasPhrase(text: Words, phrase: readonly string[]): Steps<boolean> {
  // These are the words from the first one at which the phrase may still begin.
  for (let words: string[] = []; text.hasMore; ) {
    yield;
    if (words.length === 0) text.skipTo(phrase[0]!, PHRASE_STEP_BYTES);
    words = words.concat(text.next(Math.min(phrase.length, PHRASE_STEP_WORDS)));
    const from = words.findIndex((_, at) => beginsPhrase(words, at, phrase));
    if (from >= 0 && from + phrase.length <= words.length) return true;
    words = from < 0 ? [] : words.slice(from);
  }
  return false;
}

/** Returns true if the words from `at` on equal the phrase, until one of both ends. */
function beginsPhrase(words: readonly string[], at: number, phrase: readonly string[]): boolean {
  const length = Math.min(phrase.length, words.length - at);
  for (let nth = 0; nth < length; nth++) if (words[at + nth] !== phrase[nth]) return false;
  return true;
}
