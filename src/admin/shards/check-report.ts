/**
 * Combines the replies to TGCACHE SHARD-CHECK, which watches a cluster for anything that would stop
 * working with shards, into one report. The replies are cumulative: each contains everything that
 * the nodes have observed so far.
 */

export interface Finding {
  /** What sort of problem it is, such as `command` for a command with keys in several slots. */
  readonly kind: string;
  /** The command, script, user, index or setting that the finding is about. */
  readonly what: string;
  /** The client program's host, user and library, or an empty string if none is known. */
  readonly client: string;
  readonly count: number;
  readonly example: string;
}

interface NodeFindings {
  /** The ID of this run of the check on the node, which changes if the node restarts. */
  readonly run: string;
  readonly commands: number;
  readonly findings: readonly Finding[];
  /** The client programs that have used keys, each with its number of such commands. */
  readonly programs: readonly (readonly [string, number])[];
  /** The client programs that have read the slot map, as cluster clients do. */
  readonly mapReaders: readonly string[];
  /** True if the node dropped some findings or clients because it reached its limit. */
  readonly isCut: boolean;
}

export interface CheckReply {
  /** Each member's findings by node ID, or null if it didn't answer. */
  readonly nodes: Readonly<Record<string, NodeFindings | null>>;
  /** The findings about users, search indexes and links, which are the same on every node. */
  readonly findings: readonly Finding[];
}

export interface CheckReport {
  readonly commands: number;
  /** The most frequent ones come first. */
  readonly findings: readonly Finding[];
  /** The clients that have used keys and also fetched the slot map, so they support shards. */
  readonly clusterClients: readonly string[];
  /** The members that weren't observed for the whole check. */
  readonly missedNodes: readonly string[];
  /** True if `NodeFindings.isCut` was set for any node. */
  readonly isCut: boolean;
}

/** True for commands that still work with shards, but only cover the shard that receives them. */
export const isRemark = ({ kind }: Finding) => kind === 'one-shard';

export class CheckTally {
  /** The latest findings per run of the check on a node. A restarted node starts a new run. */
  private readonly runs = new Map<string, NodeFindings>();
  private first: CheckReply | null = null;
  private last: CheckReply = { nodes: {}, findings: [] };

  add(reply: CheckReply): void {
    this.first ??= reply;
    this.last = reply;
    for (const node of Object.values(reply.nodes)) if (node !== null) this.runs.set(node.run, node);
  }

  report(): CheckReport {
    const runs = [...this.runs.values()];
    const readers = new Set(runs.flatMap(({ mapReaders }) => mapReaders));
    const programs = runs.flatMap((run) => run.programs);
    // Programs that use keys without ever reading the slot map aren't cluster clients, so each of
    // them is a finding.
    const plain = programs
      .filter(([client]) => !readers.has(client))
      .map(([client, count]) => ({ kind: 'client', what: '', client, count, example: '' }));
    const [first, last] = [this.first?.nodes ?? {}, this.last.nodes];
    return {
      commands: runs.reduce((sum, { commands }) => sum + commands, 0),
      findings: added([...runs.flatMap((run) => run.findings), ...plain, ...this.last.findings]),
      clusterClients: [...readers].filter((reader) => programs.some(([name]) => name === reader)),
      missedNodes: Object.keys({ ...first, ...last }).filter(
        (id) => first[id] == null || first[id].run !== last[id]?.run,
      ),
      isCut: runs.some(({ isCut }) => isCut),
    };
  }
}

/** Merges equal findings by adding up their counts. */
function added(findings: readonly Finding[]): Finding[] {
  const byId = new Map<string, Finding>();
  for (const finding of findings) {
    const id = JSON.stringify([finding.kind, finding.what, finding.client]);
    const earlier = byId.get(id);
    byId.set(id, { ...(earlier ?? finding), count: (earlier?.count ?? 0) + finding.count });
  }
  return [...byId.values()].sort((one, other) => other.count - one.count);
}
