/** Runs the commands for backups of all shards in a scenario, with files in memory. */
import type { NodeFinder } from '../../../src/admin/client/nodes.js';
import type { Operator, Output } from '../../../src/admin/operator.js';
import { readBackup, replaceShardKey } from '../../../src/admin/restore/restore.js';
import {
  checkEntry,
  manifestName,
  parseManifest,
} from '../../../src/admin/shard-backup/manifest.js';
import { takeShardBackup } from '../../../src/admin/shard-backup/take-shard-backup.js';
import { repairShards } from '../../../src/admin/shards/repair.js';
import { type Cluster, placeCluster } from '../../harness/scenario/cluster.js';
import { restart } from '../../harness/scenario/shards.js';

export function nodesOf({ nodes }: Cluster, login = { password: '' }): NodeFinder {
  const addresses = nodes.map(({ port }) => ({ host: '127.0.0.1', port }));
  return { find: () => ({ addresses, ...login }), isGuess: false };
}

export class Desk implements Operator {
  readonly files = new Map<string, Buffer>();
  readonly said: string[] = [];
  /** Acts as Ctrl-C. */
  interrupt = () => {};
  /** Called before a piece is written. */
  onPiece = async (_file: string) => {};

  readonly say = (line: string) => void this.said.push(line);
  readonly print = this.say;
  readonly confirm = async () => {};
  readonly onInterrupt = (cancel: () => void) => {
    this.interrupt = cancel;
    return () => {};
  };

  whileClaimed<Result>(write: () => Promise<Result>): Promise<Result> {
    return write();
  }

  output(name: string): Output {
    const write = async (pieces: AsyncIterable<Uint8Array>) => {
      const all: Uint8Array[] = [];
      for await (const piece of pieces) {
        await this.onPiece(name);
        all.push(piece);
      }
      this.files.set(name, Buffer.concat(all));
    };
    return { name, canRepeat: true, write };
  }

  async remove(name: string): Promise<void> {
    this.files.delete(name);
  }

  backUp(nodes: NodeFinder) {
    return takeShardBackup(nodes, this, this);
  }

  /** Restores each shard as a cluster of one at another address, and repairs them. */
  async restore({ hasNewKey = false } = {}): Promise<Cluster[]> {
    const { shards } = parseManifest(manifestName, String(this.files.get(manifestName)));
    const clusters: Cluster[] = [];
    for (const entry of shards) {
      const backup = await readBackup(entry.file, pieceOf(this.files.get(entry.file)!));
      checkEntry(entry, backup.head.index, backup.digest);
      if (hasNewKey) replaceShardKey(backup, 'ab'.repeat(32));
      clusters.push(placeCluster({ nodes: 1 }));
      await restart(clusters.at(-1)!, backup.machine, { 'shard-name': entry.name });
    }
    const via = clusters.map(({ leader }) => `127.0.0.1:${leader.port}`);
    const names = shards.map(({ name }) => name);
    await repairShards(nodesOf(clusters[0]!), { lost: [], via, shards: names }, () => {});
    return clusters;
  }
}

async function* pieceOf(bytes: Buffer): AsyncGenerator<Uint8Array, void, void> {
  yield bytes;
}

export async function keysIn(clusters: readonly Cluster[]): Promise<string[]> {
  const lists = await Promise.all(clusters.map(({ leader }) => leader.command('KEYS', '*')));
  return (lists as string[][]).flat();
}
