/**
 * Defines the commands `backup`, `log`, `restore`, `recover` and `shard backup`. Their
 * implementations are loaded lazily, because they pull in much of the server.
 */

import type { Command } from 'commander';
import type { NodesOptions } from '../src/admin/local-cluster/named-nodes.js';
import { type JsonOptions, withNodes, withNodesAndJson } from './connection-options.js';
import type { HistoryOptions } from './history.js';
import type { OfflineOptions } from './offline-node.js';
import { wholeNumber } from './option-values.js';
import type { RestoreOptions } from './restore.js';
import { settingOption } from './settings-help.js';
import { addVerbs, type Verb } from './verbs.js';

const backupNotes = `
The backup contains all keys, the users and their password hashes, and the shared settings.
You need permission to run TGCACHE BACKUP and to read all keys.
Use 'tgcache-node restore' to create a new cluster from the backup.`;

const shardBackupNotes = `
Writes are paused briefly in all shards, never for more than a second. You need the same permissions
as for 'tgcache-node backup', plus TGCACHE SHARD-BACKUP. You can pass the resulting directory to
'backup check', 'restore' and 'cluster start --restore'.`;

const restoreNotes = `
As with 'start', options can also come from the environment or the configuration file. The restored
node forms a new single-node cluster. Start it, then add nodes with --join and empty data
directories. Nodes from the old cluster cannot connect to it.`;

const recoverNotes = `
Use this command only if so many nodes are permanently lost that the rest cannot elect a leader.
Stop the node first. If several nodes survived, choose the one with the newest log; the command
shows where the log ends before asking for confirmation. Delete the other former members' data
directories before you start them again.`;

const backupVerbs: readonly Verb<NodesOptions & HistoryOptions>[] = [
  {
    name: 'create',
    about: 'back up a running cluster',
    argument: ['FILE', 'the file to write; - for standard output'],
    options: [withNodes],
    notes: backupNotes,
    run: async (file, options) => (await import('./backup.js')).backup(file, options),
  },
  {
    name: 'check',
    about: 'verify a backup and summarize its contents',
    argument: ['FILE', "a backup file or a 'shard backup' directory; - for standard input"],
    options: [],
    run: async (file) => (await import('./backup.js')).check(file),
  },
  {
    name: 'extract',
    about: "create a point-in-time backup from a stopped node's data directory",
    argument: ['FILE', 'the file to write; - for standard output'],
    options: [
      withNodeLog,
      (verb) =>
        verb.option('--before <INDEX|TIME>', "the first entry to leave out; see 'log list'"),
    ],
    run: async (file, options) => (await import('./history.js')).extract(file, options),
  },
];

export function addDataCommands(program: Command): void {
  const backup = program.command('backup').description('back up a cluster, or check a backup');
  addVerbs(backup, backupVerbs);
  const log = program.command('log').description("inspect a stopped node's Raft log");
  withNodeLog(
    log.command('list').description('list the logged commands and their keys, without values'),
  )
    .option('--command <PATTERN>', 'show only matching commands, such as flush*')
    .option('--key <PATTERN>', 'show only commands on matching keys')
    .option('--from <INDEX>', 'start at this entry', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .option('--json', 'print one line of JSON per command')
    .action(async (options: HistoryOptions) => (await import('./history.js')).list(options));
  withNodeFiles(program.command('restore').description('create a new cluster from a backup'))
    .argument('<FILE>', "a backup file or a 'shard backup' directory; - for standard input")
    .option('--id <ID>', 'node id')
    .option(
      '--shard <NAME>',
      "shard to restore from a 'shard backup' directory (default: the node's shard-name)",
    )
    .option('--yes', 'delete existing data in the directory without asking')
    .addHelpText('after', restoreNotes)
    .action(async (file: string, options: RestoreOptions) => {
      const { restore } = await import('./restore.js');
      await restore(file, options);
    });
  const text = 'turn a surviving node into a new cluster after losing the majority';
  withNodeLog(program.command('recover').description(text))
    .option('--yes', 'do not ask for confirmation')
    .addHelpText('after', recoverNotes)
    .action(async (options: OfflineOptions) => {
      const { recover } = await import('./recover.js');
      await recover(options);
    });
}

export function addShardBackup(shard: Command): void {
  withNodesAndJson(
    shard.command('backup').description('back up all shards at the same point in time'),
  )
    .argument('<FOLDER>', 'a new or empty directory for the backups and their manifest')
    .addHelpText('after', shardBackupNotes)
    .action(async (directory: string, options: JsonOptions) => {
      const { backUpShards } = await import('./shard-backup.js');
      await backUpShards(directory, options);
    });
}

function withNodeFiles(command: Command): Command {
  return command
    .option('--data-dir <DIR>', "the node's data directory")
    .option('--config <FILE>', "YAML file with the node's options and settings")
    .addOption(settingOption('a node setting, such as cluster-secret; repeatable'));
}

function withNodeLog(command: Command): Command {
  return withNodeFiles(command).option(
    '--accept-shorter-log',
    'continue if the log has lost its last entries, such as in a power failure',
  );
}
