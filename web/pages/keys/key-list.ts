/** The keys that match a search. They are loaded page by page while the user scrolls. */
import { useEffect, useMemo, useRef } from 'preact/hooks';
import type { KeyRow } from '../../../src/features/http/shapes/keys.js';
import { noResponse, ResponseError } from '../../data/api.js';
import { cluster } from '../../data/cluster.js';
import type { MissingShard } from '../../data/shards.js';
import { Store, useStore } from '../../data/store.js';
import { type OwnChange, ownChange } from './key-changes.js';
import { MergedPages } from './merged-pages.js';
import { patternOf } from './pattern.js';
import type { KeysPlace } from './place.js';
import { type KeyAt, readFacts } from './value.js';

export interface Row extends Omit<KeyRow, 'ttlMs'> {
  /**
   * Expiry on the clock of performance.now(). Null if the key does not expire, and undefined if the
   * user may not see it.
   */
  readonly until: number | null | undefined;
  readonly isDeleted: boolean;
}

export interface Found {
  readonly rows: readonly Row[];
  /** The search that the rows answer. Null before the first response. */
  readonly answers: Question | null;
  /** Number of keys that match, and number of keys that were searched. */
  readonly found: number;
  readonly looked: number;
  /** The shards whose keys are not in the rows and numbers, or only in part. */
  readonly missing: readonly MissingShard[];
  readonly tookMs: number;
  /** Time of the response in Unix ms. 0 before the first one. */
  readonly asOf: number;
  /**
   * Grows when the same search is repeated or this page changes a key, so that the folders are
   * requested again. 0 before the first response.
   */
  readonly round: number;
  readonly hasMore: boolean;
  /** True while a new search runs. The keys of the previous one are still shown. */
  readonly isBusy: boolean;
  /** Why the last request failed. Null if it did not. */
  readonly trouble: string | null;
  /** Number of failed requests in a row. */
  readonly failures: number;
  /** True if the user has no permission, so that another request would fail too. */
  readonly isRefused: boolean;
}

const firstRows = 100;
const nextRows = 1000;
/** Maximum number of keys in the list. A longer list is of no use: the user has to search. */
export const rowsMax = 50_000;

const nothing: Found = {
  rows: [],
  answers: null,
  found: 0,
  looked: 0,
  missing: [],
  tookMs: 0,
  asOf: 0,
  round: 0,
  hasMore: false,
  isBusy: true,
  trouble: null,
  failures: 0,
  isRefused: false,
};

function rowOf({ key, type, ttlMs, bytes }: KeyRow): Row {
  const until = typeof ttlMs === 'number' ? performance.now() + ttlMs : ttlMs;
  return { key, type, bytes, until, isDeleted: false };
}

export type Question = Pick<KeysPlace, 'db' | 'match' | 'type' | 'order'>;

export const isSameQuestion = (one: Question, other: Question) =>
  one.db === other.db &&
  one.match === other.match &&
  one.type === other.type &&
  one.order === other.order;

export class KeyList extends Store<Found> {
  private question: Question = { db: 0, match: '', type: '', order: 'key' };
  private pages = new MergedPages(this.path, this.question.order);
  private asking = new AbortController();
  private asksMore = false;
  private round = 1;

  constructor() {
    super(nothing);
  }

  reload(): void {
    this.round++;
    this.ask(this.question);
  }

  /** Repeats the search if only its first page was loaded, so that no rows disappear. */
  refreshShort(): void {
    if (this.value.rows.length <= firstRows) this.reload();
  }

  ask(question: Question): void {
    if (question.db !== this.question.db) this.set(nothing);
    else if (!isSameQuestion(question, this.question)) this.set({ ...this.value, trouble: null });
    this.question = question;
    this.pages = new MergedPages(this.path, question.order);
    this.stop();
    this.set({ ...this.value, isBusy: true });
    void this.load(firstRows);
  }

  /** Continues after an error, from the page that could not be loaded. */
  retry(): void {
    if (!this.pages.isBegun) return this.ask(this.question);
    this.set({ ...this.value, trouble: null });
    this.more();
  }

  /** Loads the next page. Called when the end of the list comes into view. */
  more(): void {
    const { hasMore, isBusy, trouble } = this.value;
    if (!hasMore || isBusy || this.asksMore || trouble !== null) return;
    this.asksMore = true;
    void this.load(nextRows);
  }

  stop(): void {
    this.asking.abort();
    this.asking = new AbortController();
    this.asksMore = false;
  }

