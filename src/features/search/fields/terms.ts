/**
 * Conditions that the inverted index can answer: exact terms, prefixes and suffixes. Each one
 * either reads the terms' postings or the candidate rows' terms, whichever is cheaper.
 */
import { unsupported } from '../search-error.js';
import { BATCH, endsBatch, type Steps } from '../steps.js';
import { NO_TERM } from '../store/dictionary.js';
import { RowSet } from '../store/row-set.js';
import { AnyOf, type Condition, type Estimate, type IndexView } from './condition.js';

/** The cost of visiting a candidate row to look up its terms. */
const ROW_VISIT_WORK = 32;
/** The cost of testing a candidate row's terms, instead of scanning the whole dictionary. */
const ROW_SCAN_WORK = 64;
/** A dictionary lookup takes about as long as reading this much more text. */
const LOOKUP_OVERHEAD_BYTES = 64;

/**
 * Returns true if reading the terms of the candidate rows, `among`, is faster than reading this
 * many postings. Each term of an average row adds two to the cost of a visit.
 */
export function isFewRows({ rows }: IndexView, among: RowSet, postings: number): boolean {
  return among.size * (ROW_VISIT_WORK + (2 * rows.postings.size) / rows.count) < postings;
}

export function countPostings({ rows }: IndexView, terms: Iterable<number>): number {
  let count = 0;
  for (const term of terms) count += rows.postings.countRows(term);
  return count;
}

/** Matches rows that contain any of these terms. */
export class Terms implements Condition {
  constructor(private readonly texts: readonly string[]) {}

  *match(index: IndexView, among: RowSet): Steps<RowSet> {
    const { postings, count } = index.rows;
    const terms = yield* this.find(index);
    if (terms.size === 0) return new RowSet(0);
    for (const term of terms) if (postings.countRows(term) === count) return among;
    if (isFewRows(index, among, countPostings(index, terms))) {
      return yield* byTermsOfRows(index, among, (term) => terms.has(term));
    }
    const found = new RowSet(count);
    for (const term of terms) yield* postings.collect(term, among, found);
    return found;
  }

  *estimate(index: IndexView, among: number): Steps<Estimate> {
    yield;
    const postings = countPostings(index, yield* this.find(index));
    return { rows: Math.min(among, postings), work: Math.min(ROW_VISIT_WORK * among, postings) };
  }

  private *find({ rows }: IndexView): Steps<Set<number>> {
    const terms = new Set<number>();
    let bytes = 0;
    for (const text of this.texts) {
      terms.add(rows.postings.dictionary.find(text));
      bytes += LOOKUP_OVERHEAD_BYTES + text.length;
      if (bytes < BATCH) continue;
      bytes = 0;
      yield;
    }
    terms.delete(NO_TERM);
    return terms;
  }
}

/** Matches rows that contain a term with the given prefix and suffix. */
class Affix implements Condition {
  constructor(
    private readonly begin: string,
    private readonly end: string,
  ) {}

  *match(index: IndexView, among: RowSet): Steps<RowSet> {
    const { begin, end } = this;
    const { dictionary } = index.rows.postings;
    const fits = (term: number) => dictionary.has(term) && dictionary.fits(term, begin, end);
    if (isFewRows(index, among, dictionary.limit)) return yield* byTermsOfRows(index, among, fits);
    const found = new RowSet(index.rows.count);
    for (let term = 0; term < dictionary.limit; term++) {
      if (fits(term)) yield* index.rows.postings.collect(term, among, found);
      if (endsBatch(term)) yield;
    }
    return found;
  }

  *estimate({ rows }: IndexView, among: number): Steps<Estimate> {
    yield;
    return {
      rows: among,
      work: Math.min(ROW_SCAN_WORK * among, among + rows.postings.dictionary.limit),
    };
  }
}

/**
 * Returns the condition for `text*` or `*text`, or null if there is no star. Groups 1 and 3 of the
 * regular expression match are the stars before and after the text.
 */
export function affixOf(
  fields: readonly { readonly mark: string }[],
  text: string,
  [, before, , after]: RegExpExecArray,
): Condition | null {
  if (before === '' && after === '') return null;
  if (before === after) throw unsupported('a search inside of words (*part*)');
  const [begin, end] = before === '' ? [text, ''] : ['', text];
  return new AnyOf(fields.map(({ mark }) => new Affix(mark + begin, end)));
}

function* byTermsOfRows({ rows }: IndexView, among: RowSet, fits: (term: number) => boolean) {
  const found = new RowSet(rows.count);
  for (const batch of among.batches()) {
    for (const row of batch) yield* rows.postings.eachTerm(row, fits, () => found.add(row));
    yield;
  }
  return found;
}
