/**
 * Reports a finding if any queues are stuck, which means that they have jobs but no active workers.
 * It only gives their number, because some users may not read their names.
 */
import { finding } from '../../../group/findings.js';
import type { Finding } from '../../../group/node-reports.js';
import type { Server } from '../../../server/server.js';
import { countInState, judgeQueues } from './queue-report.js';
import type { QueueWatch } from './queue-watch.js';

/** The interval between counts, each of which has to ask every node for its workers. */
const intervalMs = 10_000;

export class StuckQueues {
  private count = 0;
  /** The monotonic time of the next count, or null if none is scheduled. */
  private dueMs: number | null = null;

  constructor(
    private readonly server: Server,
    private readonly queueWatch: QueueWatch,
  ) {}

  /** Called periodically. */
  tick(): void {
    const { server, queueWatch } = this;
    if (!server.group.isLeader || !queueWatch.mayHaveQueues) {
      this.count = 0;
      return;
    }
    const nowMs = server.clock.monotonicMs();
    this.dueMs ??= nowMs + intervalMs;
    if (nowMs < this.dueMs) return;
    this.dueMs = null;
    judgeQueues(server, queueWatch).then(
      (report) => {
        this.count = countInState(report, 'stuck');
      },
      (error: unknown) => server.faults.report('counting the stuck queues', error),
    );
  }

  findings(): Finding[] {
    const { count } = this;
    const which =
      count === 1 ? 'A queue or consumer group has' : `${count} queues or consumer groups have`;
    return count === 0
      ? []
      : [finding('stuck-queue', null, `${which} jobs but no active workers.`)];
  }
}
