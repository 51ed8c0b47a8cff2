/** A worker of any library, in a process group that ends with it. */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';

const alive = new Set<WorkerProcess>();
process.on('exit', () => {
  for (const worker of alive) worker.kill();
});

export class WorkerProcess {
  /** How often it has ended by itself. */
  ends = 0;
  private child: ChildProcess;

  /** With `isSupervised` it is started again when it ends, as systemd would do. */
  constructor(
    private readonly words: readonly string[],
    private readonly place: { cwd: string; log: string; env: NodeJS.ProcessEnv },
    private readonly isSupervised: boolean,
  ) {
    this.child = this.start();
    alive.add(this);
  }

  private start(): ChildProcess {
    const { words } = this;
    const { cwd, log, env } = this.place;
    const output = openSync(log, 'a');
    const stdio: ['ignore', number, number] = ['ignore', output, output];
    const child = spawn(words[0]!, words.slice(1), { cwd, env, stdio, detached: true });
    closeSync(output);
    return child.once('exit', () => {
      if (!alive.has(this)) return;
      this.ends++;
      if (this.isSupervised) this.child = this.start();
    });
  }

  /** Kills it and all processes that it has started. */
  kill(): void {
    alive.delete(this);
    this.signal('SIGKILL');
  }

  signal(name: NodeJS.Signals): void {
    try {
      process.kill(-this.child.pid!, name);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
  }
}
