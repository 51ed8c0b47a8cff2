/** Defines the commands `tgcache-node shard ...`, which divide the keys among clusters. */
import type { Command } from 'commander';
import { CommandError } from '../src/admin/command-error.js';
import { localShardAddresses } from '../src/admin/local-cluster/named-nodes.js';
import { sizeText } from '../src/admin/operator.js';
import { differenceLines } from '../src/admin/shards/equalize.js';
import {
  type AddOptions,
  addShard,
  enableShards,
  removeShard,
} from '../src/admin/shards/membership.js';
import {
  cancelMoves,
  moveSlots,
  moveText,
  planMoves,
  progressText,
  runMoves,
} from '../src/admin/shards/moves.js';
import { type Repaired, type RepairOptions, repairShards } from '../src/admin/shards/repair.js';
import {
  missingLimit,
  missingNames,
  problemsIn,
  shardOrder,
  shardStatus,
} from '../src/admin/shards/shards.js';
import { oldUsersText, sharingLines } from '../src/admin/shards/sharing.js';
import { parseSlots, slotsText } from '../src/admin/shards/slot-lists.js';
import {
  anyShardOf,
  type JsonOptions,
  nodesOf,
  refuseInstalledPassword,
  withNodesAndJson,
} from './connection-options.js';
import { addShardBackup } from './data-commands.js';
import { addCheckCommand } from './shard-check.js';
import { addShardEqualize } from './shard-equalize.js';
import { shardsTable } from './shards-table.js';
import { addSharingCommands } from './sharing-commands.js';
import { print, say } from './terminal.js';

type MoveOptions = JsonOptions & { readonly evict?: true };

const evictHelp = 'let a full target shard make space by evicting keys under its policy';

export function addShardCommands(program: Command): void {
  const shard = program
    .command('shard')
    .description('manage shards, which divide the keys among clusters');
  const verb = (name: string, text: string) =>
    withNodesAndJson(shard.command(name).description(text));
  verb(
    'status',
    'show all shards; exit with code 1 if one is down, two claim a slot, or users differ',
  ).action(status);
  addCheckCommand(
    verb('check', "watch a cluster's traffic and list what would stop working with shards"),
  );
  verb('enable', 'turn a cluster into the first shard, which owns all slots')
    .argument('[NAME]', 'a name for the shard (default: its shard-name, or s1)')
    .option('--shared', 'share users, tokens and settings across all shards')
    .action(enable);
  verb('add', 'add an empty cluster as a shard, and copy the users and functions to it')
    .argument('<NAME=ADDRESSES>', 'an optional name, then HOST:PORT,... or URLs with credentials')
    .option('--allow-unnamed', 'continue even if some nodes were started without shard-name')
    .action(add);
  verb('rebalance', 'migrate slots until the load is spread evenly across the shards')
    .option('--dry-run', 'show the planned migrations without starting them')
    .option('--evict', evictHelp)
    .action(rebalance);
  verb('move', 'migrate slots and their keys to a shard')
    .argument('<SLOTS>', 'slots and ranges, such as 0-999,2000')
    .requiredOption('--to <NAME>', 'required: the target shard')
    .option('--evict', evictHelp)
    .action(async (slots: string, options: MoveOptions & { to: string }) => {
      const moves = await moveSlots(
        anyShardOf(options),
        parseSlots(slots),
        options.to,
        say,
        options.evict,
      );
      report(options, { moves }, `Shard ${options.to} now owns the slots`);
    });
  verb('cancel', 'cancel all migrations; slots that have already moved stay where they are').action(
    cancel,
  );
  verb('remove', "migrate a shard's slots to the other shards, then remove it")
    .argument('<NAME>', 'shard name')
    .option('--evict', evictHelp)
    .action(async (name: string, options: MoveOptions) => {
      const moves = await removeShard(anyShardOf(options), name, say, options.evict);
      report(options, { moves }, `Removed shard ${name}. You can now stop its nodes`);
    });
  addShardEqualize(shard);
  addShardBackup(shard);
  verb('repair', 'bring restored or emptied shards back into service, or give up on a lost one')
    .option('--lost <NAME...>', 'a shard that will never run again; its keys are lost', [])
    .option(
      '--via <HOST:PORT...>',
      'one node from each other shard whose addresses have changed',
      [],
    )
    .option('--shards <NAME...>', 'the names of all shards; required if all of them were restored')
    .option('--token <N>', 'the highest fencing token in use; restored shards continue above it')
    .option('--dry-run', 'show what each shard would get, keep and drop, without changing anything')
    .action(repair);
  addSharingCommands(verb);
  verb(
    'disable',
    'turn the last shard, or a removed or restored one, into an ordinary cluster',
  ).action(async (options: JsonOptions) => {
    await shardOrder(nodesOf(options), 'DISABLE');
    report(options, {}, 'This cluster is no longer a shard');
  });
}

