/**
 * Texts that are not saved yet. They are kept in this window until the user saves or discards them,
 * also while other keys and pages are open, and while there is no leader. Saving is a
 * compare-and-set with the version that was edited, so that no change of another client is lost.
 */
import { isSame, keyTitle } from '../../data/bytes.js';
import { msOfText } from '../../data/format.js';
import { reportOutcome, showNote } from '../../data/notes.js';
import { goTo, linkTo } from '../../data/route.js';
import { Store } from '../../data/store.js';
import { reportOwnChange } from './key-changes.js';
import { replaceValue } from './replace-value.js';
import { recordWrite, undoOf } from './restore.js';
import { bytesInForm, type Form, type OpenedValue, openValue } from './stored-form.js';
import { bytesOf, type TypedText, typedTextOf } from './typed-text.js';
import { isSameVersion, type KeyAt, readForSure, sameKey } from './value.js';

export interface Draft extends KeyAt, TypedText {
  /** The version that was edited. Null if the key no longer exists. */
  readonly base: OpenedValue | null;
  /** The form in which the value is saved. */
  readonly form: Form;
  /** The TTL when the edit began, in ms. Null if there was none. */
  readonly leftMs: number | null;
  /** Whether NOEVICT protected the key when the edit began. */
  readonly isProtected: boolean;
  /** Whether the TTL is kept, removed, or set to `ttlText` from now on. */
  readonly ttl: 'keep' | 'none' | 'new';
  readonly ttlText: string;
  /** With 'checking', it is unknown whether the text was saved, and the key is being read. */
  readonly state: 'open' | 'saving' | 'checking';
  /** What the key contains instead of `base`. Null if there is no conflict. */
  readonly conflict: FoundValue | null;
}

export interface FoundValue {
  /** Null if the key no longer exists. */
  readonly value: OpenedValue | null;
  /** True if the key is no longer a string. In that case, `value` is null too. */
  readonly hasOtherType?: boolean;
  /** True if it is unknown whether the text was saved, or will still be saved. */
  readonly isUnknown: boolean;
}

export const drafts = new Store<readonly Draft[]>([]);

addEventListener('beforeunload', (event) => {
  if (drafts.value.some(isChanged)) event.preventDefault();
});

export function draftOf(at: KeyAt): Draft | undefined {
  return drafts.value.find((draft) => sameKey(draft, at));
}

export function beginDraft(at: KeyAt, base: OpenedValue): void {
  // A double click on Edit comes here twice. The first draft is kept.
  if (draftOf(at) !== undefined) return;
  const { db, key } = at;
  const { form, isProtected = false } = base;
  const typed = typedTextOf(base.bytes);
  const leftMs = base.until === null ? null : Math.max(1, base.until - performance.now());
  const more = { ttl: 'keep', ttlText: '', state: 'open', conflict: null } as const;
  drafts.set([...drafts.value, { db, key, base, form, ...typed, leftMs, isProtected, ...more }]);
}

export function changeDraft(at: KeyAt, changes: Partial<Draft>): void {
  drafts.set(drafts.value.map((each) => (sameKey(each, at) ? { ...each, ...changes } : each)));
}

export function dropDraft(at: KeyAt): void {
  drafts.set(drafts.value.filter((each) => !sameKey(each, at)));
}

/** Discards a draft. The user can undo this. */
export function discard(draft: Draft): void {
  dropDraft(draft);
  if (!isChanged(draft)) return;
  const back = () => {
    const newer = draftOf(draft);
    if (newer !== undefined) discard(newer);
    drafts.set([...drafts.value, draft]);
    goTo(linkTo('keys', { db: String(draft.db), key: draft.key }));
  };
  showNote('done', `Discarded: ${keyTitle(draft.key)}`, 'The key was not changed.', [
    { text: 'Undo', run: back },
  ]);
}

export function isChanged(draft: Draft): boolean {
  const bytes = bytesOf(draft);
  return draft.ttl !== 'keep' || bytes === null || !isSame(bytes, draft.base?.bytes ?? bytes);
}

