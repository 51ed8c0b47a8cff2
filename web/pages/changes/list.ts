/**
 * The newest changes, and those that wait while the list is paused: a few hundred of each. Omitted
 * changes are counted in a row of their own, so that the list never looks complete when it is not.
 */
import type { ChangesPart, ShownChange } from '../../../src/features/changes/shapes/changes.js';
import { Store } from '../../data/store.js';

export type Row =
  | { readonly kind: 'change'; readonly id: string; readonly change: ShownChange }
  /** Changes that are not shown. `count` is null if their number is unknown. */
  | { readonly kind: 'others'; readonly id: string; readonly count: number | null };

export interface ListNow {
  /** Newest first. */
  readonly rows: readonly Row[];
  /** Number of changes that arrived since the list was paused. */
  readonly newer: number;
}

const rowsMax = 400;
const rateSeconds = 60;

const changesIn = (rows: readonly Row[]) =>
  rows.reduce((sum, row) => sum + (row.kind === 'change' ? 1 : (row.count ?? 0)), 0);

export class ChangeList extends Store<ListNow> {
  private isHeld = false;
  /** Rows that are added with the next animation frame. */
  private coming: readonly Row[] = [];
  private waiting: readonly Row[] = [];
  private lastId = 0;
  /** Number of changes by the second in which they arrived. */
  private readonly counts = new Map<number, number>();

  constructor() {
    super({ rows: [], newer: 0 });
  }

  /**
   * Entries up to `oldThrough` happened before the subscription. They do not count as new, and it
   * is not reported how many of them were skipped.
   */
  add({ changes, skipped }: ChangesPart, oldThrough: number): void {
    const rows: Row[] = changes.map((change) => {
      return { kind: 'change', id: change.position, change };
    });
    const news = changes.filter(({ position }) => Number.parseInt(position, 10) > oldThrough);
    const others = news.length === changes.length ? skipped : 0;
    if (others > 0) rows.unshift(this.others(others));
    this.count(news.length + others);
    this.put(rows.reverse());
  }

  missed(): void {
    if (this.value.rows.length + this.coming.length > 0) this.put([this.others(null)]);
  }

  private others(count: number | null): Row {
    return { kind: 'others', id: `others ${++this.lastId}`, count };
  }

  /** Adds rows once per animation frame, so that a busy browser draws less often. */
  private put(rows: readonly Row[]): void {
    if (this.coming.length === 0) requestAnimationFrame(() => this.take());
    this.coming = [...rows, ...this.coming];
  }

  private take(): void {
    const rows = this.coming;
    this.coming = [];
    if (this.isHeld) {
      this.waiting = [...rows, ...this.waiting].slice(0, rowsMax);
      this.set({ ...this.value, newer: this.value.newer + changesIn(rows) });
    } else this.set({ rows: [...rows, ...this.value.rows].slice(0, rowsMax), newer: 0 });
  }

  hold(on: boolean): void {
    this.isHeld = on;
    if (!on) this.showNewer();
  }

  /** Shows the waiting changes once. A paused list stays paused. */
  showNewer(): void {
    const { waiting } = this;
    if (waiting.length === 0) return;
    const lost = this.value.newer - changesIn(waiting);
    const all = [...waiting, ...(lost > 0 ? [this.others(lost)] : []), ...this.value.rows];
    this.waiting = [];
    this.set({ rows: all.slice(0, rowsMax), newer: 0 });
  }

  private count(changes: number): void {
    const second = Math.floor(performance.now() / 1000);
    this.counts.set(second, (this.counts.get(second) ?? 0) + changes);
    for (const each of this.counts.keys())
      if (each < second - rateSeconds) this.counts.delete(each);
  }

  /** Returns the number of changes in the last whole seconds. */
  inLast(seconds: number): number {
    const now = Math.floor(performance.now() / 1000);
    let sum = 0;
    for (const [second, count] of this.counts) {
      if (second < now && second >= now - seconds) sum += count;
    }
    return sum;
  }
}
