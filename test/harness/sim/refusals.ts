/** What the errors mean that simulated clients may get. */
import { SimFailure } from './failure.js';
import type { ErrorReply } from './resp.js';

const refusals = [
  /^(TRYAGAIN|MOVED|CLUSTERDOWN|LOADING|OOM) /,
  // An endless script undoes its whole transaction.
  /^ERR the script takes too many steps$/,
];

/**
 * Returns `refused` if the command certainly had no effect. Throws for errors that a valid command
 * must not get.
 */
export function meaningOf({ text }: ErrorReply): 'refused' | 'unknown' {
  if (text.startsWith('UNCERTAIN ')) return 'unknown';
  if (refusals.some((refusal) => refusal.test(text))) return 'refused';
  throw new SimFailure('replies', text);
}
