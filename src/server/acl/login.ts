/** The login with which a client was accepted. */
import type { User } from './user.js';

export interface Login {
  readonly user: User;
  /** True if the client did not log in and is the default user, who needs no password. */
  readonly isOpen: boolean;
  /** A browser login expires at the Unix time `untilMs`, or when one of `ids` is logged out. */
  readonly cookie?: { readonly untilMs: number; readonly ids: string[] };
  /** Returns whether the login is still valid according to this node's current users. */
  readonly holds: () => boolean;
}
