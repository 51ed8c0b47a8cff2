/** DUMP omits a key's blessing, so imports, exports and comparisons handle it separately. */

import type { Reply } from '../../resp/reply.js';
import type { Word } from '../../resp/words.js';

/** Returns the command that makes a key blessed or not. */
export function blessing<Key extends Word>(
  key: Key,
  isBlessed: boolean,
): readonly (string | Key)[] {
  return ['BLESS', isBlessed ? 'SET' : 'CLEAR', key, 'NO-EVICT'];
}

/** Returns true if BLESS has failed because the key doesn't exist. */
export const lacksKey = (reply: Reply | undefined) =>
  reply instanceof Error && reply.message === 'ERR no such key';

/** Returns true if this reply to BLESS GET says that the key is blessed. */
export const showsBlessing = (reply: Reply | undefined) =>
  Array.isArray(reply) && reply.some((flag) => String(flag) === 'NO-EVICT');

/** Returns the number of blessed keys from INFO stats, or null if the server lacks BLESS. */
export function blessedKeysIn(info: Reply | undefined): number | null {
  const found = /^blessed_keys:(\d+)/m.exec(String(info));
  return found === null ? null : Number(found[1]);
}