function ttlParameter({ base, ttl, ttlText, leftMs }: Draft): string {
  // A key that no longer exists is created again with the TTL that it had.
  if (ttl === 'keep' && base === null) return leftMs === null ? '' : `px=${Math.ceil(leftMs)}`;
  if (ttl === 'keep') return 'keepttl';
  return ttl === 'none' ? '' : `px=${msOfText(ttlText)}`;
}

/** Returns the bytes to store. Null if the text cannot be written in the form of the value. */
async function storedOf(draft: Draft): Promise<Uint8Array<ArrayBuffer> | null> {
  const { base, form } = draft;
  const bytes = bytesOf(draft)!;
  // To compress the same text again might change the bytes.
  return base !== null && isSame(bytes, base.bytes) ? base.stored : bytesInForm(bytes, form);
}

async function wasSaved(draft: Draft, after: Uint8Array<ArrayBuffer>, text: string): Promise<void> {
  const { key, base } = draft;
  dropDraft(draft);
  reportOwnChange([draft]);
  const before = base && { ...base, bytes: base.stored, length: base.stored.length };
  const actions = undoOf(await recordWrite(draft, before, after));
  showNote('done', `Done: ${keyTitle(key)}`, text, actions);
}

/**
 * Reads what the key contains now. If it is not the text that was saved, the user has to choose.
 */
async function findConflict(
  draft: Draft,
  bytes: Uint8Array<ArrayBuffer>,
  isUnknown: boolean,
): Promise<void> {
  const found = await readForSure(draft);
  if (draftOf(draft) === undefined) return;
  if (found === undefined) {
    changeDraft(draft, { state: 'open' });
    const [kind, title, why] = isUnknown
      ? (['not-known', 'Result unknown', "Couldn't read the key."] as const)
      : (['not-done', "Couldn't save", "The key has changed, and couldn't be read."] as const);
    return showNote(kind, `${title}: ${keyTitle(draft.key)}`, `${why} Your edit is still here.`);
  }
  reportOwnChange([draft], found === null ? 'gone' : 'value');
  if (found === 'other-type') {
    const conflict = { value: null, hasOtherType: true, isUnknown };
    return changeDraft(draft, { state: 'open', conflict });
  }
  const value = found && (await openValue(found));
  const isThere = found !== null && isSame(found.bytes, bytes);
  if (isThere && (draft.base === null || !isSameVersion(found, draft.base))) {
    if (isUnknown || draft.ttl === 'keep') return wasSaved(draft, bytes, 'Your edit was saved.');
    // Only the TTL has to be set.
    return save({ ...draft, base: value });
  }
  changeDraft(draft, { state: 'open', conflict: { value, isUnknown } });
}

/** Saves a draft, whose text and TTL must be valid. */
export async function save(draft: Draft): Promise<void> {
  if (!isChanged(draft) && draft.base !== null) return dropDraft(draft);
  changeDraft(draft, { state: 'saving', conflict: null });
  const bytes = await storedOf(draft);
  if (bytes === null) {
    changeDraft(draft, { state: 'open' });
    const why = 'MessagePack requires valid JSON, with integers of at most 64 bits.';
    return showNote('not-done', `Couldn't save: ${keyTitle(draft.key)}`, why);
  }
  // Only a key that is recreated would lose its protection.
  const { base, isProtected } = draft;
  const outcome = await replaceValue(draft, base, bytes, ttlParameter(draft), {
    isProtected: base === null && isProtected,
  });
  if (outcome.kind === 'done') return wasSaved(draft, bytes, 'Saved on a majority of the nodes.');
  if (outcome.kind === 'not-known') {
    changeDraft(draft, { state: 'checking' });
    return findConflict(draft, bytes, true);
  }
  if (outcome.status === 412) return findConflict(draft, bytes, false);
  changeDraft(draft, { state: 'open' });
  reportOutcome(outcome, { about: keyTitle(draft.key) });
}
