/**
 * The effects of scripts outside of the state. Each node is notified while it applies a script.
 * Nothing is returned to the script, so that the state stays equal on all nodes.
 */
import type { Args } from '../../resp/args.js';
import type { SpecBase } from '../specs/command-spec.js';

/** The ACL permissions of a script. Null is used instead of this for all permissions. */
export interface Rights {
  /**
   * Returns null if the command is allowed, otherwise the reason, which continues the text "The
   * user executing the script". `name` is the result of fullName().
   */
  refusal(name: string, args: Args): string | null;
  /** Checks the same for a script that only asks, so that nothing is logged as denied. */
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

export interface ScriptHost {
  /**
   * Returns the permissions from the additional last argument of users with restricted permissions.
   * `isApplied` is true if all nodes execute the script, false if only this node does. `level` is
   * that of the cluster.
   */
  rightsOf(stored: string, isApplied: boolean, level: number): Rights;
  /** True if commands are observed, as by MONITOR, so that called() must be called. */
  readonly isWatched: boolean;
  /**
   * Reports a command that a script sends. `name` and `isApplied` are as in Rights and rightsOf().
   */
  called(name: string, args: Args, database: number, isApplied: boolean, by: ScriptCall): void;
  /** Reports that a command of a script has read keys. */
  read(spec: SpecBase, args: Args): void;
  /** Reports the error of a command, unless it is also the reply of the script. */
  caught(text: string, isApplied: boolean): void;
  /**
   * PUBLISH and SPUBLISH: every node sends the message to its own clients. Called when the script
   * has ended.
   */
  published(message: ScriptMessage): void;
  /**
   * redis.log(), with the level from 0 (debug) to 3 (warning). `isApplied` is true if all nodes log
   * it, false if only this node does.
   */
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
