/**
 * Replaces or deletes a value only if the key still has the one that the page has read. The tag of
 * that one names its version. A user without WATCH gets no tags: then one command compares the
 * whole value.
 */
import type { CommandAnswer, CommandWord } from '../../../src/features/http/shapes/command.js';
import { change, type Outcome } from '../../data/api.js';
import { bytesOfKey, isSame } from '../../data/bytes.js';
import { sendWrite, wordOf } from '../../data/command.js';
import { type KeyAt, pathOf, type Value, withTag } from './value.js';

/**
 * `now` is null if the key must not exist. `ttl` is a parameter such as "px=500" or "keepttl". If
 * it is empty, the key does not expire. `wasProtected` gives a key with a new TTL its NOEVICT
 * protection back.
 */
export function replaceValue(
  at: KeyAt,
  now: Value | null,
  next: Uint8Array<ArrayBuffer>,
  ttl: string,
  wasProtected: boolean,
): Promise<Outcome> {
  const protects = wasProtected && !now?.isProtected && ttl.startsWith('px=');
  // PUT has no equivalent of NOEVICT.
  if (protects || now?.tag === '') {
    const options = ttl === '' ? [] : ttl.toUpperCase().split('=');
    return sendCompared(
      at,
      now,
      'SET',
      [wordOf(next)],
      protects ? [...options, 'NOEVICT'] : options,
    );
  }
  const headers = now === null ? { 'if-none-match': '*' } : withTag(now);
  if (now === null || !isSame(next, now.stored)) {
    return change('PUT', pathOf(at, ttl), { headers, body: next });
  }
  // Only the TTL changes, so the value is not written again.
  return change('POST', pathOf(at, ttl === '' ? 'px=0' : ttl, '/expire'), { headers });
}

export function deleteValue(at: KeyAt, now: Value): Promise<Outcome> {
  if (now.tag === '') return sendCompared(at, now, 'DELEX');
  return change('DELETE', pathOf(at), { headers: withTag(now) });
}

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
  if (outcome.kind !== 'done') return outcome;
  const { reply } = (await outcome.response.json()) as CommandAnswer;
  const isDone = reply !== null && JSON.stringify(reply) !== '{"integer":"0"}';
  if (isDone) return outcome;
  return { kind: 'not-done', status: 412, why: 'The value has changed.' };
}
