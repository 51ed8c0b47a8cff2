/**
 * Defines `tgcache-node shard share`, `appoint`, `block` and `unblock`, which manage the users that
 * all shards share.
 */
import type { Command } from 'commander';
import {
  appointShard,
  changeBlock,
  type Missing,
  shareUsers,
} from '../src/admin/shards/sharing.js';
import { anyShardOf, type JsonOptions } from './connection-options.js';
import { print, say } from './terminal.js';

/** `verb` creates a subcommand of `shard` from its name and help text. */
export function addSharingCommands(verb: (name: string, text: string) => Command): void {
  verb('share', "copy one shard's users, tokens and settings to the others, and keep them in sync")
    .requiredOption(
      '--from <NAME>',
      "required: the shard whose users replace the other shards' users",
    )
    .option('--dry-run', 'show what would change without changing it')
    .action(async (options: JsonOptions & { from: string; dryRun?: true }) => {
      const { from, dryRun, json } = options;
      const plan = await shareUsers(anyShardOf(options), from, json ? say : print, dryRun);
      if (json) print(JSON.stringify({ ok: true, ...plan }));
      else if (plan.wasShared) print('The shards already share their users');
      else print(dryRun ? 'Nothing was changed' : `All shards now share ${from}'s users`);
    });
  verb('appoint', 'choose the shard that orders changes to shared users')
    .argument('<NAME>', 'shard name')
    .action(async (name: string, options: JsonOptions) => {
      const missing = await appointShard(anyShardOf(options), name);
      report(options, { missing }, `Shard ${name} now orders changes to users`);
    });
  for (const [action, text, result] of [
    ['BLOCK', 'lock out a shared user, even while the ordering shard is down', 'is blocked'],
    ['UNBLOCK', 'unblock a user', 'is not blocked'],
  ] as const) {
    verb(action.toLowerCase(), text)
      .argument('<USER>', 'user name')
      .action(async (user: string, options: JsonOptions) => {
        const outcome = await changeBlock(anyShardOf(options), action, user);
        const reached = outcome.missing.length > 0 ? 'the shards that responded' : 'all shards';
        const where = outcome.isAlone
          ? 'this shard only, because it was restored or removed'
          : reached;
        report(options, outcome, `User ${user} ${result} in ${where}`);
      });
  }
}

function report({ json }: JsonOptions, outcome: { readonly missing: Missing }, text: string): void {
  if (json) return print(JSON.stringify({ ok: true, ...outcome }));
  print(text);
  for (const { name, reason } of outcome.missing)
    print(`Shard ${name} will apply the change later: ${reason}`);
}
