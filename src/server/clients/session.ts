/** Holds a client's connection state: its login, its settings and its current transaction. */

import type { SessionReadSpec } from '../../group/group.js';
import type { Origin } from '../../group/origin.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import {
  conditionAt,
  conditionKeysIn,
  conditionSpec,
  type HistoryMark,
  TransactionBuilder,
} from '../../statemachine/api/commands.js';
import type { KeyspaceSpec, SpecBase } from '../../statemachine/api/specs.js';
import type { Login } from '../acl/login.js';
import type { User } from '../acl/user.js';
import type { Wait } from './blocked.js';
import { Fieldsets } from './fieldsets.js';
import type { Queued, QueuedCommands } from './queued-commands.js';

/** A command that the server runs itself. LocalSpec adds what only COMMAND and ACL need. */
export interface LocalCommand extends SpecBase {
  readonly kind: 'local';
  /**
   * True if pending commands cannot change the reply. The command then runs at once, and its reply
   * is queued in order. Otherwise the command waits until the client has no pending ones.
   */
  readonly anytime?: boolean;
  readonly allowsProvisional?: (args: Args) => boolean;
  /** True if a client that is running this command is exempt from Connections.closeMisled(). */
  readonly outlastsWrongData?: boolean;
  run(client: Origin, args: Args, reply: ReplySink): unknown;
}

/** Any command that a client can send. */
export type ClientCommand = KeyspaceSpec | SessionReadSpec | LocalCommand;

export type QueuedCommand = Queued<ClientCommand>;
export type CommandQueue = QueuedCommands<ClientCommand>;

/** The state of a client that has sent CLIENT MAINT_NOTIFICATIONS ON. */
export interface MaintenanceMode {
  /** `none` means that the client connects again to its configured address. */
  readonly endpoint: 'address' | 'none';
  /**
   * A summary of the connection's settings after its handshake, such as its user and database. The
   * client will restore those on the next node, so it is only told to move while they are
   * unchanged.
   */
  setUp: string;
  /** Monotonic time in milliseconds at which the client turned the notifications on. */
  readonly onSinceMs: number;
  /** True if the client has sent commands that are not part of a handshake or a health check. */
  used: boolean;
  /** Monotonic time in milliseconds at which MOVING was sent; null if it was not. */
  notifiedAtMs: number | null;
}

/** The transaction of an EXEC. */
export interface Execution {
  readonly args: Args;
  /** The value of Acl.version when the rights of the user were last checked. */
  usersVersion: number;
  /** The state from before the transaction, in which SELECT and HELLO have already run. */
  readonly databaseBefore: number;
  readonly protocolBefore: 2 | 3;
  /** Restores the earlier subscriptions. Null if the transaction doesn't change them. */
  readonly restoreSubscriptions: (() => void) | null;
  /** Publishes the messages of the transaction. Null if it has none. */
  readonly publish: (() => void) | null;
}

/** Returns the conditions among EXEC's arguments as commands, or none if their syntax is wrong. */
export function conditionsIn(args: Args): QueuedCommand[] {
  const keys = conditionKeysIn(args) ?? [];
  return keys.map((key) => ({ spec: conditionSpec, args: conditionAt(args, key) }));
}

/** Approximate memory of a watched key in addition to its bytes. */
const watchOverheadBytes = 100;

export class Session {
  login: Login;
  /** Unix time in milliseconds at which the login was accepted. */
  loginMs = 0;
  /** True if the login was checked against users that are as current as a linearizable read. */
  isConfirmed = false;
  /**
   * Tracks the refresh of the users that precedes a login or a refusal (Acl.retriesLogin). It is
   * `asked` while waiting for the leader, then `sure` if this node caught up or `unsure` if not.
   */
  secondCheck: 'none' | 'asked' | 'sure' | 'unsure' = 'none';
  name = '';
  libraryName = '';
  libraryVersion = '';
  /** True after READONLY: reads may be stale. */
  readOnly = false;
  /** The database chosen with SELECT. */
  database = 0;
  /**
   * True after TGCACHE FORWARD: operations that need the leader are forwarded, whatever
   * `follower-writes` says.
   */
  goesToLeader = false;
  /** True after CLIENT NO-EVICT ON: the client isn't disconnected to free client memory. */
  noEvict = false;
  /** True after CLIENT NO-TOUCH ON: its reads don't mark keys as recently used. */
  noTouch = false;
  /**
   * Whether CLIENT CACHING applies to the next operation or to the pending one. Null if it wasn't
   * sent. CLIENT CACHING waits until nothing is pending, so only one operation can be affected.
   */
  caching: 'next' | 'pending' | null = null;
  /** The state of CLIENT MAINT_NOTIFICATIONS; null if it is off. */
  maintenance: MaintenanceMode | null = null;
  /** True after MONITOR. */
  monitors = false;
  /** True if the client receives changes to keys without asking for each. */
  follows = false;
  /** Set while a blocking command such as WAIT waits. */
  blocked: Wait | null = null;
  /** The commands queued since MULTI; null outside a transaction. */
  queued: CommandQueue | null = null;
  /** True if a command could not be queued, so that EXEC aborts. */
  dirty = false;
  /** True if such a command may be accepted later, so that its client resends the transaction. */
  isWorthRetrying = false;
  /**
   * True if a queued command got MOVED, which makes EXEC abort. With TGCACHE ONCE, the EXEC is
   * logged anyway, because this shard may have the reply from an earlier attempt.
   */
  isRedirected = false;
  /** Size of the queued commands in bytes. It counts towards client-query-buffer-limit. */
  queuedBytes = 0;
  /** Number of times that a key was watched. */
  watchCount = 0;
  /**
   * The transaction of an EXEC that the group hasn't accepted yet, for example because there is no
   * leader or the node is overloaded. Its local commands have already run. Null otherwise.
   */
  execution: Execution | null = null;
  readonly transaction = new TransactionBuilder();
  readonly fieldsets = new Fieldsets();
  /** Keys passed to WATCH whose versions aren't known, because it is pending or has failed. */
  private readonly unwatched = new Set<string>();
  private watchBytes = 0;
  /** A cleanup function for each watched key that didn't exist (../pushes/missing-watches.ts). */
  readonly missingWatches: (() => void)[] = [];

