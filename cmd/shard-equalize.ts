/**
 * Defines `tgcache-node shard equalize`, which copies one shard's functions and settings to all the
 * others.
 */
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
  const text = "copy one shard's functions and settings to all the others";
  withNodesAndJson(shard.command('equalize').description(text))
    .requiredOption('--from <NAME>', 'required: the shard to copy from')
    .option('--dry-run', 'show what would change without changing it')
    .option('--yes', 'replace and delete function libraries without asking')
    .action(run);
}

async function run(options: EqualizeOptions): Promise<void> {
  const { from, dryRun, yes, json } = options;
  const adjustments = await equalize(anyShardOf(options), from, async (planned) => {
    for (const line of planned.flatMap(adjustmentLines)) (json ? say : print)(line);
    if (dryRun) return false;
    // `load` adds a missing function library. The other changes replace or delete one.
    const losesCode = planned.some(({ libraries }) =>
      libraries.some(({ change }) => change !== 'load'),
    );
    if (losesCode)
      await confirm(`Function code that shard ${from} doesn't have will be lost.`, yes === true);
    return true;
  });
  const isEqual = !dryRun || adjustments.length === 0;
  const text = isEqual
    ? `All shards now have the same functions and settings as ${from}`
    : 'Nothing was changed';
  print(json ? JSON.stringify({ ok: true, adjustments }) : text);
}
