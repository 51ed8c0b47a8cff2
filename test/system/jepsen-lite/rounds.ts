/** Runs jepsen-lite as a program. */

import { spawn } from 'node:child_process';
import { compiled } from '../../harness/processes/shared/compiled.js';

export const nemeses = [
  'kill-leader',
  'pause-leader',
  'partition-leader',
  'one-way-leader-deaf',
  'churn',
];
const workloads = ['register', 'counter', 'once', 'bank', 'queues', 'stale'];
/** The flags for one round of each important fault, with the important workloads. */
export const usualRound = [
  ...['--nemesis', nemeses.join(','), '--workload', workloads.join(',')],
  ...['--rounds', String(nemeses.length), '--seed', '1', '--patient'],
];

export function run(
  args: readonly string[],
  settings: NodeJS.ProcessEnv = {},
): Promise<{ code: number | null; text: string }> {
  const env = { ...process.env, ...settings };
  const child = spawn(process.execPath, [compiled('jepsen-lite/cli.js'), 'run', ...args], { env });
  let text = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk) => {
      text += chunk;
    });
  }
  return new Promise((resolve) => child.once('close', (code) => resolve({ code, text })));
}
