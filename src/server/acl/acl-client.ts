/** The view of a client that the ACL code needs, so that acl/ doesn't depend on clients/. */
import type { Args } from '../../resp/args.js';
import type { SpecBase } from '../../statemachine/api/specs.js';
import type { Login } from './login.js';
import type { User } from './user.js';

export interface AclClient {
  readonly session: AclSession;
  /** The command that the client runs. */
  readonly lastSpec: SpecBase | null;
  /**
   * Why the client's current command has to wait: `busy` while a local command is running, `wait`
   * while the node can't accept it (without a leader, for example), `drain` until earlier commands
   * have been answered, and `unread` until the client has read its replies. Null if it can run its
   * next command.
   */
  readonly stall: string | null;
  readonly closed: boolean;
  /** Whether the client waits for published messages, MONITOR output or changes to keys. */
  readonly listens: boolean;
  readonly isAuthenticated: boolean;
  /** The user that the certificate of the client names, or null. */
  readonly certificateUser: string | null;
  /** areAllowed() returns false if a `changed` user may no longer have one of the subscriptions. */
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
  /** Unix time in milliseconds at which the login was accepted. */
  loginMs: number;
  readonly user: User;
  /** True for HTTP requests and jobs, which are closed when their login becomes invalid. */
  readonly endsWithLogin: boolean;
  /** The commands queued since MULTI; null outside a transaction. */
  readonly queued: object | null;
  /**
   * Tracks the refresh of the users that precedes a login or a refusal. It is `asked` while waiting
   * for the leader, then `sure` if this node caught up or `unsure` if not.
   */
  secondCheck: 'none' | 'asked' | 'sure' | 'unsure';
  /** Switches to this login, which starts out unconfirmed. */
  begin(login: Login): void;
  /** Marks the login as confirmed if it is valid. Call it when this node's users are current. */
  confirmed(): void;
}
