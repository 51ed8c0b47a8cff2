/**
 * Decides whether this node reports its role as master. With `cluster-enabled no`, every node does,
 * because some programs only write to masters. But Sentinel clients reject a replica that claims to
 * be a master, and their connections look like any other. They do ask for the list of replicas just
 * before they connect, so the node that they ask announces them to its peers. Followers then report
 * their real role to new connections that match the announcement.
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

/** How long an announced client has to connect and check the role. */
const expectedMs = 5000;
/** Maximum time to wait for other nodes. Clients give a sentinel little time for its answer. */
const announceMsMax = 400;

/**
 * Returns the marks that identify a client, most reliable first. A mark is its library's name
 * (CLIENT SETINFO) or its host. The library comes first because a client's address may differ
 * between nodes. Any suffix in parentheses is dropped from the library's name.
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
