/**
 * Runs the soak test's other programs, such as the simulator, in child processes alongside
 * jepsen-lite, and collects their results.
 */

import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import os from 'node:os';
import { createInterface } from 'node:readline';
import { compiled } from '../test/harness/processes/shared/compiled.js';
import { signalAtExit } from '../test/harness/processes/shared/runner.js';

export interface SideProgram {
  /** The prefix of its output lines. */
  readonly name: string;
  /** The path of the compiled program. It must print its coverage as a final line of JSON. */
  readonly file: string;
  readonly flags: Readonly<Record<string, number | boolean>>;
}

export interface SideProgramReport {
  readonly name: string;
  /** What was covered, as counts by name. */
  readonly covered: Readonly<Record<string, number>>;
  /** True if there were failures, which the program has already printed. */
  readonly hasFailures: boolean;
}

const idlePolicy = ['--idle', '0'];
const hasIdlePolicy = spawnSync('chrt', [...idlePolicy, 'true']).status === 0;

/**
 * Starts Node.js so that it yields the CPU to the real nodes, which have deadlines to meet. Linux's
 * idle policy does that better than a low priority, because a node that wakes up preempts it.
 */
function spawnInBackground(args: readonly string[]): ChildProcessWithoutNullStreams {
  if (hasIdlePolicy) return spawn('chrt', [...idlePolicy, process.execPath, ...args]);
  const child = spawn(process.execPath, args);
  if (child.pid !== undefined) os.setPriority(child.pid, os.constants.priority.PRIORITY_LOW);
  return child;
}

/** @throws Error if the program is not built or ends without a result */
export async function runSideProgram(
  { name, file, flags }: SideProgram,
  say: (line: string) => void,
): Promise<SideProgramReport> {
  const main = compiled(file);
  if (!existsSync(main)) throw new Error(`${main} is missing: run 'npm run build' first`);
  const given = Object.entries(flags).map(([flag, value]) =>
    value === true ? `--${flag}` : `--${flag}=${value}`,
  );
  const child = spawnInBackground([main, ...given]);
  signalAtExit(child, 'SIGTERM');
  let covered: Record<string, number> | null = null;
  createInterface(child.stderr).on('line', (line) => say(`${name}: ${line}`));
  createInterface(child.stdout).on('line', (line) => {
    if (line.startsWith('{')) covered = JSON.parse(line) as Record<string, number>;
    else say(`${name}: ${line}`);
  });
  const code = await new Promise<number | null>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', resolve);
  });
  if (covered === null) throw new Error(`${name} ended with ${code} and without a result`);
  return { name, covered, hasFailures: code !== 0 };
}
