/** Classifies the nodes' error replies, and formats them for operators. */

const passwordHint =
  'Set the password with --password or TGCACHE_REQUIREPASS. After setup, a machine takes it ' +
  'from /etc/tgcache/secrets.';

/**
 * Formats an error reply for operators. Removes the error code and adds what to do about a failed
 * login.
 */
export function errorForPeople(message: string): string {
  const text = message.replace(/^(ERR|TRYAGAIN|CLUSTERDOWN|NOAUTH|WRONGPASS|NOPERM) /, '');
  if (!/^(NOAUTH|WRONGPASS) /.test(message)) return text;
  return `${text.replace(/\.?$/, '.')} ${passwordHint}`;
}

/** Returns true if a retry may help: the command didn't run, or its outcome is unknown. */
export function isTransient({ message }: Error): boolean {
  return /^(MOVED|CLUSTERDOWN|TRYAGAIN|LOADING|UNCERTAIN)\b/.test(message);
}

/** Returns true for a login or permission error. Other nodes would return the same error. */
export function isUserRefused({ message }: Error): boolean {
  return /^(NOPERM|NOAUTH|WRONGPASS) /.test(message);
}

export function isPasswordRefused(message: string): boolean {
  return message.startsWith('WRONGPASS ');
}
