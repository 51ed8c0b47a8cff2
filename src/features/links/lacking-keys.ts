/**
 * Keys of which this cluster has got only a change, but lacks the rest, because they were evicted
 * here. The other cluster sends them as a whole on request. Until then the stored position stays
 * before that change, so that the next connection or leader gets it again, and asks again.
 */
import type { Word } from '../../resp/words.js';

interface LackingKey {
  readonly words: readonly [database: Word, key: Word];
  /** The position before its change. */
  at: string;
}

export class LackingKeys {
  private readonly keys: LackingKey[] = [];
  /** The first ones are already asked for. */
  private asked = 0;

  get isEmpty(): boolean {
    return this.keys.length === 0;
  }

  add(database: string, key: Uint8Array, at: string): void {
    this.keys.push({ words: [database, key], at });
  }

  /** Returns the next keys to ask for. */
  ask(most: number): readonly LackingKey[] {
    const next = this.keys.slice(this.asked, this.asked + most);
    this.asked += next.length;
    return next;
  }

  /** The answer to the oldest request with this number of keys is here. */
  received(count: number): void {
    this.keys.splice(0, count);
    this.asked -= count;
  }

  /** Returns the position to store when the link has come to `at`. */
  positionBefore(at: string): string {
    return this.keys[0]?.at ?? at;
  }

  /** A copy of all keys begins, which no earlier position is a part of. */
  restart(): void {
    for (const key of this.keys) key.at = '';
  }
}
