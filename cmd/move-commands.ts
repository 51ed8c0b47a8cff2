/**
 * Defines the `import` and `export` commands and their subcommands. The implementations are loaded
 * lazily, because they pull in much of the server.
 */

import { type Command, InvalidArgumentError } from 'commander';
import type { DatabaseMove } from '../src/move/import/choice.js';
import { type TargetName, targetNamed, versionNames } from '../src/move/rdb/targets.js';
import { withNodes } from './connection-options.js';
import type { ExportOptions } from './export.js';
import type { ImportOptions } from './import.js';
import { size } from './option-values.js';
import { addVerbs, type Verb } from './verbs.js';

const fileNotes = `
Existing keys are not overwritten. The exit code is 1 if any key already existed or could not be
imported. If an import is interrupted, run it again with --replace.`;

const followNotes = `
The import copies all keys and then follows every change, until you press Ctrl-C or switch over
with the command that it prints. To resume an import, run the same command again.`;

const exportNotes = `
The file is a point-in-time copy of all keys and functions. Later server versions can read it too,
and Valkey can read files written for redis7.0. To load it, set it as redis-server's dbfilename and
start the server without an append-only file. This command needs as much memory as a node, and the
same permissions as 'tgcache-node backup'.`;

const serveNotes = `
After REPLICAOF, the server receives all keys and then every change. WAIT 1 0 on this port returns
1 once the server has caught up.`;

const moduleChoices = '+json or +bloom adds a module, and -json or -bloom removes it';
const targetChoices = `${versionNames.join(', ')}; ${moduleChoices}`;
const url = 'the server, as redis://USER:PASSWORD@HOST:PORT; rediss:// for TLS';

function targetName(text: string): TargetName {
  if (targetNamed(text) === null) throw new InvalidArgumentError(`Choose ${targetChoices}.`);
  return text as TargetName;
}

/**
 * Parses one --db value, which imports database FROM into database TO, and appends it to the values
 * of the earlier --db flags (`before`).
 */
function databaseMove(text: string, before: readonly DatabaseMove[]): readonly DatabaseMove[] {
  const [, from, to = from] = /^(\d+)(?::(\d+))?$/.exec(text) ?? [];
  if (from === undefined)
    throw new InvalidArgumentError('It must be a number, or a pair of numbers such as 2:0.');
  return [...before, [Number(from), Number(to)]];
}

/** Adds the options that select which keys to import. */
const withChoice = (command: Command) =>
  command
    .optionsGroup('Which keys:')
    .option('--match <PATTERN>', 'only keys that match this KEYS-style pattern')
    .option('--db <FROM[:TO]>', 'only this database; repeatable', databaseMove, []);

const withCopying = (command: Command) =>
  command
    .optionsGroup('How to copy:')
    .option('--replace', 'overwrite existing keys')
    .option('--rate <SIZE>', 'maximum bytes per second, such as 5mb', size(1, 2 ** 40))
    .option('--yes', "import even if the cluster's settings would change or evict the keys");

const withSource = (command: Command) =>
  command
    .optionsGroup('TLS for the source server:')
    .option(
      '--source-cacert <FILE>',
      'CA certificate for verifying the server (default: the CAs that Node.js trusts)',
    )
    .option('--source-cert <FILE>', 'client certificate')
    .option('--source-key <FILE>', 'private key for the client certificate')
    .option(
      '--source-sni <NAME>',
      "name to expect in the server's certificate (default: the host)",
    );

const withCluster = (command: Command) => withNodes(command.optionsGroup('The cluster:'));

const withAllShards = (command: Command) =>
  command.option('--all-shards', 'export all shards at the same point in time');

/**
 * Adds the options of `import follow`. "The switch" is its last step, in which the source server
 * hands over to the cluster with FAILOVER, and the clients move there too.
 */
const withFollowing = (command: Command) =>
  command
    .option(
      '--state <FILE>',
      'progress file for resuming the import (default: in the current directory)',
    )
    .option(
      '--no-psync',
      'follow keyspace notifications, for servers that do not allow replication',
    )
    .optionsGroup('The switch:')
    .option(
      '--listen <HOST:PORT>',
      'address at which the server reaches its new master during the switch',
    )
    .option(
      '--listen-password <TEXT>',
      'password that the server sends there as masterauth (default: random; none on loopback)',
    )
    .option('--accept-loss', 'print the switch commands even if the cluster is missing data');

const withTarget = (usual: string) => (command: Command) =>
  command.option(
    '--for <VERSION>',
    `the oldest server version that must read the keys: ${targetChoices} (default: ${usual})`,
    targetName,
  );

const withServing = (command: Command) =>
  command
    .option(
      '--listen-password <TEXT>',
      'password that the server sends as masterauth (default: the one used for the nodes)',
    )
    .option(
      '--backlog <SIZE>',
      'size of the buffer of recent changes (default: 256m)',
      // The size may be from 16 MB to 100 GB, and a number without a unit means MB.
      size(16e6, 100e9, 1e6),
    );

const importVerbs: readonly Verb<ImportOptions>[] = [
  {
    name: 'file',
    about: 'import keys from a JSON, CSV or RDB file (Redis or Valkey)',
    argument: ['FILE', 'the file; - for standard input'],
    options: [withChoice, withCopying, withCluster],
    notes: fileNotes,
    run: async (file, options) => (await import('./import.js')).importFromFile(file, options),
  },
  {
    name: 'check',
    about: 'summarize an RDB file, and show what an import would skip',
    argument: ['FILE', 'the file; - for standard input'],
    options: [withChoice],
    run: async (file, options) => (await import('./import.js')).checkFile(file, options),
  },
  {
    name: 'follow',
    about: "copy a running server's keys, and follow its changes until clients switch over",
    argument: ['URL', url],
    options: [withChoice, withCopying, withFollowing, withSource, withCluster],
    notes: followNotes,
    run: async (text, options) => (await import('./import-server.js')).followServer(text, options),
  },
  {
    name: 'compare',
    about: 'compare a running server with the cluster',
    argument: ['URL', url],
    options: [withChoice, withSource, withCluster],
    run: async (text, options) => (await import('./import-server.js')).compareServer(text, options),
  },
];

const exportVerbs: readonly Verb<ExportOptions>[] = [
  {
    name: 'file',
    about: 'write all keys to an RDB file',
    argument: ['FILE', 'the file to write; - for standard output'],
    options: [withTarget('redis7.0'), withAllShards, withCluster],
    notes: exportNotes,
    run: async (file, options) => (await import('./export.js')).exportFile(file, options),
  },
  {
    name: 'serve',
    about: 'let a running server replicate from the cluster',
    argument: ['HOST:PORT', 'the address to listen on'],
    options: [withTarget('the version that the server reports'), withServing, withCluster],
    notes: serveNotes,
    run: async (address, options) => (await import('./export.js')).serveKeys(address, options),
  },
];

export function addMoveCommands(program: Command): void {
  const importing = program
    .command('import')
    .description('import keys from a file or from a running Redis or Valkey server');
  addVerbs(importing, importVerbs);
  const exporting = program.command('export').description('export all keys to Redis or Valkey');
  addVerbs(exporting, exportVerbs);
}
