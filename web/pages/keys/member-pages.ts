/** Reads the members of a hash, set, sorted set, list or stream, page by page. */
import type { CommandReply, CommandWord } from '../../../src/features/http/shapes/command.js';
import { ResponseError } from '../../data/api.js';
import { bytesOfKey } from '../../data/bytes.js';
import { bytesOfWord, idOfWord, readReply, wordOf } from '../../data/command.js';
import { type ListedType, memberKinds } from './member-kinds.js';
import { patternOf } from './pattern.js';
import type { KeyAt } from './value.js';

export interface Member {
  /** Identifies the row. */
  readonly id: string;
  /** The field, or the member. In a list, the index. In a stream, the ID. */
  readonly name: CommandWord;
  /** The value of the field, the score, or the element. Empty in a set and a stream. */
  readonly value: CommandWord;
  /** The names and values of an entry of a stream, in turn. */
  readonly fields?: readonly CommandWord[];
  /** Expiry of a field on the clock of performance.now(). Undefined if it is not known. */
  readonly until: number | null | undefined;
}

export interface MemberQuestion extends KeyAt {
  readonly type: ListedType;
  /** The search as it was typed. */
  readonly match: string;
  /** Whether the user may see the TTLs of fields. */
  readonly hasTtls: boolean;
}

export interface MemberPage {
  readonly members: readonly Member[];
  /** The cursor of the next page. Null on the last one. */
  readonly next: string | null;
}

/** If the reply is too long, fewer members are read with one command. */
const lowerCounts = [100, 10, 1];

const tooLong =
  'The next member is too large to show. Use the filter to find others, or use a client.';

async function readSome(
  { db }: KeyAt,
  count: number,
  wordsFor: (count: number) => readonly CommandWord[],
  signal: AbortSignal,
) {
  for (const some of [count, ...lowerCounts.filter((each) => each < count)]) {
    const reply = await readReply(db, wordsFor(some), signal);
    if (reply !== undefined) return { reply: reply as readonly CommandReply[], count: some };
  }
  throw new ResponseError(413, tooLong);
}

/** Returns a text in which each character is a byte, so that parts of any bytes can be found. */
function latin1Of(word: CommandWord): string {
  let text = '';
  for (const byte of bytesOfWord(word)) text += String.fromCharCode(byte);
  return text;
}

const member = (name: CommandWord, value: CommandWord): Member => ({
  id: idOfWord(name),
  name,
  value,
  until: undefined,
});

function membersOf(type: ListedType, words: readonly CommandWord[], from: number): Member[] {
  if (type === 'list') return words.map((element, at) => member(String(from + at), element));
  if (type === 'set') return words.map((name) => member(name, ''));
  return words.flatMap((name, at) => (at % 2 === 0 ? [member(name, words[at + 1]!)] : []));
}

/** Reads a part of a list, or of a sorted set in the order of its scores. */
async function readRange(
  question: MemberQuestion,
  cursor: string,
  count: number,
  signal: AbortSignal,
): Promise<MemberPage> {
  const { type, match } = question;
  const from = Number(cursor);
  const key = wordOf(bytesOfKey(question.key));
  const scores = type === 'zset' ? ['WITHSCORES'] : [];
  const words = (some: number) => {
    const to = String(from + some - 1);
    return [memberKinds[type].page, key, cursor, to, ...scores];
  };
  const { reply, count: wanted } = await readSome(question, count, words, signal);
  const members = membersOf(type, reply as readonly CommandWord[], from);
  const next = members.length < wanted ? null : String(from + wanted);
  if (match === '') return { members, next };
  // Redis has no command that searches a list for a part of an element.
  const part = latin1Of(match);
  return { members: members.filter(({ value }) => latin1Of(value).includes(part)), next };
}

/** Reads a part of a stream, the newest entries first. */
async function readEntries(
  question: MemberQuestion,
  cursor: string,
  count: number,
  signal: AbortSignal,
): Promise<MemberPage> {
  const key = wordOf(bytesOfKey(question.key));
  const from = cursor === '0' ? '+' : `(${cursor}`;
  const words = (some: number) => ['XREVRANGE', key, from, '-', 'COUNT', String(some)];
  const { reply, count: wanted } = await readSome(question, count, words, signal);
  const entries = reply as readonly (readonly [string, readonly CommandWord[]])[];
  const next = entries.length < wanted ? null : entries.at(-1)![0];
  const part = latin1Of(question.match);
  const members = entries
    .filter(([id, fields]) => [id, ...fields].some((word) => latin1Of(word).includes(part)))
    .map(([id, fields]) => ({ ...member(id, ''), fields }));
  return { members, next };
}

