/** Defines `tgcache-node shard equalize`. */
import type { Command } from 'commander';
import { adjustmentLines, equalize } from '../src/admin/shards/equalize.js';
import { confirm } from './confirm.js';
import { anyShardOf, type JsonOptions, withNodesAndJson } from './connection-options.js';
import { print, say } from './terminal.js';

interface EqualizeOptions extends JsonOptions {
  readonly from: string;
  readonly dryRun?: true;
  readonly yes?: true;
}

export function addShardEqualize(shard: Command): void {
  const text = 'give all shards the functions and settings of one';
  withNodesAndJson(shard.command('equalize').description(text))
    .requiredOption('--from <NAME>', 'required: the shard that stays as it is')
    .option('--dry-run', 'only show what would change')
    .option('--yes', 'replace and delete libraries without a question')
    .action(run);
}

async function run(options: EqualizeOptions): Promise<void> {
  const { from, dryRun, yes, json } = options;
  const adjustments = await equalize(anyShardOf(options), from, async (planned) => {
    for (const line of planned.flatMap(adjustmentLines)) (json ? say : print)(line);
    if (dryRun) return false;
    const losesCode = planned.some(({ libraries }) =>
      libraries.some(({ change }) => change !== 'load'),
    );
    if (losesCode) await confirm(`Code that the shard ${from} lacks will be lost.`, yes === true);
    return true;
  });
  const isEqual = !dryRun || adjustments.length === 0;
  const text = isEqual
    ? `All shards have the functions and settings of ${from}`
    : 'Nothing was changed';
  print(json ? JSON.stringify({ ok: true, adjustments }) : text);
}
