/**
 * Tracks the keys for which a link received only some changed members, but that this cluster has
 * evicted. The link asks the other cluster for their whole values. Until those arrive, the stored
 * position stays before the change, so that a new connection or leader would receive the change and
 * ask again.
 */
import type { Word } from '../../resp/words.js';

interface LackingKey {
  readonly words: readonly [database: Word, key: Word];
  /** The position just before the key's change. */
  at: string;
}

export class LackingKeys {
  private readonly keys: LackingKey[] = [];
  /** The number of keys at the front of `keys` that have already been requested. */
  private asked = 0;

  get isEmpty(): boolean {
    return this.keys.length === 0;
  }

  add(database: string, key: Uint8Array, at: string): void {
    this.keys.push({ words: [database, key], at });
  }

  /** Returns up to `most` keys that haven't been requested yet, and marks them as requested. */
  ask(most: number): readonly LackingKey[] {
    const next = this.keys.slice(this.asked, this.asked + most);
    this.asked += next.length;
    return next;
  }

  /** Removes the `count` keys of the oldest request, whose answer has arrived. */
  received(count: number): void {
    this.keys.splice(0, count);
    this.asked -= count;
  }

  /** Returns the position that is safe to store when the link has reached `at`. */
  positionBefore(at: string): string {
    return this.keys[0]?.at ?? at;
  }

  /**
   * Call this when the link starts to copy all keys again. It can't resume from an earlier position
   * after that, so each key's position becomes '', which means no position.
   */
  restart(): void {
    for (const key of this.keys) key.at = '';
  }
}