async function readScan(
  question: MemberQuestion,
  cursor: string,
  count: number,
  signal: AbortSignal,
): Promise<MemberPage> {
  const { type, match } = question;
  const key = wordOf(bytesOfKey(question.key));
  const pattern = patternOf(match);
  const search = pattern === null ? [] : ['MATCH', pattern];
  const words = (some: number) => {
    return [memberKinds[type].search, key, cursor, ...search, 'COUNT', String(some)];
  };
  const { reply } = await readSome(question, count, words, signal);
  const [next, found] = reply as readonly [string, readonly CommandWord[]];
  return { members: membersOf(type, found, 0), next: next === '0' ? null : next };
}

async function withTtls(
  { db, key }: KeyAt,
  members: readonly Member[],
  signal: AbortSignal,
): Promise<readonly Member[]> {
  if (members.length === 0) return members;
  const names = members.map(({ name }) => name);
  const words = ['HPTTL', wordOf(bytesOfKey(key)), 'FIELDS', String(names.length), ...names];
  const reply = (await readReply(db, words, signal)) as readonly { readonly integer: string }[];
  const now = performance.now();
  return members.map((each, at) => {
    const ms = Number(reply[at]!.integer);
    return { ...each, until: ms < 0 ? null : now + ms };
  });
}

/** `cursor` is 0 for the first page. A page of a search may have no members. */
export async function readMemberPage(
  question: MemberQuestion,
  cursor: string,
  count: number,
  signal: AbortSignal,
): Promise<MemberPage> {
  const { type, match, hasTtls } = question;
  if (type === 'stream') return readEntries(question, cursor, count, signal);
  const isRange = type === 'list' || (type === 'zset' && match === '');
  const page = await (isRange ? readRange : readScan)(question, cursor, count, signal);
  if (type !== 'hash' || !hasTtls) return page;
  return { ...page, members: await withTtls(question, page.members, signal) };
}

/** The commands that find a member by its name. Lists have none. */
const lookUps = { hash: 'HGET', set: 'SISMEMBER', zset: 'ZSCORE' } as const;

/**
 * Returns the member with exactly the name that was typed, or null. Among millions, a search comes
 * to it late.
 */
export async function readNamedMember(
  { db, key, type, match }: MemberQuestion,
  signal: AbortSignal,
): Promise<Member | null> {
  if (type === 'stream') return readEntry({ db, key }, match, signal);
  if (type === 'list' || match === '' || patternOf(match) === match) return null;
  try {
    const words = [lookUps[type], wordOf(bytesOfKey(key)), match];
    const reply = (await readReply(db, words, signal)) as CommandReply | undefined;
    if (type !== 'set') return reply == null ? null : member(match, reply as CommandWord);
    return (reply as { readonly integer: string }).integer === '1' ? member(match, '') : null;
  } catch (error) {
    // The search goes on for users who may only scan.
    if (error instanceof ResponseError && error.status === 403) return null;
    throw error;
  }
}

/** Returns the entry with this ID, or null. */
async function readEntry(
  { db, key }: KeyAt,
  id: string,
  signal: AbortSignal,
): Promise<Member | null> {
  if (!/^\d{1,19}-\d{1,19}$/.test(id)) return null;
  const reply = await readReply(db, ['XRANGE', wordOf(bytesOfKey(key)), id, id], signal);
  const [entry] = (reply ?? []) as readonly (readonly [string, readonly CommandWord[]])[];
  return entry === undefined ? null : { ...member(entry[0], ''), fields: entry[1] };
}

/** Returns the number of members. */
export async function readMemberCount(
  { db, key, type }: MemberQuestion,
  signal: AbortSignal,
): Promise<number> {
  const reply = await readReply(db, [memberKinds[type].count, wordOf(bytesOfKey(key))], signal);
  return Number((reply as { readonly integer: string }).integer);
}
