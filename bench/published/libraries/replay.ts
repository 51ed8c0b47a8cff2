/**
 * `npm run bench -- replay`: what the state machine alone spends on a workload. There is no network
 * or disk, so this shows gains that a cluster's noise would hide.
 */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { deserialize, serialize } from 'node:v8';
import { compiled } from '../../../test/harness/processes/shared/compiled.js';
import { printComparison } from '../../lib/results/comparison.js';
import { takeTurns } from '../../lib/results/turns.js';
import { type Recording, record } from './recording.js';
import type { PassCost, ReplayCost } from './replayer.js';
import type { Workload } from './workloads.js';

export interface ReplayOptions {
  readonly rounds: number;
  /** Replaces the workload's number of passes. */
  readonly passes?: number;
  /** The directory in which recordings are kept for later runs. */
  readonly recordings: string;
  readonly baseline?: string;
  /** A directory for the CPU profiles of this build. */
  readonly profile?: string;
}

interface Build {
  readonly name: string;
  readonly dist: string;
  readonly nodeFlags: readonly string[];
}

const replayer = fileURLToPath(new URL('./replayer.js', import.meta.url));

export async function benchReplay(workload: Workload, options: ReplayOptions): Promise<void> {
  const { name, unit, recordedUnits: units } = workload;
  const { baseline, profile, passes = workload.passes } = options;
  const recorder = path.resolve(baseline ?? compiled('.'));
  const recorderId = createHash('sha1').update(recorder).digest('hex').slice(0, 8);
  const file = path.join(options.recordings, `${name}-${units}-${recorderId}`);
  if (!existsSync(file)) {
    mkdirSync(options.recordings, { recursive: true });
    writeFileSync(file, serialize(await record(workload, units, recorder)));
  }
  const { entries, firstCalls }: Recording = deserialize(readFileSync(file));
  const nodeFlags = profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${profile}`];
  const builds: Build[] = [{ name: 'tgcache', dist: compiled('.'), nodeFlags }];
  if (baseline !== undefined) builds.push({ name: 'baseline', dist: baseline, nodeFlags: [] });
  const turns = await takeTurns(builds, options.rounds, (build) => replay(build, file, passes));
  const mean = (costs: readonly PassCost[], figure: keyof PassCost): number =>
    costs.reduce((sum, cost) => sum + cost[figure], 0) / costs.length / units;
  // V8 has compiled most of the code by the second half of the passes.
  const warm = (cost: ReplayCost): readonly PassCost[] => cost.passes.slice(passes >> 1);
  const figures: Record<string, (cost: ReplayCost) => number> = {
    [`Warm CPU time per ${unit} (µs)`]: (cost) => mean(warm(cost), 'cpuMicros'),
    [`CPU time per ${unit} over all passes (µs)`]: (cost) => mean(cost.passes, 'cpuMicros'),
    [`Warm bytes allocated per ${unit}`]: (cost) => mean(warm(cost), 'allocatedBytes'),
  };
  for (const [at, { sourceBytes }] of firstCalls.entries()) {
    const what = `First call of script ${at + 1}, which has ${sourceBytes} bytes (ms)`;
    figures[what] = (cost) => cost.firstCallsMs[at]!;
  }
  printComparison(
    `${name}: ${units} ${unit}s in ${entries.length} entries, ${passes} passes`,
    turns,
    figures,
  );
}

/** Each replay has a new process, so V8 hasn't compiled anything yet. */
async function replay(
  { dist, nodeFlags }: Build,
  file: string,
  passes: number,
): Promise<ReplayCost> {
  const args = [...nodeFlags, replayer, dist, file, String(passes)];
  return JSON.parse((await promisify(execFile)(process.execPath, args)).stdout);
}
