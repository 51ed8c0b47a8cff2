/** The view of a client that the ACL code needs, so that acl/ doesn't depend on clients/. */
import type { Args } from '../../resp/args.js';
import type { SpecBase } from '../../statemachine/api/specs.js';
import type { Login } from './login.js';
import type { User } from './user.js';

export interface AclClient {
  readonly session: AclSession;
  readonly address: string;
  /** The command that the client runs. */
  readonly lastSpec: SpecBase | null;
  readonly stall: string | null;
  readonly closed: boolean;
  readonly listens: boolean;
  readonly isAuthenticated: boolean;
  readonly certificateUser: string | null;
  /** areAllowed() returns false if a `changed` user may no longer have one of the subscriptions. */
  readonly subscriptions: { areAllowed(changed: ReadonlySet<User>): boolean };
  /** Returns an error text, or null if the client may run the command. */
  denied(spec: SpecBase, args: Args): string | null;
  resume(): void;
  finish(): void;
  close(): void;
}

export interface AclSession {
  readonly login: Login;
  loginMs: number;
  readonly user: User;
  readonly endsWithLogin: boolean;
  readonly queued: object | null;
  secondCheck: 'none' | 'asked' | 'sure' | 'unsure';
  /** Switches to this login, which starts out unconfirmed. */
  begin(login: Login): void;
  confirmed(): void;
}
