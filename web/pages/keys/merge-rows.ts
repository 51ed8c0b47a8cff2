/** Merges lists of keys that are sorted as the nodes sort them. */
import type { KeyRow } from '../../../src/features/http/shapes/keys.js';

export interface Source {
  /** The rows that are loaded and not taken yet. */
  readonly rows: KeyRow[];
  hasMore: boolean;
}

/** Returns a text that sorts like the bytes of the key. */
const sortable = (key: string) =>
  key.replace(/%(..)/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));

function rankOf({ bytes, ttlMs }: KeyRow, order: string): number {
  if (order.endsWith('key')) return 0;
  return order.endsWith('bytes') ? (bytes ?? 0) : (ttlMs ?? Number.MAX_VALUE);
}

function isBefore(one: KeyRow, other: KeyRow, order: string): boolean {
  const difference = rankOf(one, order) - rankOf(other, order);
  if (difference !== 0) return difference < 0 !== order.startsWith('-');
  return sortable(one.key) < sortable(other.key) !== (order === '-key');
}

/** Takes the first rows. It stops where a source has to load more, as those may come next. */
export function mergeRows(sources: readonly Source[], order: string, count: number): KeyRow[] {
  const taken: KeyRow[] = [];
  while (taken.length < count && !sources.some((each) => each.hasMore && each.rows.length === 0)) {
    const lists = sources.map(({ rows }) => rows).filter((rows) => rows.length > 0);
    if (lists.length === 0) break;
    const first = lists.reduce((best, rows) => (isBefore(rows[0]!, best[0]!, order) ? rows : best));
    taken.push(first.shift()!);
  }
  return taken;
}

/** Compares the names of keys or folders by their bytes. */
export function byBytes(one: string, other: string): number {
  return sortable(one) < sortable(other) ? -1 : 1;
}
