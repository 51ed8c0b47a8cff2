/**
 * Defines the commands `import` and `export`, with a verb for each job. Their code is loaded only
 * when they run, because it includes much of a node.
 */

import { type Command, InvalidArgumentError, Option } from 'commander';
import { CommandError } from '../src/admin/command-error.js';
import type { DatabaseMove } from '../src/move/import/choice.js';
import { type TargetName, targetNamed, versionNames } from '../src/move/rdb/targets.js';
import { isSource } from '../src/move/source/source-url.js';
import { withNodes } from './connection-options.js';
import type { ExportOptions } from './export.js';
import type { ImportOptions } from './import.js';
import { size } from './option-values.js';
import { addVerbs, type Verb } from './verbs.js';

const fileNotes = `
Keys that exist already are kept. The exit code is 1 if any key was kept or could not be imported.
An import that was interrupted can be repeated with --replace.`;

const followNotes = `
All keys are copied, and then every change, until Ctrl-C or until the server hands over by the
command that is printed. To continue, run the same command again.`;

const exportNotes = `
The file contains all keys and functions at one moment. Later versions read it too, and Valkey also
reads files for redis7.0. To load it, name it as the dbfilename of redis-server, and start that
without an append-only file. The command needs as much memory as a node, and the same permissions as
'tgcache-node backup'.`;

const serveNotes = `
A server gets all keys after REPLICAOF, and then every change. WAIT 1 0 at this port returns 1 when
it has everything.`;

const moduleChoices = '+json or +bloom adds a module, and -json or -bloom takes it away';
const targetChoices = `${versionNames.join(', ')}; ${moduleChoices}`;
const url = 'the server, as redis://USER:PASSWORD@HOST:PORT; rediss:// for TLS';

function targetName(text: string): TargetName {
  if (targetNamed(text) === null) throw new InvalidArgumentError(`Choose ${targetChoices}.`);
  return text as TargetName;
}

/** Parses the value of --db. */
function databaseMove(text: string, before: readonly DatabaseMove[]): readonly DatabaseMove[] {
  const [, from, to = from] = /^(\d+)(?::(\d+))?$/.exec(text) ?? [];
  if (from === undefined) throw new InvalidArgumentError('It must be a number, or two as in 2:0.');
  return [...before, [Number(from), Number(to)]];
}

const withChoice = (command: Command) =>
  command
    .optionsGroup('Which keys:')
    .option('--match <PATTERN>', 'only keys that match, as in KEYS')
    .option('--db <FROM[:TO]>', 'only this database; repeatable', databaseMove, []);

const withCopying = (command: Command) =>
  command
    .optionsGroup('How to copy:')
    .option('--replace', 'replace keys that exist already')
    .option('--rate <SIZE>', 'maximum per second, such as 5mb', size(1, 2 ** 40))
    .option('--yes', 'import also if settings of the cluster change or evict the keys');

const withSource = (command: Command) =>
  command
    .optionsGroup('TLS of the server:')
    .option('--source-cacert <FILE>', 'its CA (default: those that Node.js trusts)')
    .option('--source-cert <FILE>', 'client certificate')
    .option('--source-key <FILE>', 'its private key')
    .option('--source-sni <NAME>', 'name in its certificate (default: the host)');

const withCluster = (command: Command) => withNodes(command.optionsGroup('The cluster:'));

const withAllShards = (command: Command) =>
  command.option('--all-shards', 'write the keys of all shards, as they are at one moment');

const withFollowing = (command: Command) =>
  command
    .option('--state <FILE>', 'keeps the progress, to continue (default: in the current folder)')
    .option('--no-psync', 'follow the events of a server that does not let others replicate')
    .optionsGroup('The switch:')
    .option('--listen <HOST:PORT>', 'where the server finds its new master')
    .option('--listen-password <TEXT>', 'what it sends there as masterauth (default: a new one)')
    .option('--accept-loss', 'print the switch also if the cluster lacks something');

const withTarget = (usual: string) => (command: Command) =>
  command.option(
    '--for <VERSION>',
    `the oldest server that reads the keys: ${targetChoices} (default: ${usual})`,
    targetName,
  );

const withServing = (command: Command) =>
  command
    .option('--listen-password <TEXT>', 'what it sends as masterauth (default: as for the nodes)')
    .option(
      '--backlog <SIZE>',
      'newest changes that are kept for it (default: 256m)',
      size(16e6, 100e9, 1e6),
    );

const importVerbs: readonly Verb<ImportOptions>[] = [
  {
    name: 'file',
    about: 'copy the keys of a file: RDB of Redis or Valkey, JSON or CSV',
    argument: ['FILE', 'the file; - for standard input'],
    options: [withChoice, withCopying, withCluster],
    notes: fileNotes,
    run: async (file, options) => (await import('./import.js')).importFromFile(file, options),
  },
  {
    name: 'check',
    about: 'show what is in an RDB file, and what would be left out',
    argument: ['FILE', 'the file; - for standard input'],
    options: [withChoice],
    run: async (file, options) => (await import('./import.js')).checkFile(file, options),
  },
  {
    name: 'follow',
    about: 'copy the keys and changes of a running server, until its clients switch',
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
    about: 'let a running server replicate from a port',
    argument: ['HOST:PORT', 'the address to listen on'],
    options: [withTarget('what the server says'), withServing, withCluster],
    notes: serveNotes,
    run: async (address, options) => (await import('./export.js')).serveKeys(address, options),
  },
];

export function addMoveCommands(program: Command): void {
  const importing = program
    .command('import')
    .description('copy the keys of a file, or of a running Redis or Valkey');
  addVerbs(importing, importVerbs, {
    options: [new Option('--check'), new Option('--compare')],
    verbFor: (argument, { check, compare }: { check?: true; compare?: true }) => {
      if (argument === undefined) return null;
      if (check) return ['check', argument];
      return [compare ? 'compare' : isSource(argument) ? 'follow' : 'file', argument];
    },
  });
  const exporting = program.command('export').description('copy all keys to Redis or Valkey');
  addVerbs(exporting, exportVerbs, {
    options: [new Option('--listen <HOST:PORT>')],
    verbFor: (file, { listen }: { listen?: string }) => {
      if (listen === undefined) return file === undefined ? null : ['file', file];
      if (file === undefined) return ['serve', listen];
      throw new CommandError('name either a file or a port to --listen on', 2);
    },
  });
}
