/** Backups: those that clients read from a node, and those that it writes on a schedule. */
import { duration } from '../../group/duration.js';
import { finding } from '../../group/findings.js';
import type { Finding } from '../../group/node-reports.js';
import type { Extension, InfoFields } from '../../server/extension.js';
import type { Server } from '../../server/server.js';
import type { FeatureHost } from '../feature.js';
import type { HttpFeature } from '../http/http-feature.js';
import { gauge, type Metric, ofState, secondsOf } from '../http/metric.js';
import { backupCommand } from './backup-command.js';
import { BackupSchedule } from './backup-schedule.js';
import { Backups } from './backups.js';
import { backupAgeMs, lastBackup } from './last-backup.js';

export interface BackupParts extends Extension {
  readonly schedule: BackupSchedule;
  readonly transfers: Backups;
}

export const backups: HttpFeature<BackupParts> = {
  create,
  metrics: ({ server, parts }) => metrics(server, parts.schedule),
};

function create({ server, config, logger }: FeatureHost): BackupParts {
  const { nodeId, group, sharedSettings, report, clock } = server;
  const { dataDir, settings } = config;
  const backups = new Backups({ report, clock });
  const schedule = new BackupSchedule({
    nodeId,
    dataDir,
    settings,
    group,
    report,
    sharedSettings,
    clock,
    logger,
  });
  return {
    schedule,
    transfers: backups,
    subcommands: [backupCommand({ ...server, backups })],
    info: [
      { section: 'Persistence', after: 'module_fork_last_cow_size', fields: () => info(server) },
    ],
    findings: () => findings(server, schedule),
    checks: [() => backups.tick()],
    forget: (client) => backups.forget(client),
    openFiles: () => schedule.start(),
    stop: () => schedule.stop(),
  };
}

/** Describes the newest backup of the cluster. The fields are 0 and -1 if there is none. */
function info({ sharedSettings, clock }: Server): InfoFields {
  const ageMs = backupAgeMs(sharedSettings, clock.wallMs());
  return [
    ['backup_last_time', Math.floor((lastBackup(sharedSettings)?.takenAtMs ?? 0) / 1000)],
    ['backup_age_seconds', Number.isFinite(ageMs) ? Math.floor(ageMs / 1000) : -1],
  ];
}

/**
 * A backup is reported as overdue when it is late by one interval, or by this much if that is
 * longer, which allows time to write it.
 */
const lateMsMin = 600_000;

function findings({ nodeId, clock, stats }: Server, schedule: BackupSchedule): Finding[] {
  const { ageMs, intervalMs, settingError } = schedule;
  if (settingError)
    return [finding('backup', nodeId, `${nodeId} can't write backups: ${settingError}.`)];
  // A node that has never written a backup counts from its start.
  const ms = ageMs === Number.POSITIVE_INFINITY ? clock.wallMs() - stats.startedAtMs : ageMs;
  if (ms === null || ms <= intervalMs + Math.max(intervalMs, lateMsMin)) return [];
  return [finding('backup', nodeId, `${nodeId} hasn't written a backup for ${duration(ms)}.`)];
}

function metrics(server: Server, schedule: BackupSchedule): Metric[] {
  const { sharedSettings, clock } = server;
  return [
    gauge(
      'backup_age_seconds',
      'Age of the newest backup of the cluster. +Inf if there is none.',
      ofState(server, backupAgeMs(sharedSettings, clock.wallMs()) / 1000),
    ),
    gauge(
      'node_backup_age_seconds',
      'Age of the newest backup that this node wrote to backup-dir. +Inf if there is none.',
      secondsOf(schedule.ageMs),
    ),
    gauge(
      'backup_interval_seconds',
      "This node's backup-interval setting.",
      schedule.intervalMs / 1000,
    ),
  ];
}
