/**
 * Decides whether this node calls itself a master. With `cluster-enabled no` every node does,
 * because some programs write only to masters. But Sentinel clients refuse a replica that says so,
 * and nothing marks their connections. They ask for the replicas just before they connect, so the
 * node that is asked announces them, and followers show their real role to such connections.
 */
import type { Group } from '../group/group.js';
import type { Clock } from '../ports.js';
import type { Client } from './clients/client.js';
import type { ClusterRpc } from './cluster-rpc.js';
import { serverLimits } from './limits.js';
import type { LiveSettings } from './live-settings.js';

export interface ShownRoleParts {
  readonly group: Pick<Group, 'isLeader'>;
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
  readonly live: Pick<LiveSettings, 'isStandalone'>;
  readonly clusterRpc: ClusterRpc;
}

/** Time in which an announced client connects and checks the role. */
const expectedMs = 5000;
/** Maximum time to wait for other nodes. Clients give a sentinel little time for its answer. */
const announceMsMax = 400;

/**
 * Returns the names by which a client is recognized, the best one first. Its address may differ
 * from node to node. Programs add their own suffixes to the name of a library.
 */
function marksOf({ session, host }: Client): readonly string[] {
  const library = /^[^(]{1,64}/.exec(session.libraryName);
  return [...(library === null ? [] : [`library ${library[0]}`]), `host ${host}`];
}

export class ShownRole {
  /** Monotonic time until which clients with each mark are expected, the earliest first. */
  private readonly expected = new Map<string, number>();

  constructor(private readonly parts: ShownRoleParts) {
    parts.clusterRpc.register({ 'replica-reader': (marks) => this.expect(marks) });
  }

  isMasterFor(client: Client): boolean {
    const { group, live, clock } = this.parts;
    if (group.isLeader || !live.isStandalone) return group.isLeader;
    const isNew = clock.wallMs() - client.openedAtMs < expectedMs;
    const untilMs = this.expected.get(marksOf(client)[0]!);
    return !isNew || untilMs === undefined || untilMs <= clock.monotonicMs();
  }

  /** Announces a client that looks for replicas. Returns the ids of the nodes that expect it. */
  async announce(client: Client): Promise<ReadonlySet<string>> {
    const answers = await this.parts.clusterRpc.callAll(
      'replica-reader',
      marksOf(client),
      announceMsMax,
    );
    return new Set([...answers].flatMap(([id, answer]) => (answer === true ? [id] : [])));
  }

  private expect(marks: readonly string[]): true {
    const { expected } = this;
    for (const mark of marks) {
      expected.delete(mark);
      expected.set(mark, this.parts.clock.monotonicMs() + expectedMs);
      if (expected.size > serverLimits.replicaReadersMax)
        expected.delete(expected.keys().next().value!);
    }
    return true;
  }
}
