/** Runs server processes, and cleans up any that are left when this process exits. */

import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, mkdirSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

const children = new Map<ChildProcess, NodeJS.Signals>();
const temporaryDirs = new Set<string>();

process.on('exit', () => {
  for (const [child, signal] of children) child.kill(signal);
  for (const dir of temporaryDirs) removeDir(dir);
});

/** Turns signals into a normal exit, because the cleanup wouldn't run otherwise. */
export function endOnSignals(): void {
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(2));
}

/** Sends this signal to the child if it's still running when this process exits. */
export function signalAtExit(child: ChildProcess, signal: NodeJS.Signals): void {
  children.set(child, signal);
  child.once('exit', () => children.delete(child));
}

/** Creates a directory that is deleted when this process exits, if not before. */
export function makeTemporaryDir(): string {
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-test-'));
  temporaryDirs.add(dir);
  return dir;
}

export function removeDir(dir: string): void {
  // A process that was just killed may still create a file.
  rmSync(dir, { recursive: true, force: true, maxRetries: 10 });
  temporaryDirs.delete(dir);
}

export interface RunnerOptions {
  /** The working directory. The default is a temporary one, which remove() deletes. */
  readonly dir?: string;
  /** The file that the output is appended to. By default the output is discarded. */
  readonly logFile?: string;
  /** Returns additional environment variables at each start. */
  readonly env?: () => NodeJS.ProcessEnv | undefined;
  /** Receives the signal or exit code, and whether the caller caused or announced the exit. */
  readonly onExit?: (status: string, isExpected: boolean) => void;
}

/** A process that can be killed and restarted. */
export class Runner {
  readonly dir: string;
  private child: ChildProcess | null = null;
  private isExitExpected = false;

  /** `command` receives the working directory, and returns the program and its arguments. */
  constructor(
    private readonly command: (dir: string) => readonly string[],
    private readonly options: RunnerOptions = {},
  ) {
    this.dir = options.dir ?? makeTemporaryDir();
    mkdirSync(this.dir, { recursive: true });
  }

  get pid(): number {
    return this.child?.pid ?? 0;
  }

  get isRunning(): boolean {
    return this.child !== null && this.child.exitCode === null && this.child.signalCode === null;
  }

  /** Null while the process runs, or if a signal killed it. */
  get exitCode(): number | null {
    return this.child?.exitCode ?? null;
  }

  start(): void {
    const { logFile, env, onExit } = this.options;
    const [program, ...args] = this.command(this.dir);
    const output = logFile === undefined ? 'ignore' : openSync(logFile, 'a');
    const child = spawn(program!, args, {
      stdio: ['ignore', output, output],
      cwd: this.dir,
      env: { ...process.env, ...env?.() },
    });
    if (output !== 'ignore') closeSync(output);
    this.child = child;
    this.isExitExpected = false;
    signalAtExit(child, 'SIGKILL');
    child.once('exit', (code, signal) => onExit?.(String(signal ?? code), this.isExitExpected));
  }

  /** Announces that the process is about to exit by itself. */
  expectExit(): void {
    this.isExitExpected = true;
  }

  signal(name: NodeJS.Signals): void {
    if (name === 'SIGKILL' || name === 'SIGTERM') this.expectExit();
    this.child?.kill(name);
  }

  /** Sends SIGKILL and waits for the exit. */
  async kill(): Promise<void> {
    await this.signalAndWait('SIGKILL');
  }

  /** Sends SIGTERM and resolves with the exit code, or with null if the process wasn't running. */
  terminate(): Promise<number | null> {
    return this.signalAndWait('SIGTERM');
  }

  /** Kills the process and deletes its temporary directory. */
  async remove(): Promise<void> {
    await this.kill();
    if (this.options.dir === undefined) removeDir(this.dir);
  }

  private signalAndWait(signal: NodeJS.Signals): Promise<number | null> {
    if (!this.isRunning) return Promise.resolve(null);
    const exit = new Promise<number | null>((resolve) => this.child!.once('exit', resolve));
    this.signal(signal);
    // A paused process must be resumed to receive any signal but SIGKILL.
    this.signal('SIGCONT');
    return exit;
  }
}
