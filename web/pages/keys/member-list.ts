/** The members of the open key that are shown. A short list is read again every two seconds. */
import { useEffect, useMemo } from 'preact/hooks';
import { noResponse, ResponseError } from '../../data/api.js';
import { Store, useStore } from '../../data/store.js';
import { ownChange } from './key-changes.js';
import {
  type Member,
  type MemberQuestion,
  readMemberCount,
  readMemberPage,
  readNamedMember,
} from './member-pages.js';
import { sameKey } from './value.js';

export interface FoundMembers {
  readonly members: readonly Member[];
  /** Number of all members, also of those that are not shown. Null if it is not known. */
  readonly count: number | null;
  /** The search that the members answer. Null before the first response. */
  readonly match: string | null;
  readonly hasMore: boolean;
  readonly isBusy: boolean;
  /** Why the last request failed. Null if it did not. */
  readonly trouble: string | null;
}

/** Maximum number of members in the table. The user has to search for others. */
export const shownMembersMax = 10_000;
const firstCount = 100;
const moreCount = 1000;
/** Maximum number of commands for one page of a search, which may find nothing for a long time. */
const searchesMax = 20;
const everyMs = 2000;

const nothing: FoundMembers = {
  members: [],
  count: null,
  match: null,
  hasMore: false,
  isBusy: true,
  trouble: null,
};

export class MemberList extends Store<FoundMembers> {
  private asking = new AbortController();
  private cursor = '0';
  /** The user has no permission for this key. Each request would add an entry to ACL LOG. */
  private isRefused = false;
  private mayCount = true;
  /** While true, the members are not updated. */
  isHeld = false;

  constructor(private question: MemberQuestion) {
    super(nothing);
  }

  find(match: string): void {
    this.question = { ...this.question, match };
    void this.load(true, firstCount);
  }

  more(): void {
    void this.load(false, moreCount);
  }

  /** Reads all members that are shown again. */
  reload(): void {
    void this.load(true, Math.max(firstCount, this.value.members.length));
  }

  /** Reads a short list again, unless the user is reading or searching. */
  refresh(): void {
    const { isBusy, members } = this.value;
    const isSelecting = getSelection()?.type === 'Range';
    if (document.hidden || this.isHeld || this.isRefused || isBusy || isSelecting) return;
    if (members.length < moreCount && this.question.match === '') this.reload();
  }

  end(): void {
    this.asking.abort();
  }

  /** Returns null if the user may read the members, but not count them. */
  private async readCount(signal: AbortSignal): Promise<number | null> {
    if (!this.mayCount) return null;
    try {
      return await readMemberCount(this.question, signal);
    } catch (error) {
      if (!(error instanceof ResponseError && error.status === 403)) throw error;
      this.mayCount = false;
      return null;
    }
  }

  private async load(isFirst: boolean, wanted: number): Promise<void> {
    this.asking.abort();
    this.asking = new AbortController();
    const { signal } = this.asking;
    const { question } = this;
    this.set({ ...this.value, isBusy: true });
    const shown = isFirst ? [] : this.value.members;
    const found = new Map(shown.map((each) => [each.id, each]));
    const enough = found.size + wanted;
    let next: string | null = isFirst ? '0' : this.cursor;
    try {
      const count = await this.readCount(signal);
      const named = isFirst ? await readNamedMember(question, signal) : null;
      if (named !== null) found.set(named.id, named);
      for (let asked = 0; next !== null && found.size < enough && asked < searchesMax; asked++) {
        const step = question.match === '' ? enough - found.size : moreCount;
        const page = await readMemberPage(question, next, Math.min(step, moreCount), signal);
        for (const each of page.members) found.set(each.id, each);
        next = page.next;
      }
      if (signal.aborted) return;
      this.cursor = next ?? '0';
      this.set({
        members: [...found.values()],
        count,
        match: question.match,
        hasMore: next !== null,
        isBusy: false,
        trouble: null,
      });
    } catch (error) {
      if (signal.aborted) return;
      const isResponse = error instanceof ResponseError;
      this.isRefused = isResponse && error.status === 403;
      const trouble = isResponse ? error.message : noResponse;
      this.set({ ...this.value, isBusy: false, trouble });
    }
  }
}

export function useMemberList({ db, key, type, hasTtls }: Omit<MemberQuestion, 'match'>) {
  const list = useMemo(
    () => new MemberList({ db, key, type, hasTtls, match: '' }),
    [db, key, type, hasTtls],
  );
  useEffect(() => {
    list.reload();
    const timer = setInterval(() => list.refresh(), everyMs);
    const unwatch = ownChange.watch(() => {
      if (ownChange.value?.keys.some((each) => sameKey(each, { db, key }))) list.reload();
    });
    return () => {
      clearInterval(timer);
      unwatch();
      list.end();
    };
  }, [list]);
  useStore(list);
  return list;
}
