/**
 * Runs programs in a network namespace that has only loopback addresses, with an empty home
 * directory and none of the user's variables. So helm, kubectl and rclone can find no real cluster
 * or account, and fixed ports are free. All its processes end with the test.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { program, waitFor } from '../processes/clusters.js';
import { compiled } from '../processes/shared/compiled.js';
import { type Invocation, Shell } from '../processes/shell.js';
import { needs } from '../processes/tools.js';

export const root = path.resolve(compiled('..'));
export type Variables = Record<string, string>;

export class Sandbox extends Shell<Variables> {
  readonly dir = mkdtempSync(path.join(tmpdir(), 'tgcache-sandbox-'));
  readonly env: Variables = {
    HOME: this.dir,
    PATH: `${this.dir}/bin:/usr/bin:/usr/sbin:/bin:/sbin`,
    RCLONE_CONFIG: '/dev/null',
  };

  private constructor(private readonly holder: ChildProcess) {
    super();
    const script = `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`;
    this.write('bin/tgcache-node', script, 0o755);
    this.link(process.execPath);
    this.link(path.join(root, 'examples/rclone/tgcache-backup'));
    symlinkSync(path.join(root, 'examples'), path.join(this.dir, 'examples'));
  }

  /** `sharesNetwork` is for tests that already run in a network namespace of their own. */
  static async open({ sharesNetwork = false } = {}): Promise<Sandbox> {
    needs('user namespaces', 'ip');
    const spaces = ['--map-root-user', '--pid', '--fork', '--mount-proc'];
    if (!sharesNetwork) spaces.push('--net');
    // The shell is the first process of its namespace, and ends when its input is closed.
    const script = `${sharesNetwork ? 'true' : 'ip link set lo up'} && echo up && cat; exit`;
    const holder = spawn('unshare', [...spaces, 'sh', '-c', script], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    const [first] = await Promise.race([once(holder.stdout, 'data'), once(holder, 'exit')]);
    if (String(first) !== 'up\n') throw new Error('unshare could not create the namespaces');
    return new Sandbox(holder);
  }

  /** Puts a program on the PATH. */
  link(file: string): void {
    symlinkSync(file, path.join(this.dir, 'bin', path.basename(file)));
  }

  write(name: string, text: string, mode = 0o600): void {
    const file = path.join(this.dir, name);
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, text, { mode });
  }

  read(name: string): string {
    return readFileSync(path.join(this.dir, name), 'utf8');
  }

  protected invocationOf(script: string, env: Variables = {}): Invocation {
    const spaces = `/proc/${this.holder.pid}/ns`;
    const args = [
      `--target=${this.holder.pid}`,
      '--user',
      '--net',
      '--mount',
      '--preserve-credentials',
      `--pid=${spaces}/pid_for_children`,
      'env',
      `--chdir=${this.dir}`,
      ...['bash', '--norc', '-eo', 'pipefail', '-c', script],
    ];
    return { program: 'nsenter', args, env: { ...this.env, ...env } };
  }

  protected poll(what: string, probe: () => Promise<string>): Promise<string> {
    return waitFor(what, probe);
  }

  /** Starts a server, whose output goes to NAME.log. */
  async start(name: string, args: readonly string[], env: Variables = {}): Promise<void> {
    await this.run(`${args.join(' ')} >${name}.log 2>&1 &`, env);
  }

  async close(): Promise<void> {
    this.holder.stdin!.end();
    await once(this.holder, 'exit');
    rmSync(this.dir, { recursive: true, force: true });
  }
}
