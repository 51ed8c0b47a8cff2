/** On macOS, a local cluster recognizes its nodes with `ps`. Linux has a `ps` that works alike. */
import { type ChildProcess, execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import {
  type ClusterFile,
  type NodeLocation,
  nodeLocations,
} from '../../../../src/admin/local-cluster/cluster-file.js';
import {
  pidOf,
  processState,
  signalNode,
  spawnNode,
  waitForEnd,
  waitForPause,
} from '../../../../src/admin/local-cluster/node-process.js';
import { needs } from '../../../harness/processes/tools.js';

const file: ClusterFile = {
  version: 1,
  nodes: 2,
  basePort: 7001,
  set: [],
  config: null,
  state: 'running',
};
const { platform } = process;
let dir: string;
let locations: readonly NodeLocation[];
let location: NodeLocation;
let node: ChildProcess;

beforeEach(() => {
  needs('ps');
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache josé '));
  const script = path.join(dir, 'idle.mjs');
  writeFileSync(script, 'setInterval(() => {}, 1000);');
  locations = nodeLocations(dir, file);
  location = locations[0]!;
  Object.defineProperty(process, 'platform', { value: 'darwin' });
  vi.stubEnv('TZ', 'CET-1');
  node = spawnNode(location, locations, file, script);
});

afterEach(() => {
  Object.defineProperty(process, 'platform', { value: platform });
  vi.unstubAllEnvs();
  node.kill('SIGKILL');
  rmSync(dir, { recursive: true });
});

it('a node is paused and stopped from another time zone', async () => {
  vi.stubEnv('TZ', 'EST5');
  expect(pidOf(location)).toBe(node.pid);
  signalNode(location, 'SIGSTOP');
  expect(await waitForPause(location, 60_000)).toBe(true);
  expect(processState(location)).toBe('paused');
  expect(signalNode(location, 'SIGKILL')).toBe(true);
  expect(await waitForEnd(location, 60_000)).toBe(true);
});

it('another process that has taken over the pid is left alone', () => {
  const written = JSON.parse(readFileSync(location.pidFile, 'utf8'));
  const earlier = { ...written, startedAt: 'Thu Jan  1 00:00:00 2026' };
  writeFileSync(location.pidFile, JSON.stringify(earlier));
  expect(pidOf(location)).toBeNull();
  expect(signalNode(location, 'SIGKILL')).toBe(false);
});

it('a node is still found if Ctrl-C interrupts ps', () => {
  const real = execFileSync('sh', ['-c', 'command -v ps'], { encoding: 'utf8' }).trim();
  const script = `#!/bin/sh
    if [ ! -e "$0.ran" ]; then : >"$0.ran"; kill -INT $$; fi
    exec ${real} "$@"`;
  writeFileSync(path.join(dir, 'ps'), script, { mode: 0o755 });
  vi.stubEnv('PATH', dir);
  expect(pidOf(location)).toBe(node.pid);
  expect(existsSync(path.join(dir, 'ps.ran'))).toBe(true);
});

it('a node is not reported as down when ps fails', () => {
  vi.stubEnv('PATH', dir);
  expect(() => processState(location)).toThrow(/can't tell whether process \d+ is running/);
});
