/** Inspects the strings that Keyv stores by default: `{"value":...,"expires":UNIX_MS}`. */

const expiryFormat = /"expires":([\d.]+)\}$/;
/** The expiry time comes last, so only this many characters at the end are searched for it. */
const expiryCharsMax = 40;
/**
 * Keyv checks the expiry time up to about this long after the store does, so a value that expires
 * within this margin counts as a miss.
 */
const laterMs = 10;
/** How much later a stored value may expire than a new one, and still be equivalent to it. */
const sameExpiryMs = 1000;

/** Returns false if Keyv or cache-manager will treat the text as a miss. */
export function hasValue(text: string | undefined): text is string {
  if (text === undefined || text === '{}' || text.startsWith('{"expires":')) return false;
  return !isExpired(text, Date.now() + laterMs);
}

export function isExpired(text: string, atMs = Date.now()): boolean {
  return atMs > expiryOf(text);
}

/**
 * Returns true if the stored text makes writing the new text unnecessary, because it has the same
 * value and doesn't expire noticeably later.
 */
export function isEquivalent(stored: string, text: string): boolean {
  const isSame = stored.replace(expiryFormat, '') === text.replace(expiryFormat, '');
  return isSame && expiryOf(stored) <= expiryOf(text) + sameExpiryMs;
}

function expiryOf(text: string): number {
  return Number(expiryFormat.exec(text.slice(-expiryCharsMax))?.[1] ?? Number.POSITIVE_INFINITY);
}
