/** The facts that this node reports about itself for the overview of the cluster. */

import type { Group } from '../../group/group.js';
import type { GroupReport } from '../../group/group-report.js';
import type { CertificateFacts, NodeFacts } from '../../group/node-reports.js';
import type { SharedSettings } from '../../group/shared-settings.js';
import { overallResult, parseVerification, verificationSetting } from '../../group/verification.js';
import type { Clock } from '../../ports.js';
import { residentBytes } from '../../runtime/memory-sizes.js';
import type { Diagnosis } from '../../server/diagnosis/diagnosis.js';
import type { MachineUsage } from '../../server/metrics/machine-usage.js';
import type { ServerStats } from '../../server/metrics/stats.js';
import type { SettingsAccess } from '../../settings/settings-access.js';
import { version } from '../../version.js';

interface NodeFactsParts {
  readonly report: GroupReport;
  readonly group: Pick<Group, 'health'>;
  readonly sharedSettings: Pick<SharedSettings, 'clusterSetting'>;
  readonly extensions: { readonly usedBytes: number };
  readonly diagnosis: Diagnosis;
  readonly stats: ServerStats;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly settings: SettingsAccess;
  readonly machineUsage: MachineUsage;
  readonly certificates: () => readonly CertificateFacts[];
}

export function nodeFacts(parts: NodeFactsParts, backupAgeMs: number | null): NodeFacts {
  const { report, stats, clock, settings, machineUsage } = parts;
  const { keys, usedBytes } = report.keyspaceInfo();
  const readsOld = settings.redisValue('replica-reads') === 'local';
  const loading = report.loadingInfo();
  const upMs = clock.wallMs() - stats.startedAtMs;
  const last = parseVerification(
    parts.sharedSettings.clusterSetting(verificationSetting),
    report.clusterId,
  );
  const verification = last && {
    result: overallResult(last),
    ageMs: Math.max(0, clock.wallMs() - last.atMs),
  };
  return {
    standing: report.memberStatus(),
    version,
    upMs,
    keys,
    usedBytes: usedBytes + parts.extensions.usedBytes,
    residentBytes: residentBytes(),
    cpuShare: machineUsage.cpuShare,
    disk: machineUsage.disk,
    storage: parts.settings.redisValue('storage') ?? '',
    certificates: parts.certificates(),
    clockAheadMs: report.raftNumbers().clockAheadMs,
    backupAgeMs: backupAgeMs === Number.POSITIVE_INFINITY ? upMs : backupAgeMs,
    loaded: loading === null ? null : loading.loadedBytes / Math.max(1, loading.totalBytes),
    oldReadsMsMax: readsOld ? Number(settings.redisValue('max-staleness-ms')) : null,
    receivedBytes: report.receivedBytes(),
    lease: report.leases(),
    memory: report.memory.facts(),
    health: parts.group.health.own,
    notices: parts.diagnosis.notices(),
    findings: parts.diagnosis.problems(),
    ...(verification && { verification }),
  };
}
