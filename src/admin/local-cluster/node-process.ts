/**
 * Starts, signals and monitors a local cluster's node processes. Each pid file holds the process's
 * start time as well as its ID, so we never signal another process that has reused the ID.
 */

import { type ChildProcess, spawn } from 'node:child_process';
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
import { CommandError } from '../command-error.js';
import { ownScript } from '../own-command.js';
import { type ClusterFile, type NodeLocation, nodeArguments } from './cluster-file.js';
import { inspectProcess, type ProcessInfo } from './inspect-process.js';
import { secretVariables } from './node-secrets.js';
import { readShardsFile } from './shards-file.js';

interface PidFile {
  readonly pid: number;
  readonly startedAt: string;
}

function readPidFile(location: NodeLocation): PidFile | null {
  try {
    const parsed: unknown = JSON.parse(readFileSync(location.pidFile, 'utf8'));
    const { pid, startedAt } = parsed as Partial<PidFile>;
    if (typeof pid !== 'number' || typeof startedAt !== 'string') return null;
    return parsed as PidFile;
  } catch {
    return null;
  }
}

function writePidFile(location: NodeLocation, pid: number): void {
  const startedAt = inspectProcess(pid)?.startedAt;
  if (startedAt === undefined) return;
  const file: PidFile = { pid, startedAt };
  writeFileSync(location.pidFile, JSON.stringify(file));
}

/** Returns null if the node is not running. */
function findProcess(location: NodeLocation): (ProcessInfo & { pid: number }) | null {
  const file = readPidFile(location);
  const seen = file === null ? null : inspectProcess(file.pid);
  if (file === null || seen === null) return null;
  return seen.startedAt === file.startedAt ? { ...seen, pid: file.pid } : null;
}

/** Returns the process id of the node, or null if it is not running. */
export function pidOf(location: NodeLocation): number | null {
  return findProcess(location)?.pid ?? null;
}

export function processState(location: NodeLocation): ProcessState {
  const found = findProcess(location);
  if (found === null) return 'down';
  return found.isPaused ? 'paused' : 'running';
}

/** Returns false if the process does not exist. On Windows, SIGTERM kills it immediately. */
export function signalNode(location: NodeLocation, signal: NodeJS.Signals): boolean {
  const pid = pidOf(location);
  if (pid === null) return false;
  if (process.platform === 'win32') {
    if (signal === 'SIGSTOP')
      throw new CommandError("Windows can't pause a node: use WSL for that");
    if (signal === 'SIGCONT') return true;
  }
  try {
    return process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') return false;
    throw error;
  }
}

export function forgetNode(location: NodeLocation): void {
  rmSync(location.pidFile, { force: true });
}

/** Returns false if the process is still running after `timeoutMs`. */
export function waitForEnd(location: NodeLocation, timeoutMs: number): Promise<boolean> {
  return waitWhile(() => pidOf(location) !== null, timeoutMs);
}

/**
 * Returns false if the process is still running, unpaused, after `timeoutMs`. A process that is
 * waiting for the disk doesn't stop immediately.
 */
export function waitForPause(location: NodeLocation, timeoutMs: number): Promise<boolean> {
  return waitWhile(() => processState(location) === 'running', timeoutMs);
}

async function waitWhile(holds: () => boolean, timeoutMs: number): Promise<boolean> {
  const deadline = performance.now() + timeoutMs;
  while (holds()) {
    if (performance.now() > deadline) return false;
    await sleep(20);
  }
  return true;
}

/** Returns how many local shards there are, including this node's, or 1 if it isn't sharded. */
function shardsAround({ dataDir }: NodeLocation): number {
  const dir = path.dirname(dataDir);
  const names = readShardsFile(path.dirname(dir))?.names ?? [];
  return names.includes(path.basename(dir)) ? names.length : 1;
}

/**
 * Starts the node in its own session, so that it survives Ctrl-C and the exit of this process. Its
 * output is appended to `node.log`.
 */
export function spawnNode(
  location: NodeLocation,
  locations: readonly NodeLocation[],
  cluster: ClusterFile,
  script: string = ownScript,
): ChildProcess {
  const secrets = secretVariables(cluster);
  mkdirSync(path.dirname(location.logFile), { recursive: true, mode: 0o700 });
  const log = openSync(location.logFile, 'a', 0o600);
  const child = spawn(process.execPath, [script, ...nodeArguments(location, locations, cluster)], {
    detached: true,
    windowsHide: true,
    stdio: ['ignore', log, log],
    env: {
      ...process.env,
      ...secrets,
      [localNodesVariable]: String(locations.length * shardsAround(location)),
    },
  });
  closeSync(log);
  child.unref();
  child.on('error', () => {});
  try {
    if (child.pid !== undefined) writePidFile(location, child.pid);
  } catch (error) {
    // Without its pid file, no command could find or stop the node.
    child.kill('SIGKILL');
    throw error;
  }
  return child;
}

/**
 * Returns the node's last log line, to explain why it exited. If the disk is full, it reports that
 * instead, because the line would be incomplete or missing.
 */
export function lastLogLine(location: NodeLocation): string {
  try {
    const { blocks, bavail } = statfsSync(location.dataDir);
    // A file system without a limit reports no blocks at all.
    if (blocks > 0 && bavail === 0) return 'its disk is full: free some space';
    const lines = readFileSync(location.logFile, 'utf8').trimEnd().split('\n');
    return lines[lines.length - 1] ?? '';
  } catch {
    return '';
  }
}
