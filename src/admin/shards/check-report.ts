/** Adds up the replies of TGCACHE SHARD-CHECK, which have all that each node has seen so far. */

export interface Finding {
  readonly kind: string;
  readonly what: string;
  readonly client: string;
  readonly count: number;
  readonly example: string;
}

interface NodeFindings {
  readonly run: string;
  readonly commands: number;
  readonly findings: readonly Finding[];
  readonly programs: readonly (readonly [string, number])[];
  readonly mapReaders: readonly string[];
  readonly isCut: boolean;
}

export interface CheckReply {
  readonly nodes: Readonly<Record<string, NodeFindings | null>>;
  readonly findings: readonly Finding[];
}

export interface CheckReport {
  readonly commands: number;
  /** The most frequent ones come first. */
  readonly findings: readonly Finding[];
  /** The clients that have used keys, and have asked for the slot map. */
  readonly clusterClients: readonly string[];
  /** The members that were not watched from the beginning to the end. */
  readonly missedNodes: readonly string[];
  /** True if a node has seen more kinds of findings or clients than it keeps. */
  readonly isCut: boolean;
}

/** These commands keep working, but answer for one shard. */
export const isRemark = ({ kind }: Finding) => kind === 'one-shard';

export class CheckTally {
  /** The newest findings of each run. A node that restarts begins another one. */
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

function added(findings: readonly Finding[]): Finding[] {
  const byId = new Map<string, Finding>();
  for (const finding of findings) {
    const id = JSON.stringify([finding.kind, finding.what, finding.client]);
    const known = byId.get(id);
    byId.set(id, { ...(known ?? finding), count: (known?.count ?? 0) + finding.count });
  }
  return [...byId.values()].sort((one, other) => other.count - one.count);
}
