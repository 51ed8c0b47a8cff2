/** The points at which the server and the features can take part in handling commands. */

import type { Args } from '../resp/args.js';
import type { KeyListener } from '../statemachine/api/keys.js';
import type { ScriptHost } from '../statemachine/api/scripts.js';
import type { SpecBase } from '../statemachine/api/specs.js';
import type { Origin, ReadTracker } from './origin.js';

/** Called before and after each command of a client that is executed at this node. */
export interface ExecutionMeter {
  /** Returns the value to pass to end() as `begun`. */
  begin(spec: SpecBase, args: Args): number;
  end(origin: Origin, spec: SpecBase, args: Args, begun: number): void;
  /** Removes the last command from the statistics. */
  undoBegin(): void;
}

/** Makes writes wait at the leader. They are refused as `held-write`, which is retried. */
export interface WriteGate {
  /** Returns true if this write must wait. */
  holds(spec: SpecBase, args: Args): boolean;
  /**
   * True if the gate may hold some command. Followers' batches aren't decoded, so all of them are
   * then held.
   */
  readonly mayHold: boolean;
  /**
   * True if the gate will be released soon. Followers' batches then wait instead of being refused.
   */
  readonly isBrief?: boolean;
}

export interface WriteHold {
  /** Call it when the gate holds fewer writes than before. */
  loosened(): void;
  /** Removes the gate. */
  release(): void;
}

/** Adds commands to the log directly after a client's write. */
export interface WriteTrigger {
  /**
   * Called on the leader when a write has joined the current batch, even if a follower forwarded
   * it. Commands that this passes to `writeAsLeader` follow in the same entry. It isn't called for
   * a write that fills the batch.
   */
  afterWrite(spec: SpecBase, args: Args, database: number): void;
}

export interface GroupHooks {
  /** Makes writes wait until the hold is released. */
  holdWrites(gate: WriteGate): WriteHold;
  /** Adds or removes a trigger. */
  useWriteTrigger(trigger: WriteTrigger, isUsed: boolean): void;
  /**
   * Registers a callback for when this node is elected without having known an earlier leader, such
   * as after all nodes were down. It receives the log's last index, before any write is accepted.
   */
  onFirstElection(run: (lastIndex: number) => void): void;
  /** Calls `run` as soon as this index is applied here. Returns a function that cancels that. */
  whenApplied(index: number, run: () => void): () => void;
  /** `listener` is notified of each change to a key that is applied here. Null removes it. */
  listen(listener: KeyListener | null): void;
  /** Sets the host that gives scripts access to data outside the state machine. */
  hostScripts(host: ScriptHost): void;
  /** Measures the clients' commands for statistics. Null if nothing measures them. */
  meter: ExecutionMeter | null;
  /**
   * The origin of the command that is being applied; null if it belongs to another node's client,
   * or if no command is being applied.
   */
  readonly applyingOrigin: Origin | null;
  /**
   * The tracker of the client whose read is running, so that a read-only script can report the keys
   * that it reads. Null if there is none, or if the command comes from the log.
   */
  readonly readTracker: ReadTracker | null;
}
