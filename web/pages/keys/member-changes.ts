/**
 * Changes single members of hashes, sets, sorted sets and lists, only if they still are as the user
 * saw them. Each change has an opposite one, which undoes it.
 */
import type {
  CommandAnswer,
  CommandReply,
  CommandWord,
} from '../../../src/features/http/shapes/command.js';
import type { Outcome } from '../../data/api.js';
import { bytesOfKey, keyTitle } from '../../data/bytes.js';
import { idOfWord, sendWrite, wordOf, wordTitle } from '../../data/command.js';
import { type NoteAction, reportOutcome, showNote } from '../../data/notes.js';
import { reportOwnChange } from './key-changes.js';
import type { CollectionType } from './member-kinds.js';
import { memberScripts } from './member-scripts.js';
import type { KeyAt } from './value.js';

export interface MemberState {
  /** The value of a field, or the score. Empty for the members of a set. */
  readonly value: CommandWord;
  /**
   * Expiry of a field on the clock of performance.now(). Null if it does not expire, and undefined
   * to keep the current one.
   */
  readonly until?: number | null | undefined;
}

/** A member before and after the change. Null if it does not exist. */
export interface MemberStep {
  readonly name: CommandWord;
  readonly before: MemberState | null;
  readonly after: MemberState | null;
  /** True if the field must also still have the expiry in `before`. */
  readonly checksTtl?: boolean;
}

export interface ListStep {
  readonly what: 'first' | 'last' | 'set' | 'insert' | 'remove';
  readonly index: number;
  /** The element that must be at the index now. Null if the list ends before it. */
  readonly expected: CommandWord | null;
  /** The new element. Empty when one is removed. */
  readonly element: CommandWord;
}

export interface MemberChange extends KeyAt {
  readonly type: CollectionType;
  readonly steps: readonly MemberStep[] | ListStep;
  /** True if the change creates the key. It is refused if the key exists. */
  readonly isNew?: boolean;
  /** Expiry of a key that is created, on the clock of performance.now(). */
  readonly until?: number | null;
}

export type MemberOutcome =
  | { readonly kind: 'done'; readonly opposite: MemberChange }
  /** The key exists, or does not exist any more. */
  | { readonly kind: 'present' | 'absent' }
  /** Nothing was changed, because this was found in place of the expected value. */
  | { readonly kind: 'changed'; readonly found: CommandWord | null }
  | Exclude<Outcome, { readonly kind: 'done' }>;

const isList = (steps: MemberChange['steps']): steps is ListStep => 'what' in steps;

const orNone = (word: CommandWord | undefined): readonly CommandWord[] =>
  word === undefined ? ['0', ''] : ['1', word];

const leftMs = (until: number) => String(Math.max(1, Math.round(until - performance.now())));

function ttlWord(state: MemberState | null): string {
  if (state?.until === undefined) return '';
  return state.until === null ? '0' : leftMs(state.until);
}

function stepWords(steps: MemberChange['steps']): readonly CommandWord[] {
  if (isList(steps)) {
    const { what, index, expected, element } = steps;
    const mark = crypto.getRandomValues(new Uint32Array(4)).join('-');
    return [what, String(index), ...orNone(expected ?? undefined), element, mark];
  }
  return steps.flatMap(({ name, before, after, checksTtl }) => [
    name,
    ...orNone(before?.value),
    ...orNone(after?.value),
    ttlWord(after),
    checksTtl ? ttlWord(before) : '',
  ]);
}

function oppositeStep(step: ListStep, index: number, follower: CommandWord | null): ListStep {
  const { what, expected, element } = step;
  if (what === 'remove') return { what: 'insert', index, expected: follower, element: expected! };
  if (what === 'set') return { what, index, expected: element, element: expected! };
  return { what: 'remove', index, expected: element, element: '' };
}

/** The opposite of a step that kept a field's TTL keeps it too, even if it has changed since. */
function oppositeMemberStep({ name, before, after }: MemberStep): MemberStep {
  const keepsTtl = before !== null && after !== null && after.until === undefined;
  const restored = keepsTtl ? { value: before.value } : before;
  return { name, before: after, after: restored, checksTtl: true };
}

