/**
 * Implements `listen-when-ready`. A TCP proxy can only skip a node whose port is closed, so the
 * client ports open when the node can first serve. They also open if the node stops getting closer
 * to that, because operators then need them to repair it.
 */
import type { Group } from '../../group/group.js';
import type { GroupReport } from '../../group/group-report.js';
import type { StartingNode } from '../../group/starting-node.js';
import type { Clock } from '../../ports.js';
import { serverLimits } from '../limits.js';
import type { ClientListener } from './connections.js';

interface DeferredListenersParts {
  readonly nodeId: string;
  readonly group: Pick<Group, 'status' | 'appliedIndex'>;
  readonly report: Pick<GroupReport, 'loadingInfo' | 'receivedBytes' | 'restoredBytes'>;
  readonly clock: Pick<Clock, 'every' | 'monotonicMs'>;
  readonly onWarning: (fields: Record<string, unknown>, text: string) => void;
}

const checkIntervalMs = 20;

export class DeferredListeners {
  /** Called when the ports have opened. */
  onOpened: () => void = () => {};
  private isClosed = false;
  /** A summary of the node's progress, which is compared to detect that it is stuck. */
  private position = '';
  private progressedAtMs = 0;
  private stopChecking: () => void = () => {};
  private opening: Promise<void> | null = null;

  constructor(private readonly parts: DeferredListenersParts) {}

  /** The node's progress while its client ports are still closed, otherwise null. */
  get progress(): StartingNode | null {
    if (!this.isClosed) return null;
    const { nodeId, group, report } = this.parts;
    const info = report.loadingInfo();
    const received = report.receivedBytes();
    return {
      node: nodeId,
      loading: info && (100 * info.loadedBytes) / Math.max(1, info.totalBytes),
      read: info?.loadedBytes || (received && (report.restoredBytes() || received)) || null,
      applied: group.appliedIndex,
    };
  }

  /** `onError` is called if a port turns out to be unavailable. */
  openWhenReady(listeners: readonly ClientListener[], onError: (error: Error) => void): void {
    const { clock, group, onWarning } = this.parts;
    this.isClosed = true;
    this.progressedAtMs = clock.monotonicMs();
    this.stopChecking = clock.every(checkIntervalMs, () => {
      const { failedChecks } = group.status;
      if (failedChecks.length > 0) {
        if (!this.isStuck()) return;
        const text = "this node still isn't ready, so it is opening the client port for operators";
        onWarning({ failedChecks }, text);
      }
      this.stopChecking();
      this.opening = Promise.all(listeners.map((listener) => listener.open())).then(() => {
        this.isClosed = false;
        this.onOpened();
      }, onError);
    });
  }

  /** Resolves when no further port can open. */
  async cancel(): Promise<void> {
    this.stopChecking();
    await this.opening;
  }

  private isStuck(): boolean {
    const { group, clock } = this.parts;
    const { failedChecks, isStalled } = group.status;
    const { read, applied } = this.progress!;
    const position = `${failedChecks} ${read} ${applied}`;
    // A stalled node may keep applying entries if its data is wrong, but that doesn't bring it
    // closer to being ready.
    if (position !== this.position && !isStalled) this.progressedAtMs = clock.monotonicMs();
    this.position = position;
    const needsLeader = failedChecks.includes('leader-known') && !failedChecks.includes('loaded');
    const msMax = needsLeader ? serverLimits.closedLeaderlessMsMax : serverLimits.closedStuckMsMax;
    return clock.monotonicMs() - this.progressedAtMs >= msMax;
  }
}
