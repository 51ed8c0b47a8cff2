/** The commands that were sent, and their results. They are kept while the console is open. */
import type { CommandAnswer } from '../../../src/features/http/shapes/command.js';
import { changeJson, type Outcome } from '../../data/api.js';
import { textOf } from '../../data/bytes.js';
import { wordOf } from '../../data/command.js';
import { readOnlyMode } from '../../data/session.js';
import { Store } from '../../data/store.js';
import { isReadOnlyCommand, type Question, questionOf, secretFrom } from './checks.js';
import { docOf, docs } from './docs.js';
import { remember } from './history.js';
import { parse, quote } from './line.js';
import { beginsWithKey } from './syntax.js';

export type Result =
  | { readonly kind: 'running' }
  | { readonly kind: 'done'; readonly answer: CommandAnswer; readonly isLines: boolean }
  | { readonly kind: 'not-done'; readonly why: string; readonly name: string }
  /** `checkLine` is a command line that reads the key. Null if the key is unknown. */
  | { readonly kind: 'not-known'; readonly why: string; readonly checkLine: string | null }
  | { readonly kind: 'not-sent'; readonly why: string; readonly more: string };

export interface Entry {
  readonly id: number;
  readonly line: string;
  /** Null if there is no response yet, or if the command was not sent. */
  readonly ms: number | null;
  readonly result: Result;
}

const entriesMax = 100;
export const transcript = new Store<readonly Entry[]>([]);
let lastId = 0;

function begin(line: string): number {
  const entry: Entry = { id: ++lastId, line, ms: null, result: { kind: 'running' } };
  transcript.set([...transcript.value, entry].slice(-entriesMax));
  return entry.id;
}

function end(id: number, result: Result, ms: number | null = null): void {
  transcript.set(
    transcript.value.map((entry) => (entry.id === id ? { ...entry, ms, result } : entry)),
  );
}

/** redis-cli also prints the replies of these commands without quotes. */
const givesLines =
  /^(INFO|LOLWUT|CLUSTER (INFO|NODES)|CLIENT (INFO|LIST)|(MEMORY|LATENCY) (DOCTOR|GRAPH))( |$)/;

async function resultOf(
  outcome: Outcome,
  names: readonly string[],
  key: Uint8Array | null,
): Promise<Result> {
  const isRead = isReadOnlyCommand(names, docs.value);
  if (outcome.kind === 'done') {
    const answer = (await outcome.response.json()) as CommandAnswer;
    return { kind: 'done', answer, isLines: givesLines.test(names.join(' ')) };
  }
  if (outcome.kind === 'not-done' || isRead) {
    return { kind: 'not-done', why: outcome.why, name: names[0]! };
  }
  const checkLine = key === null ? null : `GET ${quote(key)}`;
  return { kind: 'not-known', why: outcome.why, checkLine };
}

export interface Sending {
  readonly db: number;
  /** Called after SELECT. The page uses this database from then on. */
  readonly onSelect: (db: number) => void;
  /** Asks the user to confirm. Resolves to false if the command must not be sent. */
  readonly onQuestion: (question: Question) => Promise<boolean>;
}

/** Returns why the command is not sent. Null if it can be sent. */
async function refusal(
  names: readonly string[],
  words: readonly Uint8Array[],
  { db, onQuestion }: Sending,
): Promise<Result | null> {
  if (readOnlyMode.value && !isReadOnlyCommand(names, docs.value)) {
    const why = `${names[0]} is blocked in read-only mode.`;
    return { kind: 'not-sent', why, more: 'Turn it off in the user menu.' };
  }
  const question = await questionOf(names, words, db);
  if (question === null || (await onQuestion(question))) return null;
  return { kind: 'not-sent', why: question.text, more: 'Cancelled.' };
}

/** Each request names its database, so SELECT only checks that a request can name this one. */
async function select(id: number, db: string, { onSelect }: Sending): Promise<void> {
  const path = `v1/command?db=${encodeURIComponent(db)}`;
  const outcome = await changeJson('POST', path, ['PING']);
  if (outcome.kind !== 'done') {
    return end(id, { kind: 'not-done', why: outcome.why, name: 'SELECT' });
  }
  onSelect(Number(db));
  end(id, { kind: 'done', answer: { reply: { status: 'OK' }, bytes: 0, ms: 0 }, isLines: false });
}

/** Sends a line, which must be valid and not empty. */
export async function send(text: string, sending: Sending): Promise<void> {
  const words = parse(text).words.map(({ bytes }) => bytes);
  const names = words.map((bytes) => (textOf(bytes) ?? '').toUpperCase());
  const secret = secretFrom(names);
  if (secret === null) remember(text);
  const id = begin(secret === null ? text : `${words.slice(0, secret).map(quote).join(' ')} …`);
  const refused = await refusal(names, words, sending);
  if (refused !== null) return end(id, refused);
  if (names[0] === 'SELECT' && words.length === 2) return select(id, names[1]!, sending);
  const doc = docOf(docs.value, names);
  const key = doc !== null && beginsWithKey(doc) ? (words[1] ?? null) : null;
  const begunMs = performance.now();
  const outcome = await changeJson('POST', `v1/command?db=${sending.db}`, words.map(wordOf));
  const result = await resultOf(outcome, names, key);
  end(id, result, result.kind === 'done' ? result.answer.ms : performance.now() - begunMs);
}
