/**
 * TGCACHE BACKUP, with which a client reads a backup of the whole state. `tgcache-node backup` uses
 * it.
 */

import type { Group } from '../../group/group.js';
import { changeRefusal, refusalText } from '../../group/refusals.js';
import type { SharedSettings } from '../../group/shared-settings.js';
import type { Args } from '../../resp/args.js';
import type { SecurityLog } from '../../server/acl/security-log.js';
import type { Client } from '../../server/clients/client.js';
import type { CommandTable } from '../../server/command-table.js';
import { type LocalSpec, local, type Outcome } from '../../server/local-spec.js';
import { noKeys } from '../../statemachine/api/specs.js';
import type { Backups } from './backups.js';
import { recordBackup } from './last-backup.js';

export interface BackupCommandParts {
  readonly group: Group;
  readonly sharedSettings: SharedSettings;
  readonly table: CommandTable;
  readonly backups: Backups;
  readonly securityLog: SecurityLog;
}

export const needsAllKeys =
  'NOPERM a backup contains all data: the user needs the permission to read all keys (~*)';
export const tooManyBackups =
  'ERR other clients read backups from this node: try again later, or use another node';
/** The error for NEXT or DONE without a backup in progress. */
export const notBegun =
  'ERR no backup was begun on this connection, or its client was silent for too long';

export function backupCommand(parts: BackupCommandParts): LocalSpec {
  return local(
    'backup',
    3,
    {
      group: 'server',
      acl: ['admin', 'slow', 'dangerous'],
      flags: ['admin', 'noscript', 'no_multi', 'skip_slowlog'],
      since: '7.2.4',
      summary: 'Reads a backup of all keys, users and shared settings, one piece at a time.',
      syntax: '<START | NEXT | DONE>',
    },
    (client, args, reply) => {
      if (!client.user.readsAll(parts.table.named('tgcache|backup')!)) {
        return reply.error(needsAllKeys);
      }
      return run(parts, client, args) ?? reply.error('ERR syntax error. Try TGCACHE HELP.');
    },
  );
}

function run(parts: BackupCommandParts, client: Client, args: Args): Outcome {
  if (args.is(2, 'START')) return start(parts, client, args);
  if (args.is(2, 'NEXT')) return next(parts, client);
  return args.is(2, 'DONE') ? done(parts, client, args) : undefined;
}

/** The backup contains everything that was acknowledged before this command. */
async function start(parts: BackupCommandParts, client: Client, args: Args) {
  const { group, backups, securityLog } = parts;
  if (!backups.hasRoomFor(client)) return client.reply.error(tooManyBackups);
  if (!(await group.catchUp())) {
    return client.reply.error(refusalText('no-leader', group, { keys: noKeys }, args));
  }
  backups.begin(client);
  securityLog.record('export-started', client, { by: 'backup' });
  client.reply.ok();
}

/**
 * Replies with the next piece, an empty string if it isn't ready yet, or nil after the last one.
 */
async function next({ backups }: BackupCommandParts, client: Client): Promise<void> {
  const piece = await backups.next(client);
  if (piece === undefined) client.reply.error(notBegun);
  else if (piece === null) client.reply.nil();
  else if (piece === 'wait') client.reply.text('');
  else client.reply.bulk(piece, 0, piece.length);
}

/** The client has stored the backup. */
async function done(parts: BackupCommandParts, client: Client, args: Args): Promise<void> {
  const backup = await parts.backups.end(client);
  if (backup === null) return client.reply.error(notBegun);
  const outcome = await recordBackup(parts.sharedSettings, backup);
  if (outcome === null) client.reply.ok();
  else client.reply.error(changeRefusal(outcome, parts.group, args));
}
