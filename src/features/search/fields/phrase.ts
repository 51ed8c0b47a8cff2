/**
 * Matches a phrase, which is a sequence of consecutive words. The index doesn't store word
 * positions, so we read each candidate key and run Knuth-Morris-Pratt (KMP) over its words.
 */
import type { Locator } from '../documents.js';
import type { Steps } from '../steps.js';
import { RowSet } from '../store/row-set.js';
import { PhraseStart } from '../syntax/phrase-start.js';
import { type StopWords, Words } from '../syntax/words.js';
import { type Condition, type Estimate, type IndexView, KEY_WORK } from './condition.js';

/** A step ends when it has read about this much. */
const STEP_BYTES = 16 * 1024;
/** The fixed cost of a field or a compared word, which counts toward STEP_BYTES. */
const ITEM_BYTES = 64;

export class Phrase implements Condition {
  /** The KMP failure function: given n matched words, how many still match after a mismatch. */
  private readonly fallbacks = [0, 0];
  /** How many words of the phrase match at the current position in the text. */
  private matched = 0;
  private leftBytes = STEP_BYTES;

  /** The `skipped` stop words are ignored when they appear between the words of the phrase. */
  constructor(
    /** Where the text fields to search are found in each key. */
    private readonly locators: readonly Locator[],
    private readonly words: readonly string[],
    private readonly skipped: StopWords,
  ) {
    for (const word of words.slice(1))
      this.fallbacks.push(this.after(this.fallbacks.at(-1)!, word));
  }

  *match(index: IndexView, among: RowSet): Steps<RowSet> {
    const found = new RowSet(index.rows.count);
    const start = new PhraseStart(this.words, this.skipped);
    for (const batch of among.batches()) {
      for (let nth = 0; nth < batch.length; nth++) {
        const texts = this.textsOf(index, batch[nth]!, start);
        for (let at = 0; at < texts.length; at++) {
          const text = new Words(texts[at]!, this.skipped);
          this.matched = 0;
          while (!this.readOn(text)) yield this.endStep();
          if (this.matched === this.words.length) found.add(batch[nth]!);
        }
        if (this.leftBytes <= 0) yield this.endStep();
      }
    }
    return found;
  }

  /** Assumes that all `among` candidates match. */
  *estimate({ rows }: IndexView, among: number): Steps<Estimate> {
    yield;
    return { rows: among, work: among * (KEY_WORK + rows.words / (rows.count || 1)) };
  }

  private endStep(): undefined {
    this.leftBytes = STEP_BYTES;
  }

  private textsOf(index: IndexView, row: number, start: PhraseStart): string[] {
    const { locators } = this;
    const key = index.open(row);
    this.leftBytes -= ITEM_BYTES * (1 + locators.length);
    if (key === null) return [];
    let texts: string[] = [];
    for (const at of locators) {
      const more = key.values(at, 'texts', start);
      texts = texts.length === 0 ? more : texts.concat(more);
    }
    this.leftBytes -= key.workBytes;
    return texts;
  }

  /** Reads to the end of the phrase or of the text. Returns false if the step ends before that. */
  private readOn(text: Words): boolean {
    while (text.hasMore && this.matched < this.words.length) {
      if (this.leftBytes <= 0) return false;
      const from = text.at;
      if (this.matched === 0) this.matched = Number(text.skipPast(this.words[0]!, STEP_BYTES));
      else {
        const word = text.nextWord();
        if (word !== null) this.matched = this.after(this.matched, word);
      }
      this.leftBytes -= ITEM_BYTES + text.at - from;
    }
    return true;
  }

  /** Advances KMP by one word, and returns the new number of matched words. */
  private after(matched: number, word: string): number {
    let count = matched;
    while (count > 0 && this.words[count] !== word) count = this.fallbacks[count]!;
    return this.words[count] === word ? count + 1 : 0;
  }
}
