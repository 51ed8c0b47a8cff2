/**
 * Replaces or deletes a value only if the key still has the one that the page has read. The tag of
 * that one names its version. A user without WATCH gets no tags: then one command compares the
 * whole value.
 */
import type { CommandAnswer, CommandWord } from '../../../src/features/http/shapes/command.js';
import { change, type Outcome } from '../../data/api.js';
import { bytesOfKey, isSame } from '../../data/bytes.js';
import { sendWrite, wordOf } from '../../data/command.js';
import { type KeyAt, type Marks, noStringStatus, pathOf, type Value, withTag } from './value.js';

/**
 * `now` is null if the key must not exist. `ttl` is a parameter such as "px=500" or "keepttl". If
 * it is empty, the key does not expire. The value gets the given marks, but NOEVICT only together
 * with a new TTL.
 */
export function replaceValue(
  at: KeyAt,
  now: Value | null,
  next: Uint8Array<ArrayBuffer>,
  ttl: string,
  { isProtected, isReloadable }: Marks,
): Promise<Outcome> {
  const protects = isProtected && !now?.isProtected && ttl.startsWith('px=');
  const isOnlyTtl = now !== null && now.tag !== '' && isSame(next, now.stored);
  // A change of the TTL keeps the reloadable mark, and any other write removes it.
  const keepsMark = isOnlyTtl && !protects && now.isReloadable;
  const marks = [
    ...(protects ? ['NOEVICT'] : []),
    ...(isReloadable && !keepsMark ? ['RELOADABLE'] : []),
  ];
  // PUT has no equivalent of these options.
  if (marks.length > 0 || now?.tag === '') {
    const options = ttl === '' ? [] : ttl.toUpperCase().split('=');
    return sendCompared(at, now, 'SET', [wordOf(next)], [...options, ...marks]);
  }
  const headers = now === null ? { 'if-none-match': '*' } : withTag(now);
  if (!isOnlyTtl) {
    return change('PUT', pathOf(at, ttl), { headers, body: next });
  }
  // Only the TTL changes, so the value is not written again.
  return change('POST', pathOf(at, ttl === '' ? 'px=0' : ttl, '/expire'), { headers });
}

export function deleteValue(at: KeyAt, now: Value): Promise<Outcome> {
  if (now.tag === '') return sendCompared(at, now, 'DELEX');
  return change('DELETE', pathOf(at), { headers: withTag(now) });
}

const hasChanged: Outcome = { kind: 'not-done', status: 412, why: 'The value has changed.' };

async function sendCompared(
  { db, key }: KeyAt,
  now: Value | null,
  name: string,
  before: readonly CommandWord[] = [],
  after: readonly CommandWord[] = [],
): Promise<Outcome> {
  const condition = now === null ? ['NX'] : ['IFEQ', wordOf(now.stored)];
  const words = [name, wordOf(bytesOfKey(key)), ...before, ...condition, ...after];
  const outcome = await sendWrite(db, words);
  if (outcome.kind === 'not-done' && outcome.status === noStringStatus) return hasChanged;
  if (outcome.kind !== 'done') return outcome;
  const { reply } = (await outcome.response.json()) as CommandAnswer;
  const isDone = reply !== null && JSON.stringify(reply) !== '{"integer":"0"}';
  return isDone ? outcome : hasChanged;
}
