/** What the error replies of nodes mean, and how operators get them. */

const passwordHint = 'Set the password with --password or TGCACHE_REQUIREPASS.';

/**
 * Formats an error reply for operators. Removes the error code and adds what to do about a failed
 * login.
 */
export function errorForPeople(message: string): string {
  const text = message.replace(/^(ERR|TRYAGAIN|CLUSTERDOWN|NOAUTH|WRONGPASS|NOPERM) /, '');
  if (!/^(NOAUTH|WRONGPASS) /.test(message)) return text;
  return `${text.replace(/\.?$/, '.')} ${passwordHint}`;
}

/** Returns whether nothing is known about the result yet, or the command was not run. */
export function isTransient({ message }: Error): boolean {
  return /^(MOVED|CLUSTERDOWN|TRYAGAIN|LOADING|UNCERTAIN)\b/.test(message);
}

/** Returns whether the user was refused. All nodes have the same users, so no other one helps. */
export function isUserRefused({ message }: Error): boolean {
  return /^(NOPERM|NOAUTH|WRONGPASS) /.test(message);
}
