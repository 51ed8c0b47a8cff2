/** Describes one run of a script: what it may do, and what it has done so far. */
import type { ApplyContext, ReadContext } from '../specs/command-spec.js';
import type { Rights, ScriptCall, ScriptHost, ScriptMessage } from './host.js';
import type { ScriptArgs } from './script-args.js';

export interface ScriptRun extends ScriptCall {
  readonly context: ReadContext;
  /** The same context if the script may write, otherwise null. */
  readonly writes: ApplyContext | null;
  readonly rights: Rights | null;
  readonly host: ScriptHost;
  readonly args: ScriptArgs;
  /** True if the script may continue when memory is full. */
  readonly allowsFull: boolean;
  readonly effects: Effects;
  /**
   * Collects the script's published messages if its transaction may still be undone, or is null.
   */
  readonly outbox: ScriptMessage[] | null;
}

/** What the script has done so far. */
interface Effects {
  hasWritten: boolean;
  /** True once a write has freed memory or moved an element, as when a worker takes a job. */
  hasRemoved: boolean;
  /** How far the data exceeded its limits before the first write (see `Overshoot`). */
  excessBefore: number;
  /** The messages that it has published, which are sent when it has ended. */
  readonly messages: ScriptMessage[];
  /** Approximate memory of these messages when they are sent. */
  heldBytes: number;
}
