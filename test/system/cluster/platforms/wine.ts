/** A private Wine installation with Node.js and npm, in which tests type commands into cmd.exe. */
import { execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { needs, windowsLinker, windowsNode } from '../../../harness/processes/tools.js';

export interface Outcome {
  readonly status: number | null;
  readonly output: string;
}

const onWindows = (file: string) => `Z:${file.replaceAll('/', '\\')}`;

export class Wine {
  readonly dir = mkdtempSync(path.join(tmpdir(), 'tgcache-wine-'));
  /** The directory that Windows programs see as C:\. */
  readonly drive = path.join(this.dir, 'prefix', 'drive_c');
  private readonly cache = path.join(this.dir, 'npm-cache');
  private readonly env = {
    // The variables of the npm that runs the tests describe its own installation on Linux.
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^npm_/.test(name))),
    WINEPREFIX: path.join(this.dir, 'prefix'),
    WINEPATH: onWindows(windowsNode),
    WINEDEBUG: '-all',
    LC_ALL: 'C.UTF-8',
    npm_config_cache: onWindows(this.cache),
    npm_config_offline: 'true',
    npm_config_registry: execFileSync('npm', ['config', 'get', 'registry']).toString().trim(),
  };
  private commands = 0;

  setUp(): void {
    needs('wine', "Wine's preloader", 'a linker for Windows', 'Node.js for Windows');
    execFileSync('wine', ['winecfg', '-v', 'win10'], { env: this.env, stdio: 'ignore' });
    this.addRandomNumbers();
  }

  /**
   * The compiler and the bundler get their random numbers from a Windows 10 library that Wine 8
   * lacks. This creates one that forwards to the older function for the same purpose.
   */
  private addRandomNumbers(): void {
    const exports = path.join(this.dir, 'exports.def');
    writeFileSync(exports, 'EXPORTS\nProcessPrng = advapi32.SystemFunction036\n');
    const library = path.join(this.drive, 'windows/system32/bcryptprimitives.dll');
    execFileSync(windowsLinker, ['--shared', '--entry=0', '-o', library, exports]);
  }

  /**
   * Downloads what this npm command will need in `project`. Under Wine 8, npm can't download
   * anything itself, because it uses a socket option that Wine lacks.
   */
  async download(project: string, command: string): Promise<void> {
    const npm = path.join(windowsNode, 'node_modules/npm/bin/npm-cli.js');
    const flags = ['--os=win32', '--ignore-scripts', '--cache', this.cache];
    const words = [npm, ...command.split(' ').slice(1), ...flags];
    await promisify(execFile)(process.execPath, words, { cwd: project });
    rmSync(path.join(project, 'node_modules'), { recursive: true });
  }

  /** The output goes to a file, because Node.js under Wine can't write to a Linux pipe. */
  async type(cwd: string, command: string): Promise<Outcome> {
    const file = path.join(this.dir, `${++this.commands}.log`);
    const log = openSync(file, 'a');
    const shell = spawn('wine', ['cmd', '/c', ...command.split(' ')], {
      cwd,
      env: this.env,
      stdio: ['ignore', log, log],
    });
    closeSync(log);
    const [status] = await once(shell, 'exit');
    return { status, output: readFileSync(file, 'utf8') };
  }

  /** Like type(), but resolves with the output and rejects if the command fails. */
  async run(cwd: string, command: string): Promise<string> {
    const { status, output } = await this.type(cwd, command);
    if (status !== 0) throw new Error(`${command} exited with ${status}:\n${output}`);
    return output;
  }

  /** Stops all programs of this installation, and deletes it. */
  async remove(): Promise<void> {
    for (const flag of ['--kill', '--wait']) {
      await once(spawn('wineserver', [flag], { env: this.env, stdio: 'ignore' }), 'exit');
    }
    rmSync(this.dir, { recursive: true, force: true });
  }
}
