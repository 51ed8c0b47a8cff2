/** What all peers of a bench need: free ports, processes that end, waiting for a condition. */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import net from 'node:net';
import { constants, tmpdir } from 'node:os';
import path from 'node:path';
import { freePorts } from '../../../src/testing/ports.js';

export interface Peer {
  readonly name: string;
  /** Where the load goes, connection by connection. */
  readonly ports: readonly number[];
  /** Sent on each connection before the load, e.g. READONLY; answered with +OK. */
  readonly preamble?: string;
  /** If set, the load uses TLS and trusts the certificates in this file. */
  readonly tlsCa?: string;
  readonly pids: () => readonly number[];
  stop(): Promise<void>;
}

/** Reserves the port, as the system could name it again before its server listens. */
export async function freePort(): Promise<number> {
  const [port] = await freePorts(1);
  return port!;
}

/** Sends inline commands. Resolves with the replies once they have at least `lines` lines. */
export function ask(port: number, command: string, lines = 1, answerMs = 1000): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = '';
    const socket = net.connect({ host: '127.0.0.1', port });
    socket.setTimeout(answerMs, () => socket.destroy(new Error('no answer')));
    socket.on('connect', () => socket.write(`${command}\r\n`));
    socket.on('error', reject);
    socket.on('data', (chunk) => {
      text += chunk.toString();
      if (text.split('\r\n').length <= lines) return;
      socket.destroy();
      resolve(text);
    });
  });
}

export async function until<T>(
  what: string,
  probe: () => Promise<T | null>,
  timeoutMs = 60_000,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const found = await probe().catch(() => null);
    if (found !== null) return found;
    if (performance.now() > deadline) throw new Error(`waited ${timeoutMs} ms for ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** The runners whose directories still exist. */
const runners = new Set<Runner>();

/**
 * Ends all servers and deletes their directories when this process ends early: after an exception,
 * a signal, or because its output was closed.
 */
export function removeRunnersAtExit(): void {
  process.on('exit', () => {
    for (const runner of runners) runner.signal('SIGKILL');
    // A process that was just killed may still create a file.
    for (const { dir } of runners) rmSync(dir, { recursive: true, force: true, maxRetries: 10 });
  });
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(name, () => process.exit(128 + constants.signals[name]));
  }
  for (const output of [process.stdout, process.stderr]) output.on('error', () => process.exit(1));
}

/** A process with a directory of its own that can be killed and started again. */
export class Runner {
  readonly dir: string;
  /** The file that gets its output from the next start on, or null to drop the output. */
  logFile: string | null = null;
  private child: ChildProcess | null = null;

  constructor(
    private readonly command: string,
    private readonly args: (dir: string) => readonly string[],
    /** Further variables of its environment. */
    public env: Readonly<Record<string, string>> = {},
  ) {
    this.dir = mkdtempSync(path.join(tmpdir(), 'bench-'));
    runners.add(this);
  }

  get pid(): number {
    return this.child?.pid ?? 0;
  }

  start(): void {
    const output = this.logFile === null ? 'ignore' : openSync(this.logFile, 'a');
    this.child = spawn(this.command, [...this.args(this.dir)], {
      stdio: ['ignore', output, output],
      cwd: this.dir,
      env: { ...process.env, ...this.env },
    });
    this.child.on('error', () => {});
    if (output !== 'ignore') closeSync(output);
  }

  signal(name: NodeJS.Signals): void {
    this.child?.kill(name);
  }

  /** kill -9 */
  kill(): Promise<void> {
    return this.signalAndWait('SIGKILL');
  }

  /** SIGTERM: it may finish what it does. */
  end(): Promise<void> {
    return this.signalAndWait('SIGTERM');
  }

  private async signalAndWait(signal: NodeJS.Signals): Promise<void> {
    const { child } = this;
    if (child === null || child.exitCode !== null || child.signalCode !== null) return;
    const ended = new Promise((resolve) => child.once('exit', resolve));
    child.kill(signal);
    await ended;
  }

  async remove(): Promise<void> {
    await this.kill();
    rmSync(this.dir, { recursive: true, force: true });
    runners.delete(this);
  }
}
