/**
 * SAVE, BGSAVE, BGREWRITEAOF and LASTSAVE. Acknowledged writes are on the disk even without these
 * commands. They write a snapshot of this node, after which its log can be shortened.
 */

import type { Group } from '../../group/group.js';
import type { GroupReport } from '../../group/group-report.js';
import { refusalText } from '../../group/refusals.js';
import type { SharedSettings } from '../../group/shared-settings.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { noKeys } from '../../statemachine/api/specs.js';
import type { Client } from '../clients/client.js';
import { type LocalSpec, local, type Outcome } from '../local-spec.js';
import type { ServerStats } from '../metrics/stats.js';

export interface PersistenceCommandParts {
  readonly group: Group;
  readonly sharedSettings: SharedSettings;
  readonly report: GroupReport;
  readonly stats: ServerStats;
  readonly logRewrite: LogRewrite;
}

const shared = {
  group: 'server',
  acl: ['admin', 'slow', 'dangerous'],
  flags: ['admin', 'noscript', 'no_async_loading'],
} as const;

export function persistenceCommands(parts: PersistenceCommandParts): LocalSpec[] {
  const rewrite = parts.logRewrite;
  return [
    local(
      'lastsave',
      1,
      {
        ...shared,
        acl: ['admin', 'fast', 'dangerous'],
        flags: ['loading', 'stale', 'fast'],
        summary: 'Returns when this node last saved a snapshot, or else started, in Unix seconds.',
      },
      (_client, _args, reply) => reply.integer(lastSaveSeconds(parts)),
    ),
    local(
      'save',
      1,
      {
        ...shared,
        flags: [...shared.flags, 'no_multi'],
        summary: 'Writes a snapshot of this node and waits for it.',
      },
      (client, args, reply) => save(parts, client, args, reply),
    ),
    local(
      'bgsave',
      -1,
      {
        ...shared,
        summary: 'Starts a snapshot of this node in the background.',
        syntax: '[SCHEDULE]',
      },
      (client, args, reply) => saveLater(parts, rewrite, client, args, reply),
    ),
    local(
      'bgrewriteaof',
      1,
      {
        ...shared,
        summary:
          "Starts a snapshot of this node, in place of Redis's rewrite of its append-only file.",
      },
      (client, args, reply) => rewriteLog(parts, rewrite, client, args, reply),
    ),
  ];
}

/** As in Redis, the start of the server counts as a save. */
export function lastSaveSeconds({ report, stats }: PersistenceCommandParts): number {
  return Math.floor((report.snapshotInfo().lastAtMs ?? stats.startedAtMs) / 1000);
}

/** Returns the reason why no snapshot can be started. */
function refusal(
  { group, report, sharedSettings }: PersistenceCommandParts,
  args: Args,
  what: string,
): string {
  if (report.snapshotInfo().currentMs >= 0) return `ERR ${what} already in progress`;
  const why = sharedSettings.settingsKnown === 'loading' ? 'loading' : 'no-leader';
  return refusalText(why, group, { keys: noKeys }, args);
}

function save(
  parts: PersistenceCommandParts,
  client: Client,
  args: Args,
  reply: ReplySink,
): Outcome {
  const taken = parts.report.takeSnapshot();
  if (taken === null) return reply.error(refusal(parts, args, 'Background save'));
  return Promise.all([taken, parts.report.dropUndo()]).then(([isSaved, isDropped]) => {
    if (isSaved && isDropped) client.reply.ok();
    else if (isSaved)
      client.reply.error('ERR flushed keys could not be deleted: see the log of this node');
    else client.reply.error('ERR the snapshot could not be written: see the log of this node');
  });
}

/**
 * Returns the reply's last word. Inside MULTI, Redis says `scheduled`, as it waits for EXEC to end.
 */
function begun(client: Client): string {
  return client.session.queued === null ? 'started' : 'scheduled';
}

/** The state of BGREWRITEAOF, which INFO shows. */
export interface LogRewrite {
  isRunning: boolean;
  /** True if a BGSAVE is scheduled to follow it. */
  savesNext: boolean;
}

function saveLater(
  parts: PersistenceCommandParts,
  rewrite: LogRewrite,
  client: Client,
  args: Args,
  reply: ReplySink,
): void {
  const canWait = args.count === 2 && args.is(1, 'SCHEDULE');
  if (args.count > 1 && !canWait) return reply.error('ERR syntax error');
  if (parts.report.takeSnapshot() !== null) {
    return reply.simple(`Background saving ${begun(client)}`);
  }
  if (!rewrite.isRunning) return reply.error(refusal(parts, args, 'Background save'));
  if (!canWait) {
    return reply.error(
      "ERR Another child process is active (AOF?): can't BGSAVE right now. This node is already " +
        'writing a snapshot; BGSAVE SCHEDULE queues another one.',
    );
  }
  rewrite.savesNext = true;
  reply.simple('Background saving scheduled');
}

/**
 * Implements BGREWRITEAOF. The log corresponds to the append-only file of Redis, and a snapshot
 * replaces the part that it covers.
 */
function rewriteLog(
  parts: PersistenceCommandParts,
  rewrite: LogRewrite,
  client: Client,
  args: Args,
  reply: ReplySink,
): void {
  const { report } = parts;
  const what = 'Background append only file rewriting';
  const taken = report.takeSnapshot();
  if (taken === null) {
    // The snapshot that is already being written shortens the log as well.
    const isInProgress = report.snapshotInfo().currentMs >= 0 && !rewrite.isRunning;
    return isInProgress
      ? reply.simple(`${what} scheduled`)
      : reply.error(refusal(parts, args, what));
  }
  rewrite.isRunning = true;
  taken.then(() => {
    rewrite.isRunning = false;
    if (rewrite.savesNext) report.takeSnapshot();
    rewrite.savesNext = false;
  });
  reply.simple(`${what} ${begun(client)}`);
}