const numberOf = (reply: CommandReply | undefined) =>
  Number(typeof reply === 'string' ? reply : (reply as { integer: string }).integer);

/** Reads the reply of a script, which member-scripts.ts describes. */
function outcomeOf(change: MemberChange, reply: readonly CommandReply[]): MemberOutcome {
  const [kind, ...more] = reply;
  if (kind === 'present' || kind === 'absent') return { kind };
  if (kind === 'changed') return { kind, found: (more[0] ?? null) as CommandWord | null };
  const [ttl, exists, index, follower = null] = more;
  const { steps } = change;
  const ttlMs = numberOf(ttl);
  const opposite: MemberChange = {
    ...change,
    isNew: numberOf(exists) === 0,
    until: ttlMs < 0 ? null : performance.now() + ttlMs,
    steps: isList(steps)
      ? oppositeStep(steps, numberOf(index), follower as CommandWord | null)
      : steps.map(oppositeMemberStep),
  };
  return { kind: 'done', opposite };
}

export async function sendMemberChange(change: MemberChange): Promise<MemberOutcome> {
  const { db, type, steps, isNew = false, until = null } = change;
  const key = wordOf(bytesOfKey(change.key));
  const condition = [isNew ? 'absent' : 'present', until === null ? '' : leftMs(until)];
  const words = ['EVAL', memberScripts[type], '1', key, ...condition, ...stepWords(steps)];
  const outcome = await sendWrite(db, words);
  if (outcome.kind !== 'done') return outcome;
  const { reply } = (await outcome.response.json()) as CommandAnswer;
  return outcomeOf(change, reply as readonly CommandReply[]);
}

/** Says why nothing was changed. */
export function refusalText({ kind }: Pick<MemberOutcome, 'kind'>): string {
  if (kind === 'present') return "The key already exists, so it wasn't changed.";
  if (kind === 'absent') return 'The key no longer exists.';
  return 'Another client has changed it, so it was left as it is.';
}

const hasEnded = ({ steps }: MemberChange) =>
  !isList(steps) &&
  steps.some(({ after }) => (after?.until ?? Number.POSITIVE_INFINITY) <= performance.now());

/** Repeating a step is refused if it has been applied, unless a list has equal neighbors. */
function isRepeatable({ steps }: MemberChange): boolean {
  if (!isList(steps) || steps.what === 'set') return true;
  const { what, expected, element } = steps;
  return what === 'insert' && (expected === null || idOfWord(expected) !== idOfWord(element));
}

const undoOf = (title: string, opposite: MemberChange): readonly NoteAction[] => [
  { text: 'Undo', run: () => void undo(title, opposite) },
];

async function undo(title: string, change: MemberChange): Promise<void> {
  if (hasEnded(change)) {
    return showNote('not-done', `Couldn't undo: ${title}`, 'It has since expired.');
  }
  const outcome = await sendMemberChange(change);
  reportOwnChange([change]);
  if (outcome.kind === 'done') {
    const undone = `Undone: ${title}`;
    return showNote('done', undone, '', undoOf(undone, outcome.opposite));
  }
  if (outcome.kind === 'not-done' || outcome.kind === 'not-known') {
    const retry = () => void undo(title, change);
    // A button closes the note, so "Check now" would take away the only copy of the member.
    const unknown = isRepeatable(change)
      ? { isRepeatable: true }
      : { check: () => reportOwnChange([change]) };
    return reportOutcome(outcome, { about: `undo of "${title}"`, retry, ...unknown });
  }
  showNote('not-done', `Couldn't undo: ${title}`, refusalText(outcome));
}

/** Sends a change and shows that it was done. The user can undo it. */
export async function changeMember(
  change: MemberChange,
  did: string,
  name: CommandWord,
): Promise<MemberOutcome> {
  const outcome = await sendMemberChange(change);
  reportOwnChange([change]);
  if (outcome.kind !== 'done') return outcome;
  const title = `${did}: ${wordTitle(name)} in ${keyTitle(change.key)}`;
  showNote('done', title, '', undoOf(title, outcome.opposite));
  return outcome;
}
