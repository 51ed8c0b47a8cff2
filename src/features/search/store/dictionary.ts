/**
 * Maps each term's text, with one character per byte, to a term number. It uses linear hashing, so
 * the table grows and shrinks by one bucket at a time and never pauses to rehash.
 */
import { Integers, type Meter } from './pages.js';
import { PairLists } from './pair-lists.js';

export const NO_TERM = -1;
const PAIR_BYTES = 8;
/**
 * The offsets in a term's entry in `facts`, which has WIDTH integers. The two at HEAD hold the
 * first 8 bytes of its text, and the rest is in `texts`.
 */
const [HASH, NEXT, LENGTH, HEAD, WIDTH] = [0, 1, 2, 3, 5];

export class Dictionary {
  size = 0;
  /** One more than the highest term number that may be in use. */
  limit = 0;
  private firstFree = NO_TERM;
  private bucketCount = 1;
  private readonly buckets: Integers;
  private readonly facts: Integers;
  /** A list of integer pairs for each term. Each pair holds 8 bytes of the term's text. */
  private readonly texts: PairLists;
  /** The text from the last read(), packed four bytes per integer and padded with zeros. */
  private packed = new Int32Array(64);

  /** The random `seed` prevents hash flooding with words that were chosen to collide. */
  constructor(
    meter: Meter,
    private readonly seed: number,
  ) {
    this.buckets = new Integers(meter);
    this.facts = new Integers(meter);
    this.texts = new PairLists(meter);
    this.buckets.set(0, NO_TERM);
  }

  /**
   * Looks up `begin + end`. It takes two parts because concatenating them would double the cost.
   */
  find(begin: string, end = ''): number {
    const hash = this.read(begin, end);
    const length = begin.length + end.length;
    let term = this.buckets.get(this.bucketOf(hash));
    while (term !== NO_TERM && !(this.fact(term, HASH) === hash && this.isRead(term, length))) {
      term = this.fact(term, NEXT);
    }
    return term;
  }

  /** Adds a term and returns its number. The text must be new and non-empty. */
  add(text: string): number {
    let term = this.firstFree;
    if (term === NO_TERM) term = this.limit++;
    else this.firstFree = this.fact(term, NEXT);
    this.facts.set(WIDTH * term + HASH, this.read(text, ''));
    const { packed } = this;
    this.facts.set(WIDTH * term + LENGTH, text.length);
    this.facts.set(WIDTH * term + HEAD, packed[0]!);
    this.facts.set(WIDTH * term + HEAD + 1, packed[1]!);
    this.texts.create(term);
    this.texts.resize(term, Math.ceil(text.length / PAIR_BYTES) - 1);
    for (let at = PAIR_BYTES; at < text.length; at += PAIR_BYTES) {
      this.texts.set(term, at / PAIR_BYTES - 1, packed[at / 4]!, packed[at / 4 + 1]!);
    }
    this.link(term);
    if (++this.size > this.bucketCount) {
      const split = this.bucketOf(this.bucketCount);
      this.buckets.set(this.bucketCount++, NO_TERM);
      this.spread(split);
    }
    return term;
  }

  remove(term: number): void {
    this.unlink(term);
    this.texts.resize(term, 0);
    this.facts.set(WIDTH * term + LENGTH, 0);
    this.facts.set(WIDTH * term + NEXT, this.firstFree);
    this.firstFree = term;
    this.size--;
    while (this.bucketCount > 2 * this.size + 1) this.spread(--this.bucketCount);
    this.buckets.shorten(this.bucketCount);
  }

  has(term: number): boolean {
    return this.fact(term, LENGTH) > 0;
  }

  /** Returns true if the text of the term is `begin`, then anything, and then `end`. */
  fits(term: number, begin: string, end: string): boolean {
    const endAt = this.fact(term, LENGTH) - end.length;
    return endAt >= begin.length && this.hasAt(term, 0, begin) && this.hasAt(term, endAt, end);
  }

  /** Renumbers a term to an unused number. Don't add terms until shorten() has been called. */
  move(from: number, to: number): void {
    this.unlink(from);
    for (let fact = 0; fact < WIDTH; fact++)
      this.facts.set(WIDTH * to + fact, this.fact(from, fact));
    this.texts.move(from, to);
    this.link(to);
  }

  /** Frees unused space. Call it once the term numbers have no gaps. */
  shorten(): void {
    this.limit = this.size;
    this.firstFree = NO_TERM;
    this.facts.shorten(WIDTH * this.size);
    this.texts.shorten(this.size);
  }

  private fact(term: number, which: number): number {
    return this.facts.get(WIDTH * term + which);
  }

  /** Returns true if the term's text equals the text from the last read(). */
  private isRead(term: number, length: number): boolean {
    if (this.fact(term, LENGTH) !== length) return false;
    for (let nth = 0; 4 * nth < length; nth++) {
      if (this.wordAt(term, nth) !== this.packed[nth]) return false;
    }
    return true;
  }

  private hasAt(term: number, from: number, part: string): boolean {
    for (let at = from; at < from + part.length; at++) {
      const byte = (this.wordAt(term, at >>> 2) >>> (8 * (at & 3))) & 255;
      if (byte !== part.charCodeAt(at - from)) return false;
    }
    return true;
  }

  /** Returns four bytes of the text of a term. */
  private wordAt(term: number, nth: number): number {
    if (nth < 2) return this.fact(term, HEAD + nth);
    const at = this.texts.locate(term, (nth >>> 1) - 1);
    return this.texts.page[at + (nth & 1)]!;
  }

  /**
   * Sets `packed`, and returns the hash of the text. The multiplier is the usual one for
   * multiplicative hashing, a prime close to 2^32 divided by the golden ratio.
   */
  private read(begin: string, end: string): number {
    const length = begin.length + end.length;
    const last = length >>> 2;
    if (last + 2 > this.packed.length) this.packed = new Int32Array(last + 2);
    const { packed } = this;
    let hash = this.seed;
    let word = 0;
    for (let at = 0; at < length; at++) {
      const byte = at < begin.length ? begin.charCodeAt(at) : end.charCodeAt(at - begin.length);
      hash = Math.imul(hash ^ byte, 0x9e3779b1);
      hash ^= hash >>> 15;
      word |= byte << (8 * (at & 3));
      if ((at & 3) < 3) continue;
      packed[at >>> 2] = word;
      word = 0;
    }
    packed[last] = word;
    packed[last + 1] = 0;
    return hash;
  }

  private bucketOf(hash: number): number {
    const mask = -1 >>> Math.clz32(this.bucketCount);
    return (hash & mask) < this.bucketCount ? hash & mask : hash & (mask >>> 1);
  }

  private link(term: number): void {
    const bucket = this.bucketOf(this.fact(term, HASH));
    this.facts.set(WIDTH * term + NEXT, this.buckets.get(bucket));
    this.buckets.set(bucket, term);
  }

  private unlink(term: number): void {
    const bucket = this.bucketOf(this.fact(term, HASH));
    let before = this.buckets.get(bucket);
    if (before === term) return this.buckets.set(bucket, this.fact(term, NEXT));
    while (this.fact(before, NEXT) !== term) before = this.fact(before, NEXT);
    this.facts.set(WIDTH * before + NEXT, this.fact(term, NEXT));
  }

  /** Rehashes one bucket's terms for the current number of buckets. */
  private spread(bucket: number): void {
    let term = this.buckets.get(bucket);
    this.buckets.set(bucket, NO_TERM);
    while (term !== NO_TERM) {
      const next = this.fact(term, NEXT);
      this.link(term);
      term = next;
    }
  }
}
