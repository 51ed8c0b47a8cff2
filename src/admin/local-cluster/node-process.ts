/**
 * Starts, signals and monitors the node processes of a cluster on this machine. A pid file contains
 * the process id and the start time of the process, so that a reused id is never signalled.
 */

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import {
  closeSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  statfsSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { localNodesVariable } from '../../settings/sources.js';
import type { ProcessState } from '../client/status.js';
import { ownScript } from '../own-command.js';
import { type ClusterFile, type NodePlace, nodeArguments } from './cluster-file.js';
import { readShardsFile } from './shards-file.js';

interface PidFile {
  readonly pid: number;
  readonly startedAt: string;
}

/**
 * Returns the start time (in a unit of the system) and the state of a process, or null if it does
 * not exist.
 */
function inspectProcess(pid: number): { startedAt: string; state: string } | null {
  return process.platform === 'linux' ? inspectInProc(pid) : inspectWithPs(pid);
}

function inspectInProc(pid: number): { startedAt: string; state: string } | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    // The name in brackets may contain any characters. The state is the 3rd field and the start
    // time the 22nd.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return { state: fields[0]!, startedAt: fields[19]! };
  } catch {
    return null;
  }
}

function inspectWithPs(pid: number): { startedAt: string; state: string } | null {
  const { stdout } = spawnSync('ps', ['-o', 'state=,lstart=', '-p', String(pid)], {
    encoding: 'utf8',
  });
  const [, state, startedAt] = /^\s*(\S+)\s+(.+?)\s*$/.exec(stdout ?? '') ?? [];
  return state === undefined || startedAt === undefined ? null : { state, startedAt };
}

function readPidFile(place: NodePlace): PidFile | null {
  try {
    const parsed: unknown = JSON.parse(readFileSync(place.pidFile, 'utf8'));
    const { pid, startedAt } = parsed as Partial<PidFile>;
    if (typeof pid !== 'number' || typeof startedAt !== 'string') return null;
    return { pid, startedAt };
  } catch {
    return null;
  }
}

/** Returns the process id of the node, or null if it is not running. */
export function pidOf(place: NodePlace): number | null {
  const file = readPidFile(place);
  return file !== null && isAlive(file) ? file.pid : null;
}

function isAlive({ pid, startedAt }: PidFile): boolean {
  const seen = inspectProcess(pid);
  return seen !== null && seen.startedAt === startedAt && !/^[ZX]/.test(seen.state);
}

export function processState(place: NodePlace): ProcessState {
  const pid = pidOf(place);
  if (pid === null) return 'down';
  return inspectProcess(pid)?.state.startsWith('T') ? 'paused' : 'running';
}

/** Returns false if the process does not exist. */
export function signalNode(place: NodePlace, signal: NodeJS.Signals): boolean {
  const pid = pidOf(place);
  if (pid === null) return false;
  try {
    return process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') return false;
    throw error;
  }
}

export function forgetNode(place: NodePlace): void {
  rmSync(place.pidFile, { force: true });
}

/** Returns false if the process is still running after `timeoutMs`. */
export function waitForEnd(place: NodePlace, timeoutMs: number): Promise<boolean> {
  return waitWhile(() => pidOf(place) !== null, timeoutMs);
}

/**
 * Returns false if the process is not paused after `timeoutMs`. A process that waits for its disk
 * stops a little after the signal.
 */
export function waitForPause(place: NodePlace, timeoutMs: number): Promise<boolean> {
  return waitWhile(() => processState(place) === 'running', timeoutMs);
}

async function waitWhile(holds: () => boolean, timeoutMs: number): Promise<boolean> {
  const deadline = performance.now() + timeoutMs;
  while (holds()) {
    if (performance.now() > deadline) return false;
    await sleep(20);
  }
  return true;
}

/** Returns the number of shards that `cluster start` runs together with this node's, or 1. */
function shardsAround({ dataDir }: NodePlace): number {
  const dir = path.dirname(dataDir);
  const names = readShardsFile(path.dirname(dir))?.names ?? [];
  return names.includes(path.basename(dir)) ? names.length : 1;
}

/**
 * Starts the node in its own session, so that neither Ctrl-C nor the end of this process affects
 * it. Its output is appended to `node.log`.
 */
export function spawnNode(
  place: NodePlace,
  places: readonly NodePlace[],
  cluster: ClusterFile,
  script: string = ownScript,
): ChildProcess {
  mkdirSync(path.dirname(place.logFile), { recursive: true, mode: 0o700 });
  const log = openSync(place.logFile, 'a', 0o600);
  const child = spawn(process.execPath, [script, ...nodeArguments(place, places, cluster)], {
    detached: true,
    stdio: ['ignore', log, log],
    env: { ...process.env, [localNodesVariable]: String(places.length * shardsAround(place)) },
  });
  closeSync(log);
  child.unref();
  child.on('error', () => {});
  const seen = child.pid === undefined ? null : inspectProcess(child.pid);
  if (child.pid !== undefined && seen !== null) {
    writeFileSync(place.pidFile, JSON.stringify({ pid: child.pid, startedAt: seen.startedAt }));
  }
  return child;
}

/**
 * Returns the last line that the node wrote, to report why it ended. On a full disk that line is
 * incomplete or missing.
 */
export function lastLogLine(place: NodePlace): string {
  try {
    const { blocks, bavail } = statfsSync(place.dataDir);
    // A file system without a limit reports no blocks at all.
    if (blocks > 0 && bavail === 0) return 'its disk is full: free some space';
    const lines = readFileSync(place.logFile, 'utf8').trimEnd().split('\n');
    return lines[lines.length - 1] ?? '';
  } catch {
    return '';
  }
}
