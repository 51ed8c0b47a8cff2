/**
 * Reports a finding if any queues are stuck, which means that they have jobs but no active workers.
 * It only names them to a client whose user may see them.
 */
import { finding } from '../../../group/findings.js';
import type { Finding } from '../../../group/node-reports.js';
import type { Client } from '../../../server/clients/client.js';
import type { Server } from '../../../server/server.js';
import { encodeName, labelOf, QueueRights } from './queue-names.js';
import { type JudgedQueue, judgeQueues } from './queue-report.js';
import type { QueueWatch } from './queue-watch.js';

/** The interval between counts, each of which has to ask every node for its workers. */
const intervalMs = 10_000;

const namedMax = 3;
const nameBytesMax = 100;

interface Stuck {
  readonly key: string;
  readonly db: number;
  /** The consumer group, or null if the queue itself is stuck. */
  readonly group: string | null;
}

function stuckIn({ watched: { key, db }, state, groups }: JudgedQueue): Stuck[] {
  const stuckGroups = groups.filter((each) => each.state === 'stuck');
  const names = stuckGroups.map(({ watched }) => watched.progress.name);
  return [...(state === 'stuck' ? [null] : []), ...names].map((group) => ({ key, db, group }));
}

function quoted(name: string): string {
  const more = name.length > nameBytesMax ? '...' : '';
  return `'${labelOf(encodeName(name.slice(0, nameBytesMax)))}${more}'`;
}

function describe({ key, db, group }: Stuck): string {
  const queue = db === 0 ? quoted(key) : `${quoted(key)} in database ${db}`;
  return group === null ? queue : `group ${quoted(group)} of ${queue}`;
}

export class StuckQueues {
  private stuck: readonly Stuck[] = [];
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
      this.stuck = [];
      return;
    }
    const nowMs = server.clock.monotonicMs();
    this.dueMs ??= nowMs + intervalMs;
    if (nowMs < this.dueMs) return;
    this.dueMs = null;
    judgeQueues(server, queueWatch).then(
      (report) => {
        this.stuck = report.all.flatMap(stuckIn);
      },
      (error: unknown) => server.faults.report('counting the stuck queues', error),
    );
  }

  findings(viewer?: Client): Finding[] {
    const count = this.stuck.length;
    if (count === 0) return [];
    const which =
      count === 1 ? 'A queue or consumer group has' : `${count} queues or consumer groups have`;
    const cause = `${which} jobs but no active workers`;
    const names = viewer === undefined ? [] : this.namesFor(viewer);
    if (names.length === 0) return [finding('stuck-queue', null, `${cause}.`)];
    const isAll = names.length === count;
    const list = `${isAll ? ':' : ', including'} ${names.join(', ')}`;
    const found = finding('stuck-queue', null, `${cause}${list}.`);
    return [isAll ? { ...found, remedy: 'Check that your workers are running.' } : found];
  }

  private namesFor(viewer: Client): string[] {
    const rights = new QueueRights(viewer, this.server);
    const maySee = ({ key, group }: Stuck) =>
      rights.maySee(key) && (group === null || rights.maySeeGroups(key));
    return this.stuck.filter(maySee).slice(0, namedMax).map(describe);
  }
}
