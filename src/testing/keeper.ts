/**
 * The keeper process, which cleans up after the tests. It is started as `node keeper.js DIR`, and
 * reads the nodes' process IDs from its standard input. That closes however the tests exit, and the
 * keeper then kills the nodes and deletes their data. It uses SIGKILL, which works on paused nodes.
 */
import { rmSync } from 'node:fs';
import { createInterface } from 'node:readline';

/** A killed process may still write for a moment, so the deletion is retried. */
const retries = { maxRetries: 20, retryDelay: 50 };

// Otherwise, SIGUSR1 would open the Node.js debugger, and SIGUSR2 would kill the keeper and leave
// the nodes running.
for (const signal of ['SIGUSR1', 'SIGUSR2'] as const) process.on(signal, () => {});

const [, , dir] = process.argv;
const alive = new Set<number>();

/** Each line is the ID of a process that has started, or the negated ID of one that has exited. */
createInterface(process.stdin)
  .on('line', (line) => {
    const pid = Number(line);
    if (pid > 0) alive.add(pid);
    else alive.delete(-pid);
  })
  .on('close', () => {
    for (const pid of alive) kill(pid);
    if (dir !== undefined) rmSync(dir, { recursive: true, force: true, ...retries });
  });

function kill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
