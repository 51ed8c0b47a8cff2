/**
 * Limits a node to an eighth of a core, by alternately stopping it and letting it run for a turn.
 * On a busy machine, a turn may pass before the node is even scheduled, which would leave it a far
 * smaller share. So on Linux, a turn lasts until the node has had its CPU time or is idle.
 */

import { readdirSync, readFileSync } from 'node:fs';
import { pause } from './client.js';
import type { FaultTargets } from './nemesis.js';

const turnMs = 10;
const stopMs = 70;
/** How often to check whether a prolonged turn is over. */
const checkMs = 2;

interface Threads {
  readonly cpuMs: number;
  /** Whether any of them is running or waiting for a core. */
  readonly isRunnable: boolean;
}

function threadsOf(pid: number): Threads {
  const tasks = `/proc/${pid}/task`;
  const read = (name: string) =>
    readdirSync(tasks).map((task) => readFileSync(`${tasks}/${task}/${name}`, 'latin1'));
  try {
    const cpuNs = read('schedstat').reduce((sum, text) => sum + Number.parseInt(text, 10), 0);
    return { cpuMs: cpuNs / 1e6, isRunnable: read('stat').some((text) => text.includes(') R ')) };
  } catch (error) {
    // This isn't Linux, or a thread has just exited.
    if (!['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code!)) throw error;
    return { cpuMs: 0, isRunnable: false };
  }
}

async function runForTurn(pid: number, resume: () => void): Promise<void> {
  const endCpuMs = threadsOf(pid).cpuMs + turnMs;
  const isOwed = ({ cpuMs, isRunnable }: Threads) => isRunnable && cpuMs < endCpuMs;
  resume();
  await pause(turnMs);
  while (isOwed(threadsOf(pid))) await pause(checkMs);
}

/** Returns a function that ends the throttling. */
export function throttle({ cluster }: FaultTargets, id: string): () => Promise<void> {
  let isOver = false;
  const loop = (async () => {
    while (!isOver && cluster.isRunning(id)) {
      cluster.pause(id);
      await pause(stopMs);
      if (cluster.isRunning(id)) await runForTurn(cluster.runner(id).pid, () => cluster.resume(id));
    }
  })();
  return () => {
    isOver = true;
    return loop;
  };
}
