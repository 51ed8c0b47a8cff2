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
const notesMax = 5;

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
  notes.set([...notes.value, { id, kind, title, text, actions }].slice(-notesMax));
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
  const { about, done = '', actions = [], retry, check } = texts;
  if (outcome.kind === 'done') return showNote('done', `Done: ${about}`, done, actions);
  if (outcome.kind === 'not-done') {
    const offered = retry === undefined ? [] : [{ text: 'Retry', run: inSameShard(retry) }];
    return showNote('not-done', `Failed: ${about}`, outcome.why, offered);
  }
  const text = `${outcome.why} The change may or may not be applied, but never more than once.`;
  const offered = check === undefined ? [] : [{ text: 'Check now', run: inSameShard(check) }];
  showNote('not-known', unknownTitle(about), text, offered);
}
