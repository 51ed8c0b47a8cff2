/**
 * Decides which arguments of other users' commands a user sees in the slow log and with MONITOR:
 * those of commands that the user could run, on keys that it may read. A user that may read all
 * keys sees everything.
 */
import type { Args } from '../../resp/args.js';
import { keyPositions } from '../../statemachine/api/specs.js';
import type { CheckedSpec } from './selector.js';
import type { User } from './user.js';

export function seesEverything({ selectors }: User): boolean {
  return selectors.some(({ keys }) => keys.allowsReadingAll);
}

export function maySeeArguments(user: User, spec: CheckedSpec, args: Args): boolean {
  if (seesEverything(user)) return true;
  if (args.count <= (spec.container === undefined ? 1 : 2)) return true;
  // The text of a script can name any key.
  if (spec.acl.includes('scripting') || user.check(spec, args) !== null) return false;
  const keys = keyPositions(spec, args);
  // A command without keys may contain anything, such as a pattern, a channel or a message.
  return keys.length > 0 && keys.every((at) => mayRead(user, args, at));
}

/** A user that may only write to a key must not see what others write there. */
function mayRead({ selectors }: User, args: Args, at: number): boolean {
  return selectors.some(({ keys }) => keys.allowReading(args, at));
}
