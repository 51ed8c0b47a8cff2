/** Installs and starts a node's systemd service. Every step can be repeated. */
import { execFile } from 'node:child_process';
import * as fs from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { replaceFile } from '../../settings/replace-file.js';
import { CommandError } from '../command-error.js';
import type { MachinePaths } from './machine-paths.js';

const serviceName = 'tgcache';
const userName = 'tgcache';
/** The PATH that systemd gives its services. */
const programDirs = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin'];
/** The unit's sandbox hides these. */
const hiddenDirs = ['home', 'root', 'tmp'];

export interface NewFile {
  readonly path: string;
  readonly text: string;
  readonly mode: number;
  /** True if the service's user must own it, rather than root. */
  readonly isForService?: true;
}

/** Runs a program, and returns its output. Rejects with an error that includes its messages. */
export type RunProgram = (program: string, ...args: string[]) => Promise<string>;

export const runProgram: RunProgram = async (program, ...args) =>
  (await promisify(execFile)(program, args)).stdout;

export class Service {
  constructor(
    private readonly paths: MachinePaths,
    private readonly run: RunProgram,
  ) {}

  /** Throws CommandError unless this is root on a machine with systemd. */
  requireAccess(): void {
    const hint = 'To only see the files, add --dry-run';
    if (!fs.existsSync(this.paths.of('/run/systemd/system'))) {
      throw new CommandError(`setup needs systemd, which isn't running on this machine. ${hint}`);
    }
    try {
      fs.accessSync(this.paths.of('/etc'), fs.constants.W_OK);
    } catch (cause) {
      throw new CommandError(`setup needs to write to /etc, so use sudo. ${hint}`, 1, { cause });
    }
  }

  /** Throws CommandError if the service wouldn't find its programs, as with nvm's Node.js. */
  requirePrograms(): void {
    for (const name of ['node', 'tgcache-node']) {
      const found = programDirs.map((dir) => this.paths.of(`${dir}/${name}`)).find(fs.existsSync);
      const advice = `Install ${name === 'node' ? 'Node.js' : 'the package file'} for all users`;
      if (found === undefined) {
        throw new CommandError(
          `the service needs ${name} in /usr/local/bin or /usr/bin. ${advice}`,
        );
      }
      const target = fs.realpathSync(found);
      if (hiddenDirs.some((dir) => target.startsWith(this.paths.of(`/${dir}/`)))) {
        throw new CommandError(
          `${found} leads to ${target}, which the service can't read. ${advice}`,
        );
      }
    }
  }

  /** Marks the setup as unfinished, and creates the service's user. */
  async begin(): Promise<void> {
    const { configDir, unfinished } = this.paths;
    // Whatever the umask is, the service's user must be able to read its settings.
    if (fs.mkdirSync(configDir, { recursive: true }) !== undefined) fs.chmodSync(configDir, 0o755);
    replaceFile(unfinished, "Run 'tgcache-node setup' again to finish.\n", 0o644);
    if (await this.succeeds('id', userName)) return;
    const group = (await this.succeeds('getent', 'group', userName)) ? ['--gid', userName] : [];
    await this.require('useradd', '--system', '--shell', '/usr/sbin/nologin', ...group, userName);
  }

  async write({ path: file, text, mode, isForService }: NewFile): Promise<void> {
    fs.mkdirSync(path.dirname(file), { recursive: true });
    replaceFile(file, text, mode);
    if (isForService) await this.handOver(file);
  }

  /** Makes the service's user the owner of a file. */
  async handOver(file: string): Promise<void> {
    fs.chownSync(file, Number(await this.require('id', '-u', userName)), -1);
  }

  /** Starts the service, and marks the setup as finished. */
  async finish(): Promise<void> {
    await this.require('systemctl', 'daemon-reload');
    await this.require('systemctl', 'enable', '--now', serviceName);
    fs.rmSync(this.paths.unfinished);
  }

  async stop(): Promise<void> {
    if (fs.existsSync(this.paths.unit)) await this.require('systemctl', 'stop', serviceName);
  }

  isActive(): Promise<boolean> {
    return this.succeeds('systemctl', 'is-active', serviceName);
  }

  private succeeds(program: string, ...args: string[]): Promise<boolean> {
    return this.run(program, ...args).then(
      () => true,
      () => false,
    );
  }

  private async require(program: string, ...args: string[]): Promise<string> {
    return this.run(program, ...args).catch((cause: Error) => {
      const text = `${cause.message.trim()}\nOnce that is fixed, run the same command again`;
      throw new CommandError(text, 1, { cause });
    });
  }
}
