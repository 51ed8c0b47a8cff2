/**
 * Changes the TTL of a key whose value the browser can't keep, such as a hash. A script reports the
 * previous TTL and checks the current one, so that the change can be undone without the value.
 */
import type { CommandAnswer, CommandReply } from '../../../src/features/http/shapes/command.js';
import type { Outcome } from '../../data/api.js';
import { bytesOfKey } from '../../data/bytes.js';
import { sendWrite, wordOf } from '../../data/command.js';
import { currentRights } from '../../data/session.js';
import { numberIn } from './polled-reply.js';
import type { KeyAt } from './value.js';

/** Expiries are on the clock of performance.now(), and null if the key doesn't expire. */
export interface TtlChange extends KeyAt {
  readonly untilBefore: number | null;
  readonly untilAfter: number | null;
}

/**
 * The arguments are the new TTL and the expected one in ms, where -1 means none. The expected TTL
 * may be empty, or off by two seconds. The reply is the TTL before and after the change, or only
 * the current TTL if nothing was changed.
 */
const script = `
local key, expected = KEYS[1], tonumber(ARGV[2])
local before = redis.call('PTTL', key)
if before == -2 then return {before} end
if expected and ((before < 0) ~= (expected < 0) or math.abs(before - expected) >= 2000) then
  return {before}
end
if ARGV[1] == '-1' then redis.call('PERSIST', key) else redis.call('PEXPIRE', key, ARGV[1]) end
return {before, redis.call('PTTL', key)}
`;

export const maySwapTtl = () => ['eval', 'pttl', 'pexpire', 'persist'].every(currentRights().may);

export const msLeft = (until: number | null) =>
  until === null ? null : Math.max(1, Math.round(until - performance.now()));

const untilOf = (ttlMs: number) => (ttlMs === -1 ? null : performance.now() + ttlMs);

/**
 * Sets the TTL, or removes it if `ms` is null, and adds the change to `changes`. With `expected`,
 * the key must still have that expiry.
 */
export async function swapTtl(
  { db, key }: KeyAt,
  ms: number | null,
  changes: { push(change: TtlChange): void },
  expected?: number | null,
): Promise<Outcome> {
  const ttls = [String(ms ?? -1), expected === undefined ? '' : String(msLeft(expected) ?? -1)];
  const outcome = await sendWrite(db, ['EVAL', script, '1', wordOf(bytesOfKey(key)), ...ttls]);
  if (outcome.kind !== 'done') return outcome;
  const { reply } = (await outcome.response.json()) as CommandAnswer;
  const [before, after] = (reply as readonly CommandReply[]).map(numberIn);
  if (after === undefined) {
    const why = before === -2 ? 'The key no longer exists.' : 'Its TTL has changed again.';
    return { kind: 'not-done', status: 412, why };
  }
  changes.push({ db, key, untilBefore: untilOf(before!), untilAfter: untilOf(after) });
  return outcome;
}
