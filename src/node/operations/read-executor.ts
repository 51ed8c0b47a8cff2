/** Runs clients' reads against this node's applied state, and records their statistics. */

import { assert } from '../../errors.js';
import type { SessionReadSpec } from '../../group/group.js';
import type { Origin } from '../../group/origin.js';
import { wrongDataError } from '../../group/refusals.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import { slotRefusal } from '../../statemachine/api/shards.js';
import { fullName, type KeyspaceSpec } from '../../statemachine/api/specs.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { LogClock } from '../time/log-clock.js';
import type { DeferredOps } from './deferred-ops.js';
import type { Hooks } from './hooks.js';
import { readText } from './lost-operations.js';

export interface ReadExecutorOptions {
  readonly state: AppliedState;
  readonly hooks: Pick<Hooks, 'meter' | 'readTracker'>;
  readonly clock: Pick<Clock, 'endOfIteration'>;
  readonly logClock: Pick<LogClock, 'now'>;
  readonly randomU32: () => number;
}

export class ReadExecutor {
  /** The log's time for all reads of this iteration, or NaN until it is needed. */
  private iterationMs = Number.NaN;
  private readonly forgetIteration = () => {
    this.iterationMs = Number.NaN;
  };

  constructor(private readonly options: ReadExecutorOptions) {}

  /**
   * Answers the waiting operation number `at`. It is either a read, or, if it has no spec, an
   * encoded reply that only had to wait for the earlier replies on its connection.
   */
  readonly answer = (ops: DeferredOps, at: number, args: Args): void => {
    const origin = ops.originAt(at);
    const spec = ops.specAt(at);
    origin.pending--;
    const denied = spec === null ? null : (origin.denied?.(spec, args) ?? null);
    if (spec === null) origin.reply.raw(args.view(0));
    else if (denied !== null) origin.reply.error(denied);
    else this.read(origin, spec, args);
    origin.answered();
  };

  read(origin: Origin, spec: KeyspaceSpec | SessionReadSpec, args: Args): void {
    // The read may have been queued for a while since it was confirmed. In the meantime, the state
    // may have failed a consistency check or been released for a snapshot.
    const { keyspace } = this.options.state.machine;
    if (this.options.state.isWrong) return origin.reply.error(wrongDataError);
    const refusal = keyspace.isReleased ? readText : slotRefusal(keyspace, spec, args);
    if (refusal !== null) return origin.reply.error(refusal);
    const { hooks } = this.options;
    const { meter } = hooks;
    const begun = meter === null ? 0 : meter.begin(spec, args);
    const { state, randomU32 } = this.options;
    const { machine } = state;
    const now = this.clockMs;
    const counts = origin.noTouch !== true || spec.name === 'touch';
    const isSilent = !counts && origin.isOfConsole === true;
    const context = isSilent
      ? machine.silentContext(now, randomU32, origin.database)
      : machine.readContext(now, randomU32, counts, origin.database);
    if (spec.kind === 'session-read') spec.run(origin, context, args, origin.reply);
    else {
      assert(spec.kind === 'read', 'a write was run as a read');
      const { tracker } = origin;
      if (tracker !== null) hooks.readTracker = tracker;
      try {
        spec.read(context, args, origin.reply);
      } catch (error) {
        // A bug in a plain read only closes its connection. But read-only scripts share an
        // interpreter with logged ones, so a bug there could make this replica diverge, and must
        // stop the node.
        const mayRunScripts = spec.group === 'scripting' || spec.group === 'transactions';
        if (mayRunScripts || origin.fail === undefined) throw error;
        origin.fail(`the command ${fullName(spec)}`, error);
      }
      if (tracker !== null) {
        hooks.readTracker = null;
        origin.tracker?.read(spec, args);
      }
    }
    machine.keyspace.listener?.settled();
    meter?.end(origin, spec, args, begun);
    if (isSilent) meter?.undoBegin();
  }

  get clockMs(): number {
    return Math.max(this.options.state.machine.nowMs, this.readTime());
  }

  /**
   * Returns the time for reads. Reading the clocks costs as much as looking up a key, so all reads
   * in an iteration share one value, as in Redis. Log entries don't use it, because their
   * timestamps must not lag behind the clocks.
   */
  private readTime(): number {
    if (Number.isNaN(this.iterationMs)) {
      this.iterationMs = this.options.logClock.now();
      this.options.clock.endOfIteration(this.forgetIteration);
    }
    return this.iterationMs;
  }

  readonly prefetch = (keys: Args, database: number): void => {
    const { keyspace } = this.options.state.machine;
    if (!keyspace.isReleased) keyspace.prefetch(keys, database);
  };
}
