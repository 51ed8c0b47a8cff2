/**
 * Defines what code outside the server can add to it. The server knows its extensions only through
 * the `Extension` interface, whose members are all optional.
 */

import type { SessionReadSpec } from '../group/group.js';
import type { Finding } from '../group/node-reports.js';
import type { RpcHandlers } from '../group/peer-rpc.js';
import type { Args } from '../resp/args.js';
import type { KeySpec, WriteSpec } from '../statemachine/api/specs.js';
import type { Client } from './clients/client.js';
import type { ClientListener } from './clients/connections.js';
import type { ClientCommand } from './clients/session.js';
import type { LocalSpec } from './local-spec.js';

/** Another way to run an existing command, for some of its arguments. */
export interface CommandVariant {
  /** The name of the command, in lower case. */
  readonly of: string;
  /**
   * Returns true if the variant handles these arguments, as one does for an XREAD of a change feed.
   * `isQueued` is true inside MULTI. Variants can't run there, so the command is then refused if
   * this returns true.
   */
  applies(args: Args, isQueued: boolean): boolean;
  /** Identifies the command's keys that are exempt from ACL checks. */
  readonly isFreeKey?: KeySpec['isFree'];
  readonly run: LocalSpec['run'];
}

export type InfoFields = Iterable<readonly [string, string | number]>;

/** Extra fields for INFO. If the section doesn't exist yet, it is added at the end. */
export interface InfoAddition {
  readonly section: string;
  /** The field to insert these after. By default, they go at the end of the section. */
  readonly after?: string;
  fields(): InfoFields;
}

/** Runs blocking writes, such as BLPOP. Without it, they return immediately, as inside MULTI. */
export interface BlockingWrites {
  /** Returns the command as clients run it outside of transactions. */
  blocking(spec: WriteSpec): LocalSpec;
  /**
   * Resolves once these unblocked clients can't be given any more elements. Returns null if that is
   * already the case.
   */
  whenDequeued(clients: readonly Client[]): Promise<void> | null;
  /** Called when the node stops. Unblocks all clients within `ms`, and passes them to `dismiss`. */
  dismissAll(dismiss: (client: Client) => void, ms: number): Promise<void>;
  /**
   * Called after the last client closes. Takes up to `ms` to record in the Raft log which popped
   * elements reached their clients, so that the others can be put back.
   */
  settleAll(ms: number): Promise<void>;
}

/** What the dispatcher must do with a command instead of running it. */
export type Diversion =
  /** The router has parked the client, and the command will be dispatched again. */
  | { readonly kind: 'wait' }
  /** Another shard serves the keys. Inside MULTI, the command is queued despite the error. */
  | { readonly kind: 'moved'; readonly error: string }
  /** A lasting refusal only affects these keys, so a client's later writes don't wait for it. */
  | { readonly kind: 'refused'; readonly error: string; readonly isLasting?: true };

/** Sends clients to the shards that have their keys. */
export interface ShardRouter {
  /** Called after the permission check. Returns null if the command may run here. */
  route(client: Client, spec: ClientCommand, args: Args): Diversion | null;
  /** The error for clients that request the slot map while it is unknown. Normally null. */
  readonly mapRefusal: string | null;
  /** Rewrites a MOVED error to use the address for TLS clients. */
  movedWithTls(error: string): string;
}

export interface Extension {
  readonly commands?: readonly LocalSpec[];
  /** The Redis module that provides these commands, if clients look for it in MODULE LIST. */
  readonly module?: string;
  /** Subcommands of TGCACHE. */
  readonly subcommands?: readonly (LocalSpec | SessionReadSpec)[];
  readonly clusterSubcommands?: readonly LocalSpec[];
  readonly variants?: readonly CommandVariant[];
  /** At most one extension has this. */
  readonly blockingWrites?: BlockingWrites;
  /** Handlers for the methods that it adds to `RpcMethods` (group/peer-rpc.ts). */
  readonly rpcHandlers?: RpcHandlers;
  readonly info?: readonly InfoAddition[];
  /** Further sources of clients. */
  readonly listeners?: readonly ClientListener[];
  /**
   * Functions that the server calls periodically. An exception in one stops the node, unless it is
   * wrapped in `server.faults.guarded()`.
   */
  readonly checks?: readonly (() => void)[];
  /**
   * Returns the current problems and notices. It is called every second, so it must be cheap. They
   * may only name keys if there is a `viewer` who is allowed to see them.
   */
  findings?(viewer?: Client): readonly Finding[];
  /** Returns the size of the data that it derives from keys, which counts toward `used_memory`. */
  usedBytes?(): number;
  /**
   * Returns how much of `usedBytes` would migrate to another shard with each hash slot.
   * `isComplete` is false if `bytes` is only a partial count so far.
   */
  slotBytes?(): readonly { slot: number; bytes: number; isComplete: boolean }[];
  /** Returns the names of its indexes whose keys may be in several hash slots. */
  indexesAcrossSlots?(): readonly string[];
  /** Returns true if a stopping node should wait for a further command of this client. */
  awaitsCommand?(client: Client): boolean;
  /** Called when a client is closed. */
  forget?(client: Client): void;
  /** Called before clients can connect. */
  start?(): void;
  /** Called when the data directory is locked, and before its data is loaded. */
  openFiles?(): void | Promise<void>;
  /** Called when the node begins to stop. The node waits for it. */
  stop?(): void | Promise<void>;
}