  /** Shows a change that this page made itself. */
  note({ keys, what }: OwnChange): void {
    if (what === 'value') for (const at of keys) void this.lookAt(at);
    else if (what === 'gone') this.markDeleted(keys);
    else return this.replace(keys, (row) => ({ ...row, until: what.until }));
    if (keys.length > 0 && this.value.round > 0) this.set({ ...this.value, round: ++this.round });
  }

  private async lookAt(at: KeyAt): Promise<void> {
    try {
      const facts = await readFacts(at);
      this.replace([at], () => rowOf(facts));
    } catch (error) {
      // Without a response, the row stays as it was.
      if (error instanceof ResponseError && error.status === 404) this.markDeleted([at]);
    }
  }

  private markDeleted(keys: readonly KeyAt[]): void {
    this.replace(keys, (row) => ({ ...row, isDeleted: true }));
  }

  private replace(keys: readonly KeyAt[], make: (row: Row) => Row): void {
    const here = new Set(keys.filter(({ db }) => db === this.question.db).map(({ key }) => key));
    const rows = this.value.rows.map((row) => (here.has(row.key) ? make(row) : row));
    this.set({ ...this.value, rows });
  }

  private get path(): string {
    const { db, match, type, order } = this.question;
    const words = new URLSearchParams({ order });
    const pattern = patternOf(match);
    if (db !== 0) words.set('db', String(db));
    if (pattern !== null) words.set('match', pattern);
    if (type !== '') words.set('type', type);
    return `v1/keys?${words}`;
  }

  private async load(count: number): Promise<void> {
    const { signal } = this.asking;
    const begun = performance.now();
    const isFirst = !this.pages.isBegun;
    try {
      const page = await this.pages.next(count, signal);
      if (signal.aborted) return;
      this.asksMore = false;
      const before = isFirst ? [] : this.value.rows;
      const rows = [...before, ...page.keys.map(rowOf)];
      this.set({
        rows,
        answers: this.question,
        found: page.found,
        looked: page.looked,
        missing: page.missing,
        tookMs: isFirst ? performance.now() - begun : this.value.tookMs,
        asOf: isFirst ? Date.now() : this.value.asOf,
        round: this.round,
        hasMore: page.hasMore && rows.length < rowsMax,
        isBusy: false,
        trouble: null,
        failures: 0,
        isRefused: false,
      });
    } catch (error) {
      if (signal.aborted) return;
      this.asksMore = false;
      const isResponse = error instanceof ResponseError;
      const trouble = isResponse ? error.message : noResponse;
      const isRefused = isResponse && error.status < 500;
      const failures = this.value.failures + 1;
      this.set({ ...this.value, isBusy: false, trouble, failures, isRefused });
    }
  }
}

const retryMs = 1000;
/** While there are no keys at all, the search is repeated, so that the first ones appear. */
const emptyMs = 2000;

/** Loads the keys for a place of the console, and retries while there is no response. */
export function useKeyList({ db, match, type, order }: Question): KeyList {
  const list = useMemo(() => new KeyList(), []);
  const { trouble, failures, isRefused, asOf, looked, missing, isBusy } = useStore(list);
  const { leaderlessSince } = useStore(cluster);
  useEffect(() => list.ask({ db, match, type, order }), [list, db, match, type, order]);
  useEffect(() => () => list.stop(), [list]);
  useEffect(() => {
    if (trouble === null || isRefused || leaderlessSince !== null) return;
    const timer = setTimeout(() => list.retry(), retryMs);
    return () => clearTimeout(timer);
  }, [list, trouble, failures, isRefused, leaderlessSince]);
  const wasLost = useRef(false);
  useEffect(() => {
    // A list that was not scrolled yet is updated when there is a leader again.
    if (wasLost.current && leaderlessSince === null) list.refreshShort();
    wasLost.current = leaderlessSince !== null;
  }, [list, leaderlessSince !== null]);
  useEffect(() => {
    if (asOf === 0 || looked > 0 || missing.length > 0) return;
    const timer = setInterval(() => !document.hidden && list.reload(), emptyMs);
    return () => clearInterval(timer);
  }, [list, asOf === 0, looked, missing.length > 0]);
  useEffect(() => {
    if (missing.length === 0 || isBusy) return;
    const timer = setTimeout(() => list.refreshShort(), emptyMs);
    return () => clearTimeout(timer);
  }, [list, missing, isBusy]);
  useEffect(
    () => ownChange.watch(() => ownChange.value !== null && list.note(ownChange.value)),
    [list],
  );
  return list;
}
