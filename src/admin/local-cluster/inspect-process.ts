/** Looks up another process's start time and whether it is paused. Node.js has no API for that. */

import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { CommandError } from '../command-error.js';
import { windowsStartTime } from './windows-process.js';

export interface ProcessInfo {
  /** The format depends on the system, but not on the time zone or the language. */
  readonly startedAt: string;
  readonly isPaused: boolean;
}

/** Returns whether this system's processes are inspected with `ps`, as on macOS. */
function usesPs(): boolean {
  return process.platform !== 'linux' && process.platform !== 'win32';
}

/** Returns null if the process has exited. Throws if the system can't be asked. */
export function inspectProcess(pid: number): ProcessInfo | null {
  if (usesPs()) return inspectWithPs(pid);
  if (process.platform === 'linux') return inspectInProc(pid);
  const startedAt = windowsStartTime(pid);
  return startedAt === null ? null : { startedAt, isPaused: false };
}

function inspectInProc(pid: number): ProcessInfo | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    // The command name in parentheses can contain anything, so split after it. The state is the 3rd
    // field of the line, and the start time is the 22nd.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return infoOf(fields[0]!, fields[19]!);
  } catch (error) {
    // With the mount option hidepid, the processes of other users are off limits.
    const { code = '' } = error as NodeJS.ErrnoException;
    if (['ENOENT', 'ESRCH', 'EPERM', 'EACCES'].includes(code)) return null;
    throw error;
  }
}

function inspectWithPs(pid: number): ProcessInfo | null {
  const line = ps(pid, 'state=,lstart=', { ...process.env, TZ: 'UTC0', LC_ALL: 'C' });
  const [, state, startedAt] = /^(\S+)\s+(.+)$/.exec(line) ?? [];
  return state === undefined || startedAt === undefined ? null : infoOf(state, startedAt);
}

function infoOf(state: string, startedAt: string): ProcessInfo | null {
  return /^[ZX]/.test(state) ? null : { startedAt, isPaused: state.startsWith('T') };
}

/** Returns these columns of `ps`, or an empty string if the process doesn't exist. */
function ps(pid: number, columns: string, env: NodeJS.ProcessEnv): string {
  const words = ['-ww', '-o', columns, '-p', String(pid)];
  const run = () => spawnSync('ps', words, { encoding: 'utf8', env });
  const first = run();
  // A Ctrl-C that is meant for this process also reaches ps.
  const { stdout, stderr, error, signal } = first.signal === 'SIGINT' ? run() : first;
  const problem = error?.message ?? signal ?? (stdout === '' ? stderr.trim() : '');
  if (problem === '') return stdout.trim();
  throw new CommandError(`can't tell whether process ${pid} is running: ps failed (${problem})`);
}
