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
}

/** Runs a program. Rejects with an error that includes its output. */
export type RunProgram = (program: string, ...args: string[]) => Promise<unknown>;

export const runProgram: RunProgram = (program, ...args) => promisify(execFile)(program, args);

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

  /** Creates the user and those of the files that don't exist, and starts the service. */
  async install(files: readonly NewFile[]): Promise<void> {
    const { configDir, unfinished } = this.paths;
    // Whatever the umask is, the service's user must be able to read its settings.
    if (fs.mkdirSync(configDir, { recursive: true }) !== undefined) fs.chmodSync(configDir, 0o755);
    replaceFile(unfinished, "Run 'tgcache-node setup' again to finish.\n", 0o644);
    if (!(await this.succeeds('id', userName))) {
      await this.require('useradd', '--system', '--shell', '/usr/sbin/nologin', userName);
    }
    for (const file of files) {
      fs.mkdirSync(path.dirname(file.path), { recursive: true });
      if (!fs.existsSync(file.path)) replaceFile(file.path, file.text, file.mode);
    }
    await this.require('systemctl', 'daemon-reload');
    await this.require('systemctl', 'enable', '--now', serviceName);
    fs.rmSync(unfinished);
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

  private async require(program: string, ...args: string[]): Promise<void> {
    await this.run(program, ...args).catch((cause: Error) => {
      const text = `${cause.message.trim()}\nOnce that is fixed, run the same command again`;
      throw new CommandError(text, 1, { cause });
    });
  }
}
