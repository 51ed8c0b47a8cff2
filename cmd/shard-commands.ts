/** Defines the commands `tgcache-node shard ...`, which divide the keys among clusters. */
import type { Command } from 'commander';
import { parseConnect } from '../src/admin/client/nodes.js';
import { CommandError } from '../src/admin/command-error.js';
import { sizeText } from '../src/admin/operator.js';
import { addShard, enableShards, removeShard, shardName } from '../src/admin/shards/membership.js';
import {
  cancelMoves,
  moveSlots,
  moveText,
  planMoves,
  progressText,
  runMoves,
} from '../src/admin/shards/moves.js';
import { repairShards } from '../src/admin/shards/repair.js';
import { problemsIn, shardOrder, shardStatus } from '../src/admin/shards/shards.js';
import { parseSlots, slotsText } from '../src/admin/shards/slot-lists.js';
import { anyShardOf, type JsonOptions, nodesOf, withNodesAndJson } from './connection-options.js';
import { shardsTable } from './shards-table.js';
import { print, say } from './terminal.js';

export function addShardCommands(program: Command): void {
  const shard = program
    .command('shard')
    .description('shards, which divide the keys among clusters');
  const verb = (name: string, text: string) =>
    withNodesAndJson(shard.command(name).description(text));
  verb('status', 'show all shards; exit code 1 if one is down, or users differ').action(status);
  verb('enable', 'make a cluster the first shard, which has all slots')
    .argument('[NAME]', 'a name for the shard', shardName(1))
    .action(async (name: string, options: JsonOptions) => {
      await enableShards(nodesOf(options), name);
      report(options, { name }, `This cluster is the shard ${name}`);
    });
  verb('add', 'add an empty cluster, which gets the users and functions of the shards')
    .argument('<NAME=ADDRESSES>', 'an optional name, and HOST:PORT,... or URLs with a login')
    .action(add);
  verb('rebalance', 'move slots until all shards are equally full')
    .option('--dry-run', 'only show the moves')
    .action(rebalance);
  verb('move', 'move slots with their keys to a shard')
    .argument('<SLOTS>', 'slots and ranges, such as 0-999,2000')
    .requiredOption('--to <NAME>', 'required: the shard that gets them')
    .action(async (slots: string, options: JsonOptions & { to: string }) => {
      const moves = await moveSlots(anyShardOf(options), parseSlots(slots), options.to, say);
      report(options, { moves }, `The shard ${options.to} has the slots`);
    });
  verb('cancel', 'end all moves; slots that have arrived stay there').action(cancel);
  verb('remove', 'move all slots of a shard to the others, and remove it')
    .argument('<NAME>', 'name of the shard')
    .action(async (name: string, options: JsonOptions) => {
      const moves = await removeShard(anyShardOf(options), name, say);
      report(options, { moves }, `The shard ${name} was removed. Its nodes can be stopped`);
    });
  verb('repair', 'let restored shards serve again, or give up a lost one')
    .option('--lost <NAME...>', 'a shard that will never run again; its keys are lost', [])
    .option('--via <HOST:PORT...>', 'a node of each further shard that has new addresses', [])
    .action(repair);
  verb('disable', 'make the only, a removed or a restored shard an ordinary cluster').action(
    async (options: JsonOptions) => {
      await shardOrder(nodesOf(options), 'DISABLE');
      report(options, {}, 'This cluster is no longer a shard');
    },
  );
}

function report(options: JsonOptions, result: object, text: string): void {
  print(options.json ? JSON.stringify({ ok: true, ...result }) : text);
}

async function status(options: JsonOptions): Promise<void> {
  const found = await shardStatus(anyShardOf(options));
  print(options.json ? JSON.stringify(found, null, 2) : shardsTable(found.shards));
  const problems = problemsIn(found);
  if (problems.length > 0) throw new CommandError(problems.join('\n  '));
}

async function add(given: string, options: JsonOptions): Promise<void> {
  const [, wanted, servers = given] = /^([^=:]+)=(.+)$/.exec(given) ?? [];
  const name = await addShard(anyShardOf(options), servers, wanted);
  report(options, { name }, `The shard ${name} was added. 'shard rebalance' gives it slots`);
}

async function rebalance(options: JsonOptions & { dryRun?: true }): Promise<void> {
  const moves = await planMoves(anyShardOf(options), null, say);
  if (!options.dryRun) await runMoves(anyShardOf(options), moves, say);
  const verb = options.dryRun ? 'Would move' : 'Moved';
  const lines = moves.map((move) => `${verb} ${moveText(move)}, ${sizeText(move.bytes)}`);
  report(options, { moves }, lines.join('\n') || 'The shards are balanced');
}

async function cancel(options: JsonOptions): Promise<void> {
  const moves = await cancelMoves(anyShardOf(options));
  const lines = moves.map((move) => `Ended the move of ${progressText(move)}`);
  report(options, { moves }, lines.join('\n') || 'No slots are being moved');
}

async function repair(options: JsonOptions & { lost: string[]; via: string[] }): Promise<void> {
  const order = { lost: options.lost, via: options.via.flatMap(parseConnect) };
  await repairShards(anyShardOf(options), order, (shards) => {
    if (options.json) return print(JSON.stringify({ shards }));
    for (const { name, emptySlots: empty, droppedSlots: dropped } of shards) {
      if (empty.length > 0) print(`${name} got slots without their keys: ${slotsText(empty)}`);
      if (dropped.length > 0) print(`${name} dropped slots of other shards: ${slotsText(dropped)}`);
    }
  });
  if (!options.json) print('All shards serve their slots');
}
