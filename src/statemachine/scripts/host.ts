/**
 * The interface through which scripts reach the node that runs them: permission checks, MONITOR,
 * published messages and logging. Each node is notified as it applies a script. The notifications
 * return nothing to the script, so the state stays the same on all nodes.
 */
import type { Args } from '../../resp/args.js';
import type { SpecBase } from '../specs/command-spec.js';

/** A script's ACL permissions. An unrestricted user has null instead. */
export interface Rights {
  /**
   * Returns null if the command is allowed, otherwise the reason, which continues the text "The
   * user executing the script". `name` is the result of fullName().
   */
  refusal(name: string, args: Args): string | null;
  /** The same check for redis.acl_check_cmd(), which doesn't log anything as denied. */
  allows(name: string, args: Args): boolean;
}

/** The texts are latin1, with one char per byte. */
export interface ScriptMessage {
  readonly kind: 'channel' | 'shard';
  readonly channel: string;
  readonly payload: string;
}

/** The running script: its SHA-1 or the name of its function, and the keys that it was given. */
export interface ScriptCall {
  readonly name: string;
  readonly keys: readonly string[];
}

/** In these methods, `isApplied` is true if all nodes run the script, rather than just this one. */
export interface ScriptHost {
  /**
   * Parses the permissions that a restricted user's script carries in an extra last argument.
   * `level` is the cluster's level.
   */
  rightsOf(stored: string, isApplied: boolean, level: number): Rights;
  /** True if commands are observed, as by MONITOR, so that called() must be called. */
  readonly isWatched: boolean;
  /**
   * Reports a command that a script sends. `name` is the command's full name, including any
   * subcommand.
   */
  called(name: string, args: Args, database: number, isApplied: boolean, by: ScriptCall): void;
  /** Reports that one of a script's commands has read keys, for CLIENT TRACKING. */
  read(spec: SpecBase, args: Args): void;
  /**
   * Reports a command's error that the script caught, as with redis.pcall(), for the error
   * statistics. It isn't called if that error also becomes the script's reply.
   */
  caught(text: string, isApplied: boolean): void;
  /**
   * PUBLISH and SPUBLISH: every node sends the message to its own clients. Called when the script
   * has ended.
   */
  published(message: ScriptMessage): void;
  /** redis.log(), with the level from 0 (debug) to 3 (warning). */
  logged(level: number, text: string, isApplied: boolean): void;
}

/** For a state that does not belong to a running node. */
export const noHost: ScriptHost = {
  rightsOf: () => {
    throw new Error('the state has no script host, so permissions cannot be checked');
  },
  isWatched: false,
  called: () => {},
  read: () => {},
  caught: () => {},
  published: () => {},
  logged: () => {},
};
