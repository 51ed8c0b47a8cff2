/** Checks which keys a user may read, for code that scans many keys on behalf of the user. */
import { Args } from '../../resp/args.js';
import type { CheckedSpec } from './selector.js';
import type { User } from './user.js';

/** The key that is being checked. */
const checked = new Args();

/** Tests whether a user may read a key with a given command. */
export class ReadableKeys {
  constructor(
    readonly user: User,
    /**
     * The command that the user must be allowed to run on each key. If it is null, any command that
     * reads keys is enough.
     */
    private readonly reading: CheckedSpec | null,
  ) {}

  has(bytes: Uint8Array, start: number, end: number): boolean {
    if (this.user.unrestricted) return true;
    checked.reset(bytes);
    checked.push(start, end);
    return this.user.mayRead(this.reading, checked);
  }
}