  constructor(
    login: Login,
    /**
     * True for HTTP requests and the web console's bulk jobs, which end with their login. Redis
     * clients stay connected.
     */
    readonly endsWithLogin: boolean,
  ) {
    this.login = login;
  }

  /** Whether the client was told to move to another node. */
  get isMoving(): boolean {
    return this.maintenance !== null && this.maintenance.notifiedAtMs !== null;
  }

  /** The user whose rights apply once the client is authenticated. */
  get user(): User {
    return this.login.user;
  }

  /** As in Redis, a Redis client with a confirmed login stays logged in after a password change. */
  get isAuthenticated(): boolean {
    return (this.isConfirmed && !this.endsWithLogin) || this.login.holds();
  }

  /** True if the client has shown credentials that may have been revoked (acl/provisional.ts). */
  get isProvisional(): boolean {
    return !this.isConfirmed && !this.login.isOpen;
  }

  begin(login: Login): void {
    this.login = login;
    this.isConfirmed = false;
  }

  /**
   * Called when the users are as current as a linearizable read, so the login is either confirmed
   * or no longer valid. It never undoes a confirmation, because a background check may finish after
   * the login was confirmed and the client has changed its own password.
   */
  confirmed(): void {
    this.isConfirmed ||= this.login.holds();
  }

  /** Returns what an EXEC with these arguments would run: its conditions, and then the queue. */
  commandsOfExec(args: Args): QueuedCommand[] {
    return [...conditionsIn(args), ...(this.queued ?? [])];
  }

  /** Ends the transaction and all watches, as EXEC and DISCARD do. */
  endTransaction(): void {
    this.queued = null;
    this.dirty = false;
    this.isWorthRetrying = false;
    this.isRedirected = false;
    this.queuedBytes = 0;
    this.execution = null;
    this.unwatch();
  }

  /** Called before a WATCH is executed. Returns an error text, or null if it is allowed. */
  askWatch(args: Args, bytesMax: number): string | null {
    if (this.queued !== null) return 'ERR WATCH inside MULTI is not allowed';
    for (let index = 1; index < args.count; index++) {
      const key = this.watchedName(args.text(index));
      if (this.unwatched.has(key)) continue;
      this.watchBytes += key.length + watchOverheadBytes;
      if (this.watchBytes > bytesMax) return 'ERR too many keys are watched';
      this.unwatched.add(key);
    }
    return null;
  }

  watch(key: Uint8Array, version: number, mark: HistoryMark | null = null): void {
    this.unwatched.delete(this.watchedName(Buffer.from(key).toString('latin1')));
    this.transaction.watch(key, version, this.database, mark);
    this.watchCount++;
  }

  /** Returns the version that WATCH found; 0 if the key did not exist. */
  watchedVersion(key: Uint8Array): number {
    return this.transaction.watchedVersion(key, this.database);
  }

  private watchedName(key: string): string {
    return `${this.database} ${key}`;
  }

  /** Whether a WATCH is pending or has failed, so that EXEC cannot rely on it. */
  get watchMissing(): boolean {
    return this.unwatched.size > 0;
  }

  endMissingWatches(): void {
    while (this.missingWatches.length > 0) this.missingWatches.pop()!();
  }

  unwatch(): void {
    this.endMissingWatches();
    this.watchCount = 0;
    this.watchBytes = 0;
    this.unwatched.clear();
    this.transaction.clear();
  }

  /** Resets everything that RESET resets, except for authentication. */
  reset(): void {
    this.endTransaction();
    this.fieldsets.clear();
    this.name = '';
    this.database = 0;
    this.readOnly = false;
    this.noEvict = false;
    this.noTouch = false;
  }
}
