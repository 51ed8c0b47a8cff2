/**
 * Keeps a refused write from taking effect after a later one. A node may refuse one write of a
 * pipeline and execute the next, for example because an overload has just ended. So a refused write
 * waits until everything in flight has been answered, and may only be resent if none of the later
 * writes can have been executed. With shards, writes are only ordered within their hash slot.
 */
import type { Operation } from './operation.js';

const isWrite = ({ kind, isRecovery }: Operation) => kind.repeat === 'once' && !isRecovery;

export class RefusedWrites {
  private readonly refused = new Set<Operation>();
  /**
   * The position of the newest write that may have been executed since the last call of judge():
   * among all writes, among those without a slot, and per slot.
   */
  private newest = 0;
  private newestWithoutSlot = 0;
  private readonly newestBySlot = new Map<number, number>();

  /** True while nothing may be sent, because a refused write is waiting for later replies. */
  get areWaiting(): boolean {
    return this.refused.size > 0;
  }

  has(operation: Operation): boolean {
    return this.refused.has(operation);
  }

  /** Records that a node has refused an operation, which is now due to be resent. */
  add(operation: Operation): void {
    if (isWrite(operation)) this.refused.add(operation);
  }

  /** Records an attempt that was executed, or may have been. Call it before settling it. */
  noteExecuted(operation: Operation): void {
    if (!isWrite(operation)) return;
    const { at, lane } = operation;
    this.newest = Math.max(this.newest, at);
    if (lane === null) this.newestWithoutSlot = Math.max(this.newestWithoutSlot, at);
    else this.newestBySlot.set(lane.slot, Math.max(this.newestBySlot.get(lane.slot) ?? 0, at));
  }

  /** Reports the writes that must not be resent. Call it whenever nothing is left in flight. */
  judge(onOvertaken: (operation: Operation) => void): void {
    if (this.areWaiting) {
      const overtaken = [...this.refused].filter((each) => this.isOvertaken(each));
      this.refused.clear();
      for (const operation of overtaken) onOvertaken(operation);
    }
    this.newest = 0;
    this.newestWithoutSlot = 0;
    if (this.newestBySlot.size > 0) this.newestBySlot.clear();
  }

  private isOvertaken({ at, lane, isSettled }: Operation): boolean {
    if (isSettled) return false;
    if (lane === null) return at < this.newest;
    return at < Math.max(this.newestWithoutSlot, this.newestBySlot.get(lane.slot) ?? 0);
  }
}
