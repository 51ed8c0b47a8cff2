/**
 * The built-in health checks that a node runs on itself, and a leader on its cluster. Each returns
 * a finding for every problem that it detects. Features add their own checks.
 */

import { duration } from '../../group/duration.js';
import { finding, unreachable } from '../../group/findings.js';
import type { Group } from '../../group/group.js';
import type { GroupReport } from '../../group/group-report.js';
import type { CertificateFacts, Finding } from '../../group/node-reports.js';
import { canStore } from '../../group/node-status.js';
import { oldestPeer } from '../../levels.js';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { StreamedView } from '../../statemachine/api/keys.js';
import type { MachineUsage } from '../metrics/machine-usage.js';
import type { ServerStats } from '../metrics/stats.js';

export interface CheckedParts {
  readonly nodeId: string;
  readonly group: Group;
  readonly report: GroupReport;
  readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
  readonly stats: ServerStats;
  readonly machineUsage: Pick<MachineUsage, 'disk'>;
  readonly certificates: () => readonly CertificateFacts[];
}

/** A disk with this latency is reported as slow, even if the other nodes' disks are no faster. */
const slowDiskMs = 100;
/** Keys that can't be evicted are reported once they take up this share of a limit. */
const unevictableShareMax = 0.8;
/** A wall clock that differs this much from most other nodes' clocks is reported. */
const clockMsMax = 2000;
/** A follower that is silent for this long counts as unreachable, even if it's still connected. */
const silentMsMax = 3000;
/** A shorter backlog of unapplied entries doesn't explain why a node is lagging. */
const reportedBacklogMsMin = 1000;

/** Reports the first condition that keeps clients waiting, unless another check describes it. */
function service({ nodeId, group }: CheckedParts): Finding[] {
  for (const condition of group.status.conditions) {
    switch (condition) {
      case 'wrongData':
      case 'hungDisk':
      case 'noLeader':
        return [];
      case 'loading':
        return [finding('lagging', nodeId, `${nodeId} is loading its data.`)];
      case 'oldLevel':
        // A node that is still catching up may simply not have reached the entry with the level.
        if (group.isLeader || !group.isCurrent) break;
        return [waitingForLevel(nodeId, group.level)];
      case 'stuck':
      case 'lagging':
        // A node that can't write to its disk gets a finding about the disk instead.
        if (!canStore(group.health.own)) return [];
        return [finding('lagging', nodeId, describeLag(nodeId, group.health.backlogMs))];
      case 'stalled':
        if (!group.isLeader) return [];
        return [
          finding(
            'stalled',
            null,
            "Writes are stalled because the leader can't store them on a majority of the voters.",
          ),
        ];
    }
  }
  return [];
}

function waitingForLevel(nodeId: string, level: number): Finding {
  const cause =
    `${nodeId} can't serve clients, because the cluster is at level ${level} and this release ` +
    `needs level ${oldestPeer.level}.`;
  const remedy =
    `Make sure that every member runs ${oldestPeer.release} or later, and send ` +
    'TGCACHE RAISE-LEVEL to the leader.';
  return finding('lagging', nodeId, cause, remedy);
}

function describeLag(nodeId: string, backlogMs: number): string {
  const cause = `${nodeId} is too far behind to serve clients`;
  if (backlogMs < reportedBacklogMsMin) return `${cause}.`;
  return `${cause}: it applies writes at least ${duration(backlogMs)} after they are committed.`;
}

function leadership({ nodeId, group, report }: CheckedParts): Finding[] {
  // The `loaded` check comes first, so a node that is still loading doesn't report a missing
  // leader.
  if (group.status.failedChecks[0] !== 'leader-known') return [];
  const noLeader = finding('no-leader', nodeId, `${nodeId} can't reach a leader.`);
  const emptied = report.emptiedMajority().join(', ');
  if (emptied === '') return [noLeader];
  const cause = `No leader can be elected, because these voters have lost their data: ${emptied}.`;
  const lost = finding('lost-majority', null, cause);
  return [lost, { ...noLeader, remedy: lost.remedy }];
}

function followers({ group, report, clock }: CheckedParts): Finding[] {
  if (!group.isLeader) return [];
  const statuses = report.memberStatus()?.followers ?? [];
  return group.nodes().flatMap(({ id, connected, lostAt }) => {
    if (!connected) return unreachable(id, lostAt === null ? null : clock.wallMs() - lostAt);
    const silentMs = statuses.find(({ node }) => node === id)?.heardMsAgo ?? 0;
    return silentMs > silentMsMax ? unreachable(id, silentMs) : [];
  });
}