function report(options: JsonOptions, result: object, text: string): void {
  print(options.json ? JSON.stringify({ ok: true, ...result }) : text);
}

/** Prints the shards and any warnings about them. Throws CommandError if there are problems. */
async function status(options: JsonOptions): Promise<void> {
  const found = await shardStatus(anyShardOf(options));
  print(options.json ? JSON.stringify(found, null, 2) : shardsTable(found.shards));
  const remarks = [
    ...sharingLines(found),
    ...missingNames(found.shards),
    ...differenceLines(found),
  ];
  if (!options.json) for (const line of remarks) print(line);
  const problems = problemsIn(found);
  if (problems.length > 0) throw new CommandError(problems.join('\n  '));
}

async function enable(wanted: string | undefined, options: JsonOptions & { shared?: true }) {
  const name = await enableShards(nodesOf(options), wanted, options.shared);
  report(options, { name }, `This cluster is now shard ${name}`);
  for (const line of missingNames((await shardStatus(nodesOf(options))).shards)) say(line);
}

async function add(given: string, options: JsonOptions & AddOptions): Promise<void> {
  refuseInstalledPassword(options);
  const [, wanted, servers = given] = /^([^=:]+)=(.+)$/.exec(given) ?? [];
  const name = await addShard(anyShardOf(options), servers, wanted, options);
  report(options, { name }, `Added shard ${name}. Run 'shard rebalance' to give it slots`);
  const { shards } = await shardStatus(anyShardOf(options));
  for (const line of [...missingNames(shards), ...missingLimit(shards, name)]) say(line);
}

async function rebalance(options: MoveOptions & { dryRun?: true }): Promise<void> {
  const moves = await planMoves(anyShardOf(options), say, { mayEvict: options.evict });
  if (!options.dryRun) await runMoves(anyShardOf(options), moves, say, options.evict);
  const verb = options.dryRun ? 'Would move' : 'Moved';
  const lines = moves.map((move) => `${verb} ${moveText(move)}, ${sizeText(move.bytes)}`);
  report(options, { moves }, lines.join('\n') || 'The shards are balanced');
}

async function cancel(options: JsonOptions): Promise<void> {
  const moves = await cancelMoves(anyShardOf(options));
  const lines = moves.map((move) => `Cancelled the migration of ${progressText(move)}`);
  report(options, { moves }, lines.join('\n') || 'No slots are being migrated');
}

async function repair(options: JsonOptions & RepairOptions): Promise<void> {
  refuseInstalledPassword(options);
  // Add the shards in --dir, because a shard that has lost its data can't find the others.
  const via = [...options.via, ...(await localShardAddresses(options, print))];
  const [got, dropped, kept] = options.dryRun
    ? ['would get', 'would drop', 'would keep']
    : ['got', 'dropped', 'kept'];
  const onResult = (shards: readonly Repaired[]) => {
    if (options.json) return print(JSON.stringify({ shards }));
    for (const { name, emptySlots, droppedSlots, keptSlots } of shards) {
      for (const [what, slots] of [
        [`${got} slots without their keys`, emptySlots],
        [`${dropped} slots that other shards own`, droppedSlots],
        [`${kept} its restored keys in slots whose newer owner has lost them`, keptSlots],
      ] as const) {
        if (slots.length > 0) print(`${name} ${what}: ${slotsText(slots)}`);
      }
    }
    if (shards.some(({ hasOldUsers }) => hasOldUsers)) print(oldUsersText);
    print(
      `Shards that were asked: ${shards
        .map(({ name }) => name)
        .sort()
        .join(', ')}`,
    );
  };
  let unchanged = 'Nothing was changed';
  // The last callback runs if a restored shard refused our login, and so was sent the current
  // users. That can happen even in a dry run.
  await repairShards(anyShardOf(options), { ...options, via }, onResult, () => {
    unchanged = 'The restored shards received the current users. Nothing else was changed';
  });
  if (!options.json) print(options.dryRun ? unchanged : 'All shards are serving their slots');
}
