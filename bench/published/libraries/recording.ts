/**
 * Records the log entries that a workload produces on a real node. Recordings contain the
 * libraries' scripts, so they are made at run time and never committed.
 */
import { withHistory } from '../../../src/admin/restore/data-directories.js';
import { Args } from '../../../src/resp/args.js';
import { opcodeOf, PayloadKind, PayloadReader } from '../../../src/statemachine/api/entries.js';
import { specByOpcode } from '../../../src/statemachine/machine/logged-commands.js';
import { infoField, startCluster } from '../../lib/peers/cluster.js';
import { drive, type Workload } from './workloads.js';

/** The command that runs a script for the first time. */
export interface FirstCall {
  /** The entry's position in the recording, and the command's position in the entry. */
  readonly entry: number;
  readonly command: number;
  readonly sourceBytes: number;
}

export interface Recording {
  readonly units: number;
  /** The whole log. Null stands for an entry without a payload. */
  readonly entries: readonly (Uint8Array | null)[];
  /** How many of the entries precede the first unit of work. */
  readonly setupEntries: number;
  readonly firstCalls: readonly FirstCall[];
}

const readBytes = 16 * 1024 * 1024;

/**
 * Runs the workload on the build in `dist`. Use the oldest build that will replay the recording,
 * because a build can't apply a log of a higher level than its own.
 */
export async function record(workload: Workload, units: number, dist: string): Promise<Recording> {
  // Without snapshots, the node keeps its whole log.
  const set = ['snapshot-threshold-bytes=100gb'];
  const cluster = await startCluster({ name: 'recorder', size: 1, set, dist });
  try {
    const running = await workload.start(cluster.ports[0]!);
    const setupEntries = await infoField(cluster.ports[0]!, 'raft', 'commit_index');
    let left = units;
    await drive(running, () => left-- > 0);
    await running.close();
    const node = cluster.nodes[0]!;
    await node.runner.terminate();
    const entries = await readLog(node);
    return { units, entries, setupEntries, firstCalls: findFirstCalls(entries) };
  } finally {
    await cluster.stop();
  }
}

async function readLog(node: { id: string; dataDir: string }): Promise<Recording['entries']> {
  const entries: (Uint8Array | null)[] = [];
  await withHistory(node, async ({ log }) => {
    const { beforeIndex, entries: newest } = await log.load(readBytes);
    while (entries.length < beforeIndex + newest.length) {
      for (const { kind, data } of await log.read(entries.length + 1, readBytes)) {
        entries.push(kind === 'command' ? new Uint8Array(data) : null);
      }
    }
  });
  return entries;
}

/** These libraries send each script with EVAL before they use EVALSHA. */
function findFirstCalls(entries: Recording['entries']): FirstCall[] {
  const [reader, args] = [new PayloadReader(), new Args()];
  const calls = new Map<string, FirstCall>();
  for (const [entry, data] of entries.entries()) {
    if (data === null) continue;
    reader.open(data);
    if (reader.kind !== PayloadKind.batch) continue;
    for (let command = 0; command < reader.count; command++) {
      if (specByOpcode(opcodeOf(reader.next(args))).name !== 'eval') continue;
      const source = args.text(1);
      if (!calls.has(source)) calls.set(source, { entry, command, sourceBytes: source.length });
    }
  }
  return [...calls.values()];
}
