/** Defines the commands `tgcache-node relay ...`, which let PostgreSQL invalidate cached values. */
import type { Command } from 'commander';
import { urlsIn } from '../src/admin/client/login.js';
import { CommandError } from '../src/admin/command-error.js';
import type { NodesOptions } from '../src/admin/local-cluster/named-nodes.js';
import type { Target } from '../src/relay/commands.js';
import { DATABASES_MAX } from '../src/statemachine/api/keys.js';
import { anyShardOf, withNodes } from './connection-options.js';
import { wholeNumber } from './option-values.js';
import { StopSignals } from './stop-signals.js';
import { print, say } from './terminal.js';

interface PrefixOptions extends NodesOptions {
  readonly prefix: readonly string[];
  readonly db?: number;
}

interface RunOptions extends PrefixOptions {
  readonly maxLag: string;
  readonly manualInvalidation?: true;
  readonly clear?: true;
}

interface PairOptions extends PrefixOptions {
  readonly clear?: true;
}

/** No other command needs the client library, or the packages `pg` and `redis`. */
const load = () => import('../src/relay/commands.js');

const urlNote = '\nDATABASE_URL specifies the PostgreSQL database, as postgres://USER@HOST/NAME.';

export function addRelayCommands(program: Command): void {
  const relay = program.command('relay').description('let PostgreSQL invalidate cached values');
  relay
    .command('install')
    .description('create or upgrade the outbox in PostgreSQL')
    .option('--print', 'print the SQL for a migration, without connecting')
    .addHelpText('after', urlNote)
    .action(install);
  withPrefixes(relay.command('run').description("apply PostgreSQL's invalidations until stopped"))
    .option('--max-lag <DURATION>', 'how far the relay may fall behind before reads miss', '5s')
    .option('--manual-invalidation', 'the application calls tgcache_invalidate, and needs no watch')
    .option('--clear', 'has no effect: use relay pair --clear')
    .addHelpText('after', urlNote)
    .action(run);
  withPrefixes(relay.command('pair').description('pair a prefix with a new database or address'))
    .option('--clear', 'allow deleting the keys that a new prefix already has')
    .addHelpText('after', urlNote)
    .action(pair);
  withPrefixes(
    relay.command('retire').description("delete a prefix's keys and remove its deadline"),
  ).action(async (options: PrefixOptions) => (await load()).retire(targetOf(options, print)));
}

function withPrefixes(command: Command): Command {
  return withNodes(command)
    .requiredOption('--prefix <TEXT...>', 'key prefixes that hold nothing but cached values')
    .option(
      '--db <N>',
      "the prefixes' database number in the cluster (default: 0)",
      wholeNumber(0, DATABASES_MAX - 1),
    );
}

function targetOf(options: PrefixOptions, output: Target['say']): Target {
  const path = urlsIn(options.connect ?? '')[0]?.url.pathname ?? '';
  if (path.length > 1)
    throw new CommandError('give the database number with --db, not in a URL', 2);
  const database = options.db ?? 0;
  return { nodes: anyShardOf(options).find(), database, prefixes: options.prefix, say: output };
}

/** The URL usually has a password, so it isn't a flag, which the process list would show. */
function databaseUrl(): string {
  const url = process.env.DATABASE_URL ?? '';
  if (/^postgres(ql)?:\/\//.test(url)) return url;
  throw new CommandError('set DATABASE_URL to a URL such as postgres://USER@HOST/NAME', 2);
}

async function install(options: { readonly print?: true }): Promise<void> {
  const commands = await load();
  if (options.print) return print(commands.installSql.trimEnd());
  await commands.install(databaseUrl());
  print('the outbox is installed');
}

async function run(options: RunOptions): Promise<void> {
  const { maxLag, clear, manualInvalidation } = options;
  // A flag that stays in a unit file would consent for any cluster that the relay ever reaches.
  if (clear) say("warning: --clear has no effect here: run 'relay pair --clear' once instead");
  const given = { ...targetOf(options, say), databaseUrl: databaseUrl(), maxLag };
  const isManual = manualInvalidation === true;
  await (await load()).run({ ...given, isManual }, () => new StopSignals().promise);
}

async function pair(options: PairOptions): Promise<void> {
  const given = { ...targetOf(options, print), databaseUrl: databaseUrl() };
  await (await load()).pair({ ...given, mayLoseKeys: options.clear === true });
}
