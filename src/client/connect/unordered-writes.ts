/**
 * Everything that writes need while the cluster's level is too low for ordered sessions.
 *
 * They use an unordered session until that level has risen. A node may then refuse one write of a
 * pipeline and execute the next, for example because an overload has just ended. So once everything
 * in flight has been answered, a refused write is only resent if none of the later writes can have
 * been executed. With shards, that only applies within a hash slot. If the refusal itself is lost,
 * the write is resent like any other, and may take effect late.
 */
import { closingErrors } from '../refusal-texts.js';
import { clearInterval, setInterval, type Timer } from '../timers.js';
import type { Connection } from './connection.js';
import { identityCommand, identityIn } from './identity.js';
import type { Operation } from './operation.js';
import { isRejectedBeforeLookup, outcomeOf } from './outcome.js';
import type { WriteSession } from './write-session.js';

/** The level of ordered sessions. Asking for one any earlier would end the cluster's upgrade. */
const orderedLevel = 16;
const checkLevelEveryMs = 1000;

export interface UnorderedParts {
  readonly route: { readonly connection: Connection | null };
  /** Sends a command ahead of the pipeline's waiting operations. */
  readonly ask: (...args: string[]) => Promise<unknown>;
  readonly isErrorReply: (error: unknown) => error is Error;
  /** Fails a refused write that must not be resent. */
  readonly onOvertaken: (operation: Operation) => void;
}

export class UnorderedWrites {
  private readonly refused = new Set<Operation>();
  /**
   * The position of the newest write that may have been executed since the last call of judge():
   * among all writes, among those without a slot, and per slot.
   */
  private newest = 0;
  private newestWithoutSlot = 0;
  private readonly newestBySlot = new Map<number, number>();
  /** The connection whose node is about to close it, until nothing is left in flight. */
  private ended: Connection | null = null;
  /** The connections whose nodes have reached `orderedLevel` since they were opened. */
  private readonly risen = new WeakSet<Connection>();
  private levelCheck: Timer | undefined;
  private isClosed = false;

  constructor(private readonly parts: UnorderedParts) {}

  /**
   * Opens an unordered session, and retires it when the level has risen. Returns null instead if
   * the cluster can have an ordered one.
   */
  async openIfNeeded(
    open: () => Promise<WriteSession>,
    retire: (session: WriteSession) => void,
  ): Promise<WriteSession | null> {
    const { connection } = this.parts.route;
    if (this.canOrder(connection)) return null;
    const session = await open();
    if (connection?.node.isTgcache === false) return session;
    // The node may have been loading or lagging before. It has now applied a write of ours.
    const { level } = await identityIn(this.parts.ask(...identityCommand));
    if (level >= orderedLevel) return null;
    this.watchLevel(() => retire(session));
    return session;
  }

  close(): void {
    this.isClosed = true;
    clearInterval(this.levelCheck);
  }

  private canOrder(connection: Connection | null): boolean {
    if (connection === null) return false;
    return connection.node.level >= orderedLevel || this.risen.has(connection);
  }

  private watchLevel(onRisen: () => void): void {
    let asked: Connection | null = null;
    const check = async () => {
      const { connection } = this.parts.route;
      if (connection === null || connection === asked) return;
      asked = connection;
      // If the connection is lost, the route replaces it, and the next check asks again.
      const node = await identityIn(connection.send(identityCommand)).catch(() => null);
      asked = null;
      if (node === null || node.level < orderedLevel) return;
      this.risen.add(connection);
      clearInterval(timer);
      onRisen();
    };
    const timer = setInterval(() => void check(), checkLevelEveryMs).unref();
    clearInterval(this.isClosed ? timer : this.levelCheck);
    this.levelCheck = timer;
  }

  has(operation: Operation): boolean {
    return this.refused.has(operation);
  }

  /** Records that a node has refused an operation, which is now due to be resent. */
  noteRefused(operation: Operation): void {
    if (operation.isWrite) this.refused.add(operation);
  }

  /** Records an attempt that has failed. Call it before settling the operation. */
  noteError(operation: Operation, connection: Connection, error: unknown): void {
    if (!this.parts.isErrorReply(error)) {
      if (this.ended !== connection) this.noteExecuted(operation);
      return;
    }
    if (Object.values(closingErrors).some((text) => error.message.endsWith(text))) {
      this.ended = connection;
    }
    const outcome = outcomeOf(error);
    const isRefusal = outcome === 'answered' ? isRejectedBeforeLookup(error) : outcome !== 'open';
    if (!isRefusal) this.noteExecuted(operation);
  }

  /** Records an attempt that was executed, or may have been. Call it before settling it. */
  noteExecuted(operation: Operation): void {
    if (!operation.isWrite) return;
    const { at, lane } = operation;
    this.newest = Math.max(this.newest, at);
    if (lane === null) this.newestWithoutSlot = Math.max(this.newestWithoutSlot, at);
    else this.newestBySlot.set(lane.slot, Math.max(this.newestBySlot.get(lane.slot) ?? 0, at));
  }

  /** Reports the writes that must not be resent. Call it whenever nothing is left in flight. */
  judge(): void {
    this.ended = null;
    if (this.refused.size > 0) {
      const overtaken = [...this.refused].filter((each) => this.isOvertaken(each));
      this.refused.clear();
      for (const operation of overtaken) this.parts.onOvertaken(operation);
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
