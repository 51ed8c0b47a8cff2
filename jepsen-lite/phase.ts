/**
 * Runs one phase, which tests one nemesis on a running cluster. It starts the clients, injects and
 * removes the fault, and waits for the nodes to agree. It then reads every key a last time and runs
 * the workloads' checks.
 */

import { waitFor } from '../test/harness/processes/shared/wait-for.js';
import { pause } from './client.js';
import { type FaultTargets, healAll, type Nemesis } from './nemesis.js';
import { Prober } from './prober.js';
import { Recorder } from './recorder.js';
import type { MakeWorkload, Workload } from './workload.js';

/** The time limit in ms for agreement after healing (requirement 57). */
const agreeMsMax = 10_000;
/** How long to keep waiting for agreement, to tell a slow recovery from one that never happens. */
const agreeTimeoutMs = 60_000;
/** How long the clients run before the fault is injected. */
const beforeHarmMs = 1000;
/** The maximum pause in ms between two operations of a client. */
const thinkMsMax = 40;

export interface PhaseOptions {
  readonly nemesis: Nemesis;
  readonly workloads: readonly MakeWorkload[];
  readonly harm: FaultTargets;
  /** The phase's name, which is included in its keys to keep them apart from other phases' keys. */
  readonly name: string;
  /** True if followers forward writes to the leader instead of redirecting clients. */
  readonly forward: boolean;
  readonly electionTimeoutMs: number;
  /** False if durations are printed but not checked. */
  readonly judgesTimes: boolean;
}

export interface PhaseResult {
  readonly nemesis: string;
  readonly history: Recorder;
  readonly operations: number;
  /** The longest time in ms without an acknowledged write during the fault. */
  readonly gapMs: number;
  /** The limit for `gapMs`, or null if there is none. */
  readonly gapMsMax: number | null;
  /** The time in ms from healing until all nodes had the same digest. */
  readonly agreeMs: number;
  readonly elections: number;
  /** The number of node restarts. */
  readonly restarts: number;
  /** The measurements of the workloads, one per line. */
  readonly measurements: readonly string[];
  /** The problems that were found, one per line. */
  readonly problems: readonly string[];
}

/**
 * Returns the maximum time in ms without an acknowledged write (requirements 16, 17 and 56).
 * Election timeouts are randomized up to twice `electionTimeoutMs`, and a fault in a minority may
 * cost two of those, plus a second.
 */
function gapBound({ hits }: Nemesis, electionTimeoutMs: number): number | null {
  if (hits === 'minority') return 2 * 2 * electionTimeoutMs + 1000;
  return hits === 'network' ? 10 * electionTimeoutMs : null;
}

export async function runPhase(options: PhaseOptions): Promise<PhaseResult> {
  const { harm, forward } = options;
  const { cluster, otherShard, random } = harm;
  const history = new Recorder();
  const strange: string[] = [];
  const context = { cluster, otherShard, history, random, strange, phase: options.name, forward };
  const workloads = options.workloads.map((make) => make(context));
  const [termBefore, startsBefore] = [await termOf(harm), cluster.starts];
  for (const workload of workloads) await workload.prepare?.();
  const load = new Load(workloads, harm);
  try {
    const { late, ...times } = await runNemesis(options, load);
    for (const workload of workloads) await workload.finish?.();
    const problems = [...late, ...unexpected(harm, options.nemesis), ...new Set(strange)];
    for (const workload of workloads) problems.push(...((await workload.check?.()) ?? []));
    // These are log lines in which nodes report that their summaries of entries differ.
    problems.push(...cluster.mismatches());
    if (options.judgesTimes) problems.push(...tooLong(times));
    const elections = (await termOf(harm)) - termBefore;
    const restarts = cluster.starts - startsBefore;
    const unrecorded = workloads.map((workload) => workload.unrecorded?.() ?? 0);
    const operations = unrecorded.reduce((sum, each) => sum + each, history.operations.length);
    const measurements = workloads.flatMap((workload) => workload.measurements?.() ?? []);
    const counts = { operations, ...times, elections, restarts };
    return { nemesis: options.nemesis.name, history, ...counts, measurements, problems };
  } finally {
    await load.stop();
    for (const workload of workloads) workload.close();
  }
}

