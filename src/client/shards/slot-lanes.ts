/**
 * Keeps each slot's operations in order while the slot migrates. They are only ever in one pipeline
 * at a time, and later operations wait here, in the slot's *lane*, until that pipeline has answered
 * or returned all the earlier ones.
 *
 * A slot can return to a shard between two writes, so that the shard redirects the first and
 * executes the second. The first then fails.
 */
import type { CommandPipeline } from '../connect/command-pipeline.js';
import type { Operation } from '../connect/operation.js';

interface Lane {
  readonly slot: number;
  pipeline: CommandPipeline | null;
  /** The number of operations at that pipeline. */
  sent: number;
  /**
   * False from a migration until the new pipeline has answered one of this slot's operations. Only
   * one is then sent at a time. Otherwise, a node that is just learning that it owns the slot could
   * redirect the first operation and run the second.
   */
  isConfirmed: boolean;
  waiting: Operation[];
  /**
   * True if a pipeline has handed operations back unexecuted, as after MOVED, since the last time
   * that `sent` was 0.
   */
  hasReturns: boolean;
  /** The `sequence` of the newest write that may have taken effect. */
  newestWrite: number;
  /** Called by each operation at that pipeline when it succeeds or fails. */
  readonly settled: (operation: Operation, mayHaveEffect: boolean) => void;
}

export class SlotLanes {
  private readonly lanes = new Map<number, Lane>();
  private readonly blocked = new Set<Lane>();

  constructor(
    private readonly pipelineFor: (slot: number) => CommandPipeline,
    /** Fails a write that can't be sent, because a later one may have taken effect. */
    private readonly onOvertaken: (operation: Operation) => void,
  ) {}

  /** The operations that haven't been given to a pipeline. */
  get waiting(): Operation[] {
    return [...this.blocked].flatMap(({ waiting }) => waiting.filter((each) => !each.isSettled));
  }

  submit(operation: Operation, slot: number): void {
    const lane = this.laneOf(slot);
    lane.waiting.push(operation);
    this.advance(lane);
  }

  /** Registers an operation that is at this pipeline. */
  track(operation: Operation, slot: number, pipeline: CommandPipeline): void {
    const lane = this.laneOf(slot);
    lane.pipeline = pipeline;
    lane.sent++;
    operation.lane = lane;
  }

  /**
   * Takes back an operation that its pipeline has certainly not executed. It joins the lane of
   * `slot`, which differs from its previous lane if MOVED reported another slot than we had
   * assumed.
   */
  takeBack(operation: Operation, slot: number): void {
    const [from, to] = [operation.lane && this.laneOf(operation.lane.slot), this.laneOf(slot)];
    operation.lane = null;
    // A write's session and number only apply to one shard, so it gets new ones.
    operation.attempt = null;
    operation.mayHaveExecuted = false;
    to.waiting.push(operation);
    to.hasReturns = true;
    if (from !== null) from.sent--;
    for (const lane of new Set([from ?? to, to])) this.advance(lane);
  }

  private advance(lane: Lane): void {
    const pipeline = this.pipelineFor(lane.slot);
    if (lane.sent === 0 && (lane.hasReturns || lane.pipeline !== pipeline)) {
      lane.waiting.sort((one, other) => one.sequence - other.sequence);
      for (const operation of lane.waiting) {
        const isOvertaken = operation.isWrite && operation.sequence < lane.newestWrite;
        if (isOvertaken && !operation.isSettled) this.onOvertaken(operation);
      }
      const isConfirmed = lane.pipeline === null && !lane.hasReturns;
      Object.assign(lane, { pipeline, isConfirmed, hasReturns: false });
    }
    const isFree = lane.pipeline === pipeline && !lane.hasReturns;
    if (isFree && (lane.isConfirmed || lane.sent === 0)) {
      const ready = lane.waiting.filter(({ isSettled }) => !isSettled);
      lane.waiting = lane.isConfirmed ? [] : ready.splice(1);
      for (const operation of ready) {
        this.track(operation, lane.slot, pipeline);
        pipeline.submit(operation);
      }
    }
    if (lane.waiting.length > 0) this.blocked.add(lane);
    else this.blocked.delete(lane);
  }

  private laneOf(slot: number): Lane {
    const existing = this.lanes.get(slot);
    if (existing !== undefined) return existing;
    const lane: Lane = {
      slot,
      pipeline: null,
      sent: 0,
      isConfirmed: false,
      waiting: [],
      hasReturns: false,
      newestWrite: 0,
      settled: ({ isWrite, sequence }, mayHaveEffect) => {
        if (isWrite && mayHaveEffect) lane.newestWrite = Math.max(lane.newestWrite, sequence);
        lane.sent--;
        lane.isConfirmed = true;
        // Defer this, because the pipeline may be iterating over its operations.
        if (lane.waiting.length > 0) void Promise.resolve().then(() => this.advance(lane));
      },
    };
    this.lanes.set(slot, lane);
    return lane;
  }
}
