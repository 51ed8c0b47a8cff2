/**
 * Replays a recorded ext4 disk up to chosen flushes, cuts the power just before each of them, and
 * starts a node on the host with the files that survive. That is much faster than booting the
 * guest.
 */

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { program, waitFor } from '../processes/clusters.js';
import { type Ledger, noDamage, withServer } from './ledger.js';
import { applyWrites, copyImage, type RecordedDisk } from './recorded-disk.js';
import { bytesIn, type Epoch, survivors } from './write-log.js';

/** The recorded node must have these settings, because its ID and address are part of its data. */
export const singleNode = {
  id: 'single',
  'peer-listen': '127.0.0.1:17004',
  'initial-cluster': 'single=127.0.0.1:17004',
};
const server = { host: '127.0.0.1', port: 7004, password: '' };

export interface ReplayResult {
  /** One description per cut after which the node didn't start, or had the wrong data. */
  readonly failures: string[];
  /** How many of the cuts dropped at least one sector. */
  readonly lossyCuts: number;
  /** The directory with the disk of the first failed cut, if there is one. */
  readonly dir: string;
}

/** Recovers the file system as a boot would, and copies its files to `dataDir`. */
function extractFiles(image: string, dataDir: string): void {
  const check = spawnSync('e2fsck', ['-p', image], { encoding: 'utf8' });
  if (check.status !== 0 && check.status !== 1) throw new Error(`e2fsck: ${check.stdout}`);
  fs.rmSync(dataDir, { recursive: true, force: true });
  fs.mkdirSync(dataDir);
  execFileSync('debugfs', ['-R', 'rdump / .', image], { cwd: dataDir, stdio: 'pipe' });
}

/** Starts a node, and returns what is wrong with it, or null. */
async function findFailure(dataDir: string, ledger: Ledger, until: number): Promise<string | null> {
  const flags = Object.entries(singleNode).map(([name, value]) => `--${name}=${value}`);
  const args = ['start', ...flags, `--data-dir=${dataDir}`, '--client-listen=127.0.0.1:7004'];
  const node = spawn(process.execPath, [program, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  const closed = once(node, 'close');
  let output = '';
  for (const stream of [node.stdout, node.stderr]) {
    stream.on('data', (chunk) => {
      output += chunk;
    });
  }
  // A node that has lost its whole log still knows its cluster, so it waits for a leader forever.
  const acknowledged = ledger.countUntil(until);
  const hasLostLog = () => acknowledged > 0 && output.includes('with an empty data directory');
  try {
    const read = () => withServer(server, (redis) => redis.exists('anything'));
    await waitFor('the node', () => node.exitCode ?? (hasLostLog() || read()), 5 * 60_000);
    if (node.exitCode !== null) return `the node exited: ${await closed.then(() => output)}`;
    if (hasLostLog()) return `the log is empty after ${acknowledged} acknowledged writes`;
    const damage = await ledger.check(server, until);
    return isDeepStrictEqual(damage, noDamage) ? null : JSON.stringify(damage);
  } finally {
    node.kill('SIGKILL');
    await closed;
  }
}

/** `ledger` must have recorded the disk's position with each acknowledgement. */
export async function replayCuts(
  disk: RecordedDisk,
  epochs: readonly Epoch[],
  cuts: ReadonlySet<Epoch>,
  ledger: Ledger,
): Promise<ReplayResult> {
  const dir = fs.mkdtempSync(path.join(tmpdir(), 'tgcache-cuts-'));
  const [flushed, cut, dataDir] = [`${dir}/flushed`, `${dir}/cut`, `${dir}/data`];
  const failures: string[] = [];
  let lossyCuts = 0;
  copyImage(disk.initialImage, flushed);
  for (const [number, epoch] of epochs.entries()) {
    if (cuts.has(epoch)) {
      const kept = survivors(epoch.writes, Math.random);
      if (bytesIn(kept) < bytesIn(epoch.writes)) lossyCuts++;
      copyImage(flushed, cut);
      applyWrites(cut, kept);
      extractFiles(cut, dataDir);
      const failure = await findFailure(dataDir, ledger, epoch.end);
      if (failure !== null && failures.push(`flush ${number}: ${failure}`) === 1) {
        fs.renameSync(cut, `${dir}/failed`);
      }
    }
    applyWrites(flushed, epoch.writes);
  }
  for (const each of failures.length === 0 ? [dir] : [flushed, cut, dataDir]) {
    fs.rmSync(each, { recursive: true, force: true });
  }
  return { failures, lossyCuts, dir };
}