type Times = Pick<PhaseResult, 'gapMs' | 'gapMsMax' | 'agreeMs'>;

/**
 * Injects the fault, removes it, and waits for the nodes to agree. `late` holds the error if they
 * never did.
 */
async function runNemesis(
  { nemesis, harm, electionTimeoutMs }: PhaseOptions,
  load: Load,
): Promise<Times & { readonly late: readonly string[] }> {
  await pause(beforeHarmMs);
  // The prober is a client that writes through every node, and times the gaps between acknowledged
  // writes. It stops writing if the fault affects a majority, since no write can succeed then.
  load.prober.begin(nemesis.hits === 'majority');
  await nemesis.run(harm);
  const gapMs = load.prober.end();
  const healedAtMs = performance.now();
  await healAll(harm);
  if (nemesis.endsNodes) await replaceLostDirectories(harm);
  const late = await settle(harm, () => load.stop());
  const agreeMs = performance.now() - healedAtMs;
  return { gapMs, gapMsMax: gapBound(nemesis, electionTimeoutMs), agreeMs, late };
}

function tooLong({ gapMs, gapMsMax, agreeMs }: Times): string[] {
  const late = gapMsMax !== null && gapMs > gapMsMax;
  return [
    ...(late ? [`no write for ${Math.round(gapMs)} ms`] : []),
    ...(agreeMs > agreeMsMax ? [`agreed only after ${Math.round(agreeMs)} ms`] : []),
  ];
}

/**
 * Restarts nodes until all of them know a leader. A node whose disk lost synced data detects this
 * at start-up, asks the operator to delete its data directory, and exits. This function deletes the
 * directory, so that the node rejoins as a learner.
 */
async function replaceLostDirectories({ cluster }: FaultTargets): Promise<void> {
  await waitFor('the nodes to start', async () => {
    for (const id of cluster.ids) {
      if (cluster.isRunning(id)) continue;
      const lastLine = cluster.log(id).trimEnd().split('\n').at(-1)!;
      if (lastLine.includes('rejoins as a learner')) cluster.wipe(id);
      cluster.restart(id);
    }
    // A node that is still loading also replies but may yet exit, so wait until it knows a leader.
    const infos = await Promise.all(cluster.ids.map((id) => cluster.raft(id)));
    return infos.every((info) => info.get('leader_id')) || null;
  });
}

/**
 * Waits under load until all nodes follow a leader, then without load until all digests are equal.
 */
async function settle(
  { cluster }: FaultTargets,
  stopLoad: () => Promise<unknown>,
): Promise<string[]> {
  const ready = cluster.ready(agreeTimeoutMs).then(
    () => [],
    (error: unknown) => [String(error)],
  );
  const late = await ready;
  await stopLoad();
  if (late.length > 0) return late;
  return cluster.equalDigest(agreeTimeoutMs).then(
    () => [],
    (error: unknown) => [String(error)],
  );
}

async function termOf({ cluster }: FaultTargets): Promise<number> {
  const leader = await cluster.leader(agreeTimeoutMs);
  return Number((await cluster.raft(leader)).get('term'));
}

function unexpected({ surprises }: FaultTargets, nemesis: Nemesis): string[] {
  const ends = surprises.splice(0);
  // A node whose disk fails is expected to print the reason and exit with code 3 (requirement 4).
  return nemesis.endsNodes ? ends.filter((end) => !end.includes(' ended with 3: ')) : ends;
}

/** Runs all clients of all workloads, and the prober. */
class Load {
  readonly prober: Prober;
  private running = true;
  private readonly loops: Promise<void>[];

  constructor(workloads: readonly Workload[], { cluster, random }: FaultTargets) {
    this.prober = new Prober(cluster);
    const run = async (step: () => Promise<void>) => {
      while (this.running) {
        await step();
        await pause(random.next() % thinkMsMax);
      }
    };
    this.loops = workloads.flatMap(({ steps }) => steps.map(run));
  }

  async stop(): Promise<void> {
    this.running = false;
    await Promise.all([...this.loops, this.prober.stop()]);
  }
}
