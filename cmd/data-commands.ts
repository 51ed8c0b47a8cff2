/**
 * Defines the commands `backup`, `log`, `restore` and `recover`. Their code is loaded only when
 * they run, because it includes much of a node.
 */

import { type Command, Option } from 'commander';
import type { NodesOptions } from '../src/admin/local-cluster/named-nodes.js';
import { type JsonOptions, withNodes, withNodesAndJson } from './connection-options.js';
import type { HistoryOptions } from './history.js';
import type { OfflineOptions } from './offline-node.js';
import { wholeNumber } from './option-values.js';
import type { RestoreOptions } from './restore.js';
import { settingOption } from './settings-help.js';
import { addVerbs, type Verb } from './verbs.js';

const backupNotes = `
The backup contains all keys, the users with the hashes of their passwords, and the shared settings.
The user needs the permission to run TGCACHE BACKUP and to read all keys.
'tgcache-node restore' makes a new cluster from it.`;

const shardBackupNotes = `
Writes wait in all shards for a moment, and at most a second. The user needs the permissions for
'tgcache-node backup', and to run TGCACHE SHARD-BACKUP. 'backup check', 'restore' and
'cluster start --restore' take the folder.`;

const restoreNotes = `
The options can also stand in the environment or in the file, as for 'start'. The node is then a new
cluster of one: start it, and let others --join it with empty directories. Nodes of the old cluster
cannot connect to it.`;

const recoverNotes = `
Use it only if so many nodes are lost for good that the others have no leader. Stop the node first.
If several nodes survived, use the one with the newest log: the command shows how far a log goes
before it asks. Delete the directories of the other former members before they start again.`;

const backupVerbs: readonly Verb<NodesOptions & HistoryOptions>[] = [
  {
    name: 'create',
    about: 'write a backup of a running cluster',
    argument: ['FILE', 'the file to write; - for standard output'],
    options: [withNodes],
    notes: backupNotes,
    run: async (file, options) => (await import('./backup.js')).backup(file, options),
  },
  {
    name: 'check',
    about: 'read a backup, and show what is in it',
    argument: ['FILE', "a backup, or the folder of 'shard backup'; - for standard input"],
    options: [],
    run: async (file) => (await import('./backup.js')).check(file),
  },
  {
    name: 'extract',
    about: 'write a backup of an earlier moment from the directory of a stopped node',
    argument: ['FILE', 'the file to write; - for standard output'],
    options: [
      withNodeFiles,
      (verb) =>
        verb.option('--before <INDEX|TIME>', "the first entry to leave out; see 'log list'"),
    ],
    run: async (file, options) => (await import('./history.js')).extract(file, options),
  },
];

export function addDataCommands(program: Command): void {
  const backup = program.command('backup').description('back up a cluster, or check a backup');
  addVerbs(backup, backupVerbs, {
    options: [new Option('--check')],
    verbFor: (file, { check }: { check?: true }) =>
      file === undefined ? null : [check ? 'check' : 'create', file],
  });
  const log = program.command('log').description('inspect the Raft log of a stopped node');
  withNodeFiles(log.command('list').description('show its commands and keys, without values'))
    .option('--command <PATTERN>', 'only these commands, such as flush*')
    .option('--key <PATTERN>', 'only commands that name such a key')
    .option('--from <INDEX>', 'begin at this entry', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .option('--json', 'print a line of JSON for each command')
    .action(async (options: HistoryOptions) => (await import('./history.js')).list(options));
  withNodeFiles(program.command('restore').description('make a new cluster from a backup'))
    .argument('<FILE>', "a backup, or the folder of 'shard backup'; - for standard input")
    .option('--id <ID>', 'id of the node')
    .option('--shard <NAME>', 'which shard of such a folder (default: the shard-name of the node)')
    .option('--yes', 'delete the data in the directory without a question')
    .addHelpText('after', restoreNotes)
    .action(async (file: string, options: RestoreOptions) => {
      const { restore } = await import('./restore.js');
      await restore(file, options);
    });
  const text = 'make one surviving node a new cluster, after the majority was lost';
  withNodeFiles(program.command('recover').description(text))
    .option('--yes', 'do it without a question')
    .addHelpText('after', recoverNotes)
    .action(async (options: OfflineOptions) => {
      const { recover } = await import('./recover.js');
      await recover(options);
    });
}

export function addShardBackup(shard: Command): void {
  withNodesAndJson(shard.command('backup').description('back up all shards at one moment'))
    .argument('<FOLDER>', 'a new or empty folder for the backups and their manifest')
    .addHelpText('after', shardBackupNotes)
    .action(async (folder: string, options: JsonOptions) => {
      const { backUpShards } = await import('./shard-backup.js');
      await backUpShards(folder, options);
    });
}

function withNodeFiles(command: Command): Command {
  return command
    .option('--data-dir <DIR>', 'directory with the data of the node')
    .option('--config <FILE>', 'YAML file with the options and settings of the node')
    .addOption(settingOption('a setting of the node, such as cluster-secret; repeatable'));
}
