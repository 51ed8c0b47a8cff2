/** One node of a local cluster: its process, its log and its answers over HTTP. */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import http from 'node:http';
import path from 'node:path';
import { environment, findNodeJs, program } from './node-command.js';

/** Maximum number of lines from the end of a log that an error shows. */
const logLinesMax = 10;
const answerMsMax = 5000;

export interface NodeConfig {
  readonly name: string;
  /** The name of its shard. An ordinary cluster counts as the first shard. */
  readonly shard: string;
  readonly dir: string;
  readonly clientPort: number;
  readonly peerPort: number;
  readonly httpPort: number;
  /** More flags of `tgcache-node start`. */
  readonly flags: readonly string[];
}

export class LocalNode {
  private child: ChildProcess | null = null;
  isPaused = false;

  /**
   * `onProcess` is called with the id of each process that starts, and with the negative id of each
   * that ends.
   */
  constructor(
    readonly config: NodeConfig,
    private readonly onProcess: (pid: number) => void,
  ) {}

  get isRunning(): boolean {
    return this.child !== null;
  }

  start(): void {
    const { name, dir, clientPort, peerPort, httpPort, flags } = this.config;
    const log = openSync(this.logFile, 'a');
    const args = [
      ...[program, 'start', '--id', name, '--data-dir', path.join(dir, name)],
      ...['--client-listen', `127.0.0.1:${clientPort}`],
      ...['--peer-listen', `127.0.0.1:${peerPort}`],
      ...['--http-listen', `127.0.0.1:${httpPort}`],
      ...flags,
    ];
    const child = spawn(findNodeJs(), args, {
      detached: true,
      windowsHide: true,
      stdio: ['ignore', log, log],
      env: environment(),
    });
    closeSync(log);
    child.unref();
    this.child = child;
    this.isPaused = false;
    const { pid } = child;
    if (pid !== undefined) this.onProcess(pid);
    child.once('error', () => this.ended(child, pid));
    child.once('exit', () => this.ended(child, pid));
  }

  private ended(child: ChildProcess, pid: number | undefined): void {
    if (this.child === child) this.child = null;
    if (pid !== undefined) this.onProcess(-pid);
  }

  /** Resolves when the process has ended. */
  kill(): Promise<void> {
    const { child } = this;
    if (child === null) return Promise.resolve();
    return new Promise((resolve) => {
      child.ref();
      child.once('exit', () => resolve());
      child.kill('SIGKILL');
    });
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    if (process.platform === 'win32') throw new Error('Windows cannot pause a process');
    if (this.child === null) throw new Error(`${this.config.name} is not running`);
    this.child.kill(signal);
    this.isPaused = signal === 'SIGSTOP';
  }

  /** The last lines of the log. */
  get logTail(): string {
    const lines = readFileSync(this.logFile, 'utf8').trimEnd().split('\n');
    return lines.slice(-logLinesMax).join('\n');
  }

  private get logFile(): string {
    return path.join(this.config.dir, `${this.config.name}.log`);
  }

  /**
   * Sends an HTTP GET, or a POST with `command` as its JSON body. Resolves with the response's
   * status and body, or with null if the node doesn't answer.
   */
  ask(path: string, password = '', command?: readonly string[]): Promise<Answer | null> {
    // Some routes require a token even without a password, and then accept any token.
    const authorization =
      password === ''
        ? 'Bearer any'
        : `Basic ${Buffer.from(`default:${password}`).toString('base64')}`;
    return new Promise((resolve) => {
      const request = http.request({
        host: '127.0.0.1',
        port: this.config.httpPort,
        path,
        agent: false,
        method: command === undefined ? 'GET' : 'POST',
        headers: { authorization },
        timeout: answerMsMax,
      });
      request.once('timeout', () => request.destroy());
      request.once('error', () => resolve(null));
      request.once('response', (response) => {
        let body = '';
        response.setEncoding('utf8');
        response.on('data', (text: string) => {
          body += text;
        });
        response.once('close', () => resolve({ status: response.statusCode ?? 0, body }));
      });
      request.end(command === undefined ? undefined : JSON.stringify(command));
    });
  }
}

export interface Answer {
  readonly status: number;
  readonly body: string;
}
