/** The login with which a client was accepted. */
import type { User } from './user.js';

export interface Login {
  readonly user: User;
  /** True if the client did not log in and is the default user, who needs no password. */
  readonly isOpen: boolean;
  /**
   * Set for a browser login, which expires at the Unix time `untilMs`. A logout ends it earlier by
   * revoking one of `ids`: the login's own ID, or the ID of the key that signed its cookie, which
   * ends all such logins together.
   */
  readonly cookie?: { readonly untilMs: number; readonly ids: string[] };
  /** Returns whether the login is still valid according to this node's current users. */
  readonly holds: () => boolean;
}
