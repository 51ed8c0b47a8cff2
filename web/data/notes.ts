/** Notifications at the edge of the page, above all about how a write ended. */
import type { Outcome } from './api.js';
import { chosenShard } from './chosen-shard.js';
import { Store } from './store.js';

export interface NoteAction {
  readonly text: string;
  readonly run: () => void;
}

export interface Note {
  readonly id: number;
  readonly kind: Outcome['kind'];
  readonly title: string;
  readonly text: string;
  readonly actions: readonly NoteAction[];
}

/** Only notes about success disappear by themselves. */
const doneMs = 4000;
/** Notes with an action, such as undo, stay longer. */
const doneWithActionMs = 30_000;
/** An action may be the only way to get a value back, so such notes have their own limit. */
const plainNotesMax = 5;
const actionNotesMax = 200;

export const notes = new Store<readonly Note[]>([]);
let lastId = 0;

export function removeNote(id: number): void {
  notes.set(notes.value.filter((note) => note.id !== id));
}

export function showNote(
  kind: Note['kind'],
  title: string,
  text: string,
  actions: readonly NoteAction[] = [],
): void {
  const id = ++lastId;
  const all = [...notes.value, { id, kind, title, text, actions }];
  const kept = new Set([
    ...all.filter((note) => note.actions.length === 0).slice(-plainNotesMax),
    ...all.filter((note) => note.actions.length > 0).slice(-actionNotesMax),
  ]);
  notes.set(all.filter((note) => kept.has(note)));
  const ms = actions.length > 0 ? doneWithActionMs : doneMs;
  if (kind === 'done') setTimeout(() => removeNote(id), ms);
}

const unknownTitle = (about: string) => `Result unknown: ${about}`;

/** Removes the note about an unknown result when the result is known. */
export function removeUnknownNote(about: string): void {
  notes.set(notes.value.filter(({ title }) => title !== unknownTitle(about)));
}

export interface OutcomeTexts {
  /** The subject of the change, such as a key or a node. */
  readonly about: string;
  readonly done?: string;
  readonly actions?: readonly NoteAction[];
  /** Offered if the change failed. */
  readonly retry?: () => void;
  /** True if `retry` is also safe if the result is unknown, because the change is conditional. */
  readonly isRepeatable?: boolean;
  /** Offered if the result is unknown. */
  readonly check?: () => void;
}

/** Before the click the user may choose another shard, whose nodes have the same names. */
function inSameShard(run: () => void): () => void {
  const shard = chosenShard.value;
  return () => {
    if (shard !== null) chosenShard.set(shard);
    run();
  };
}

/** Shows how a change ended. */
export function reportOutcome(outcome: Outcome, texts: OutcomeTexts): void {
  const { about, done = '', actions = [], retry, isRepeatable = false, check } = texts;
  if (outcome.kind === 'done') return showNote('done', `Done: ${about}`, done, actions);
  const offer = (text: string, run?: () => void) => (run ? [{ text, run: inSameShard(run) }] : []);
  if (outcome.kind === 'not-done') {
    return showNote('not-done', `Failed: ${about}`, outcome.why, offer('Retry', retry));
  }
  const text = `${outcome.why} The change may or may not be applied, but never more than once.`;
  const offered = [...offer('Check now', check), ...(isRepeatable ? offer('Retry', retry) : [])];
  showNote('not-known', unknownTitle(about), text, offered);
}
