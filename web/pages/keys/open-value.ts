/** The value of the open key. It is read again every two seconds. */
import { useEffect, useMemo } from 'preact/hooks';
import type { KeyFacts } from '../../../src/features/inspection/shapes/key-facts.js';
import { noResponse, ResponseError } from '../../data/api.js';
import { textOf } from '../../data/bytes.js';
import { Store, useStore } from '../../data/store.js';
import { ownChange } from './key-changes.js';
import {
  type Answer,
  type KeyAt,
  noStringStatus,
  readFacts,
  readValue,
  sameKey,
  shownBytesMax,
  type Value,
  wholeBytesMax,
} from './value.js';

export interface ValueState {
  /** Null before the first response, or if the value cannot be read. `trouble` says why. */
  readonly value: Value | null;
  readonly isGone: boolean;
  /** True for a hash, set, sorted set or list. Then `value` is null, and `facts` are known. */
  readonly isCollection: boolean;
  readonly facts: KeyFacts | null;
  /** Times of the value and of the facts, in Unix ms. */
  readonly asOf: number;
  readonly factsAsOf: number;
  readonly trouble: string | null;
  /** True if the value can be shown as soon as there is a leader, or a node responds. */
  readonly isLate: boolean;
}

const everyMs = 2000;
/** After a refusal, as each request adds an entry to ACL LOG. */
const refusedMs = 60_000;
const nothing: ValueState = {
  value: null,
  isGone: false,
  isCollection: false,
  facts: null,
  asOf: 0,
  factsAsOf: 0,
  trouble: null,
  isLate: false,
};
/** Expiries that differ by less than this are the same, as responses take different times. */
const driftMsMax = 500;

/** The value is not updated while the user selects text. */
const isSelectingText = () => getSelection()?.type === 'Range';

/** The editors of a collection's members are dialogs, which close if its view is replaced. */
const isEditingMember = () => document.querySelector('.pane.value dialog[open]') !== null;

export class OpenValue extends Store<ValueState> {
  private readonly ended = new AbortController();
  private timer: ReturnType<typeof setTimeout> | undefined;
  private readonly unwatch: () => void;
  /** While true, the value is not updated. */
  isHeld = false;

  constructor(private readonly at: KeyAt) {
    super(nothing);
    this.unwatch = ownChange.watch(() => {
      if (ownChange.value?.keys.some((each) => sameKey(each, at))) void this.refresh();
    });
  }

  end(): void {
    this.ended.abort();
    this.unwatch();
    clearTimeout(this.timer);
  }

  async refresh(): Promise<void> {
    clearTimeout(this.timer);
    if (!document.hidden && !this.isHeld && !isSelectingText()) await this.ask();
    clearTimeout(this.timer);
    if (this.ended.signal.aborted) return;
    const { trouble, isLate } = this.value;
    const isRefused = trouble !== null && !isLate;
    this.timer = setTimeout(() => void this.refresh(), isRefused ? refusedMs : everyMs);
  }

  private async ask(): Promise<void> {
    const { signal } = this.ended;
    const known = this.value.value?.tag;
    try {
      if (this.value.isCollection) return await this.askCollection(signal);
      const answer = await this.readShown(known, signal);
      if (signal.aborted) return;
      const isOther = answer.kind === 'refused' && answer.status === noStringStatus;
      if (isOther) return await this.askCollection(signal);
      this.take(answer);
      if (answer.kind === 'value' || answer.kind === 'same') await this.askFacts(signal);
    } catch {
      if (!signal.aborted) this.set({ ...this.value, trouble: noResponse, isLate: true });
    }
  }

  /** Images and compressed values can only be shown as a whole. */
  private async readShown(known: string | undefined, signal: AbortSignal): Promise<Answer> {
    const first = await readValue(this.at, { bytesMax: shownBytesMax, known, signal });
    if (first.kind !== 'value') return first;
    const { bytes, length } = first.value;
    const isEnough = bytes.length === length || length > wholeBytesMax || textOf(bytes) !== null;
    return isEnough ? first : readValue(this.at, { bytesMax: wholeBytesMax, signal });
  }

  private async askFacts(signal: AbortSignal): Promise<void> {
    const facts = await readFacts(this.at, signal).catch(() => null);
    if (!signal.aborted) this.set({ ...this.value, facts, factsAsOf: Date.now() });
  }

  /** Reads the type of a key that is no string. member-list.ts reads its members. */
  private async askCollection(signal: AbortSignal): Promise<void> {
    const now = { ...this.value, value: null, asOf: Date.now(), trouble: null, isLate: false };
    try {
      const facts = await readFacts(this.at, signal);
      if (signal.aborted) return;
      if (facts.type !== this.value.facts?.type && isEditingMember()) return;
      const isCollection = facts.type !== 'string';
      this.set({ ...now, facts, factsAsOf: Date.now(), isCollection, isGone: false });
    } catch (error) {
      if (signal.aborted || !(error instanceof ResponseError)) throw error;
      const { status, message: trouble } = error;
      if (status !== 404) this.set({ ...this.value, trouble, isLate: status >= 500 });
      else if (!isEditingMember()) this.set({ ...now, isCollection: false, isGone: true });
    }
  }

  private take(answer: Answer): void {
    const { value } = this.value;
    const now = { ...this.value, isGone: false, trouble: null, asOf: Date.now(), isLate: false };
    if (answer.kind === 'none') this.set({ ...now, isGone: true });
    else if (answer.kind === 'refused') {
      this.set({ ...this.value, trouble: answer.why, isLate: answer.status >= 500 });
    } else if (answer.kind === 'value') this.set({ ...now, value: answer.value });
    else if (value !== null) {
      const isNear = Math.abs((answer.until ?? 0) - (value.until ?? 0)) < driftMsMax;
      this.set({ ...now, value: isNear ? value : { ...value, until: answer.until } });
    }
  }
}

export function useOpenValue({ db, key }: KeyAt): OpenValue {
  const open = useMemo(() => new OpenValue({ db, key }), [db, key]);
  useEffect(() => {
    void open.refresh();
    return () => open.end();
  }, [open]);
  useStore(open);
  return open;
}
