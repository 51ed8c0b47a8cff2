/** The login with which a client was accepted. */
import type { User } from './user.js';

export interface Login {
  readonly user: User;
  /** True if the client did not log in and is the default user, who needs no password. */
  readonly isOpen: boolean;
  /** The login of a browser ends at this Unix time, or with the logout of one of these ids. */
  readonly cookie?: { readonly untilMs: number; readonly ids: string[] };
  /** Returns whether the login is still valid, according to the users that are applied here now. */
  readonly holds: () => boolean;
}
