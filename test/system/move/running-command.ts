/** A command of `tgcache-node` that runs until it gets a signal, such as an import. */
import { type ChildProcess, spawn } from 'node:child_process';
import { program, waitFor } from '../../harness/processes/clusters.js';

export class RunningCommand {
  private static readonly running = new Set<RunningCommand>();
  /** All that it has printed. */
  text = '';
  readonly code: Promise<number | null>;
  private readonly child: ChildProcess;

  constructor(cwd: string, words: readonly string[]) {
    this.child = spawn(process.execPath, [program, ...words], { cwd });
    for (const stream of [this.child.stdout!, this.child.stderr!]) {
      stream.on('data', (text) => {
        this.text += text;
      });
    }
    this.code = new Promise((resolve) => this.child.once('close', resolve));
    RunningCommand.running.add(this);
  }

  get pid(): number {
    return this.child.pid!;
  }

  static async killAll(): Promise<void> {
    await Promise.all([...RunningCommand.running].map((each) => each.end('SIGKILL')));
  }

  async end(signal: NodeJS.Signals): Promise<number | null> {
    this.child.kill(signal);
    RunningCommand.running.delete(this);
    return this.code;
  }

  /** Waits for a text, and returns what it matches. */
  async prints(pattern: RegExp): Promise<RegExpExecArray> {
    return waitFor(String(pattern), () => pattern.exec(this.text)).catch(() => {
      throw new Error(`waited for ${pattern} in:\n${this.text}`);
    });
  }
}
