/** The view of a client that the ACL code needs, so that acl/ doesn't depend on clients/. */
import type { Args } from '../../resp/args.js';
import type { SpecBase } from '../../statemachine/api/specs.js';
import type { Login } from './login.js';
import type { User } from './user.js';

export interface AclClient {
  readonly session: AclSession;
  /** The command that the client runs. */
  readonly lastSpec: SpecBase | null;
  /** See Stall. Null if the client can run its next command. */
  readonly stall: string | null;
  readonly closed: boolean;
  /** Whether the client waits for events. */
  readonly listens: boolean;
  readonly isAuthenticated: boolean;
  /** The user that the certificate of the client names, or null. */
  readonly certificateUser: string | null;
  readonly subscriptions: { areAllowed(changed: ReadonlySet<User>): boolean };
  /** Returns an error text, or null if the client may run the command. */
  denied(spec: SpecBase, args: Args): string | null;
  /** Dispatches the stalled command again. */
  resume(): void;
  /** Closes the client when all replies are sent. */
  finish(): void;
  close(): void;
}

export interface AclSession {
  readonly login: Login;
  loginMs: number;
  readonly user: User;
  readonly endsWithLogin: boolean;
  /** The commands queued since MULTI; null outside a transaction. */
  readonly queued: object | null;
  secondCheck: 'none' | 'asked' | 'sure' | 'unsure';
  begin(login: Login): void;
  confirmed(): void;
}
