/**
 * The database behind the caches. It knows when each change of a row was invalidated, and by whom.
 */
import { now } from '../scenario/index.js';

export interface Row {
  readonly version: number;
  /** Makes the codec throw in this direction. */
  readonly poison?: 'encode' | 'decode';
}
export type Found = Row | null | undefined;

interface Invalidation {
  readonly key: string;
  readonly version: number;
  readonly atMs: number;
  /** The cache that has sent it, or null for a plain command. */
  readonly by: object | null;
}

export class Database {
  /**
   * Keys whose new row was written to the cache with an unknown outcome. It may arrive any time.
   */
  readonly uncertain = new Set<string>();
  /** Whether the row exists in each of its versions. */
  private readonly rows = new Map<string, boolean[]>();
  private readonly invalidations: Invalidation[] = [];

  read(key: string): Row | undefined {
    const versions = this.versionsOf(key);
    return versions.at(-1) ? { version: versions.length - 1 } : undefined;
  }

  /** Returns the function to call when the invalidation of this change is acknowledged. */
  change(key: string, exists: boolean): (by: object | null) => void {
    const version = this.versionsOf(key).push(exists) - 1;
    return (by) => void this.invalidations.push({ key, version, atMs: now(), by });
  }

  /** Call when a read begins. The result returns what is wrong with its answer, or null. */
  expectation(key: string, cache: object, stalenessMs: number, cachesMisses: boolean) {
    const due = this.invalidations.filter(
      (each) => each.key === key && (each.by === cache || each.atMs <= now() - stalenessMs),
    );
    return (found: Found): string | null => {
      const binding =
        found === undefined && cachesMisses ? due.filter(({ by }) => by !== null) : due;
      const least = Math.max(0, ...binding.map(({ version }) => version));
      const version = found?.version ?? this.versionsOf(key).lastIndexOf(false);
      if (version >= least || this.uncertain.has(key)) return null;
      return `got ${JSON.stringify(found)} after version ${least} was invalidated`;
    };
  }

  private versionsOf(key: string): boolean[] {
    if (!this.rows.has(key)) this.rows.set(key, [true]);
    return this.rows.get(key)!;
  }
}