function diskSpeed({ nodeId, group }: CheckedParts): Finding[] {
  const { ailment, diskMs, worstDiskMs } = group.health.own;
  if (ailment === 'hung-disk') {
    const cause =
      `${nodeId}'s disk is hanging: ` + `a write has been pending for ${duration(worstDiskMs)}.`;
    return [finding(ailment, nodeId, cause)];
  }
  if (ailment !== 'slow-disk' && group.health.lastingDiskMs < slowDiskMs) return [];
  return [finding('slow-disk', nodeId, `${nodeId}'s disk is slow: writes take ${diskMs} ms.`)];
}

function processSpeed({ nodeId, group, stats }: CheckedParts): Finding[] {
  const { ailment, pausedPercent } = group.health.own;
  if (ailment === 'pauses') {
    const cause = `${nodeId}'s process is paused ${pausedPercent}% of the time.`;
    return [finding(ailment, nodeId, cause)];
  }
  if (!stats.loopDelay.isOftenLate) return [];
  return [
    finding('overloaded', nodeId, `${nodeId} is overloaded: its event loop is often delayed.`),
  ];
}

/** Reports keys that can't be evicted, once they are close to filling the cache. */
export function checkKeyspace({ group }: Pick<CheckedParts, 'group'>): Finding[] {
  if (!group.isLeader) return [];
  if (!group.isFull) return unevictableKeys(group.keyspace());
  const { maxkeys, size } = group.keyspace();
  const what = maxkeys > 0 && size >= maxkeys ? 'The key limit has been reached' : 'Memory is full';
  return [
    finding('memory-full', null, `${what} and no keys can be evicted, so writes are rejected.`),
  ];
}

/** Warns before writes fail, as they will once these keys have reached a limit. */
function unevictableKeys(keyspace: StreamedView): Finding[] {
  if (keyspace.isReleased) return [];
  const { unevictable, maxmemory, maxkeys, protectedBytes, protectedKeys, policy } = keyspace;
  const ofMemory = maxmemory === 0 ? 0 : unevictable.bytes / maxmemory;
  const ofKeys = maxkeys === 0 ? 0 : unevictable.keys / maxkeys;
  const [share, limit, isMostlyProtected] =
    ofMemory >= ofKeys
      ? [ofMemory, 'maxmemory', 2 * protectedBytes > unevictable.bytes]
      : [ofKeys, 'maxkeys', 2 * protectedKeys > unevictable.keys];
  if (share < unevictableShareMax) return [];
  const why = isMostlyProtected ? 'Most are protected' : `The policy is ${policy}`;
  const cause =
    `Keys that can't be evicted take up ${Math.floor(100 * share)}% of ${limit}, and writes ` +
    `fail when no more fit. ${why}.`;
  const found = finding('unevictable-keys', null, cause);
  const remedy = 'Check for queues that nobody reads, shorten keep-prefixes, or raise the limit.';
  return [isMostlyProtected ? { ...found, remedy } : found];
}

function memoryLimit({ nodeId, report }: CheckedParts): Finding[] {
  const { warning } = report.memory.facts();
  return warning === null
    ? []
    : [finding('memory-limit', nodeId, `${nodeId} doesn't have enough memory.`)];
}

function diskSpace({ nodeId, group, machineUsage: { disk } }: CheckedParts): Finding[] {
  const { isFull, isMajorityFull } = group.health.space;
  if (isFull) {
    const effect = isMajorityFull ? ', so writes that add data are rejected' : '';
    return [finding('full-disk', nodeId, `${nodeId}'s disk is full${effect}.`)];
  }
  if (disk === null || disk.freeBytes * 100 >= disk.totalBytes * limits.freeDiskPercentMin)
    return [];
  const percent = Math.floor((100 * disk.freeBytes) / disk.totalBytes);
  return [finding('full-disk', nodeId, `${nodeId}'s disk has only ${percent}% free space.`)];
}

function certificate({ nodeId, certificates, clock }: CheckedParts): Finding[] {
  const due = certificates().filter(({ isDue }) => isDue);
  if (due.length === 0) return [];
  const leftMs = Math.min(...due.map(({ expiresAtMs }) => expiresAtMs)) - clock.wallMs();
  const when = leftMs > 0 ? `expires in ${duration(leftMs)}` : 'has expired';
  return [finding('certificate', nodeId, `One of ${nodeId}'s certificates ${when}.`)];
}

function wallClock({ nodeId, report }: CheckedParts): Finding[] {
  const aheadMs = report.raftNumbers().clockAheadMs;
  if (Math.abs(aheadMs) < clockMsMax) return [];
  const how = `${duration(Math.abs(aheadMs))} ${aheadMs > 0 ? 'fast' : 'slow'}`;
  return [finding('clock', nodeId, `${nodeId}'s clock is ${how}.`)];
}

const checks = [
  leadership,
  service,
  followers,
  diskSpeed,
  processSpeed,
  checkKeyspace,
  memoryLimit,
  diskSpace,
  certificate,
  wallClock,
];

export function runChecks(parts: CheckedParts): Finding[] {
  return checks.flatMap((check) => check(parts));
}
