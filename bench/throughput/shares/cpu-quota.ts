/**
 * Limits the CPU time of processes with Linux' control groups. On one machine this is the only fair
 * comparison of one process with several: each gets the same share of a core.
 */

import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { until } from '../../lib/peers/peer.js';

/** The default of Linux, which containers have too. */
const periodUs = 100_000;

export class CpuQuotas {
  private readonly groups: string[] = [];

  private constructor(
    private readonly root: string,
    private readonly version: 1 | 2,
  ) {}

  /** Returns the reason as text if this machine does not allow it. */
  static async open(): Promise<CpuQuotas | string> {
    try {
      const found = findRoot();
      if (found === null) return 'there is no cgroup controller for CPU time';
      const quotas = new CpuQuotas(found.root, found.version);
      if (found.version === 2) {
        writeFileSync(path.join(found.root, 'cgroup.subtree_control'), '+cpu');
      }
      // Shows whether groups can be created.
      quotas.create(1);
      await quotas.close();
      return quotas;
    } catch (error) {
      return (error as Error).message;
    }
  }

  /** From now on the process gets at most this share of one core. */
  limit(pid: number, share: number): void {
    writeFileSync(path.join(this.create(share), 'cgroup.procs'), String(pid));
  }

  /** Removes the groups. Call it when their processes have ended; the kernel notices it later. */
  async close(): Promise<void> {
    for (const group of this.groups.splice(0)) {
      await until(`${group} to be empty`, async () => {
        rmdirSync(group);
        return true;
      });
    }
  }

  private create(share: number): string {
    const group = path.join(this.root, `tgcache-bench-${process.pid}-${this.groups.length}`);
    mkdirSync(group);
    this.groups.push(group);
    const quotaUs = Math.round(periodUs * share);
    if (this.version === 2) {
      writeFileSync(path.join(group, 'cpu.max'), `${quotaUs} ${periodUs}`);
    } else {
      writeFileSync(path.join(group, 'cpu.cfs_period_us'), String(periodUs));
      writeFileSync(path.join(group, 'cpu.cfs_quota_us'), String(quotaUs));
    }
    return group;
  }
}

function findRoot(): { root: string; version: 1 | 2 } | null {
  if (!existsSync('/proc/mounts')) return null;
  const mounts = readFileSync('/proc/mounts', 'utf8')
    .split('\n')
    .map((line) => line.split(' '));
  for (const [, root, type, options] of mounts) {
    if (root === undefined) continue;
    if (type === 'cgroup' && options!.split(',').includes('cpu')) return { root, version: 1 };
    if (type !== 'cgroup2') continue;
    const controllers = readFileSync(path.join(root, 'cgroup.controllers'), 'utf8');
    if (controllers.trim().split(' ').includes('cpu')) return { root, version: 2 };
  }
  return null;
}
