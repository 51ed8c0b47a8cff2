/** Runs `tgcache-node export file` and `export serve`. */

import type { NodesOptions } from '../src/admin/local-cluster/named-nodes.js';
import { shardNameAt } from '../src/admin/shards/one-shard.js';
import { exportRdb } from '../src/move/export/cluster-rdb.js';
import { lostKeysText } from '../src/move/export/left-out.js';
import { exportLive } from '../src/move/export/live-export.js';
import { readShardsRdb } from '../src/move/export/shards-rdb.js';
import { LossLedger } from '../src/move/losses/loss-ledger.js';
import type { TargetName } from '../src/move/rdb/targets.js';
import { checkBackupTarget } from '../src/storage/backup-file.js';
import { anyShardOf, nodesOf } from './connection-options.js';
import { checkOutput, outputOf } from './data-files.js';
import { StopSignals } from './stop-signals.js';
import { say, terminal } from './terminal.js';

export interface ExportOptions extends NodesOptions {
  /** The Redis or Valkey version that must be able to read the export, such as `valkey9`. */
  readonly for?: TargetName;
  /** The password that replicas must send to `export serve`. */
  readonly listenPassword?: string;
  /** The size of the replication backlog in bytes, for `export serve`. */
  readonly backlog?: number;
  readonly allShards?: true;
}

/** The bytes that an RDB file starts with, by which an existing one is recognized. */
const marks = ['REDIS', 'VALKEY'].map((text) => Buffer.from(text));

export async function exportFile(file: string, options: ExportOptions): Promise<void> {
  if (file === '-') checkOutput();
  else await checkBackupTarget(file, 'an RDB file', marks);
  const target = options.for ?? 'redis7.0';
  if (options.allShards) return exportShards(file, options, target);
  const request = { nodes: nodesOf(options), operator: terminal(), target };
  const ledger = new LossLedger(say);
  const { index, keys, indexes } = await exportRdb(request, ledger, outputOf(file).write);
  for (const line of indexes) ledger.lose({ kind: 'other', name: line }, line);
  say(`Exported ${keys} keys for ${target} (log index ${index})`);
  const shard = await shardNameAt(nodesOf(options));
  if (shard !== null)
    say(`This export only covers shard ${shard}. To export all shards, use --all-shards`);
  ledger.check(`${lostKeysText(ledger) || 'indexes were left out'}; see the list above`, {
    isListed: true,
  });
}

async function exportShards(file: string, options: ExportOptions, target: TargetName) {
  const request = { nodes: anyShardOf(options), operator: terminal(), target };
  const { keys, names, atMs, ledger } = await readShardsRdb(request, outputOf(file));
  const time = new Date(atMs).toISOString();
  say(`Exported ${keys} keys from shards ${names.join(', ')} for ${target} (as of ${time})`);
  ledger.check(
    `${lostKeysText(ledger) || 'indexes or functions were left out'}; see the list above`,
    {
      isListed: true,
    },
  );
}

export function serveKeys(listen: string, options: ExportOptions): Promise<void> {
  const request = {
    nodes: nodesOf(options),
    operator: terminal(),
    target: options.for ?? null,
  };
  return exportLive({ ...options, ...request, listen }, () => new StopSignals().promise);
}
