/**
 * Exports a running cluster's keys, as of one log index, as an RDB file. It reads a backup and
 * loads it into a state machine, so it needs as much memory for the keys as a node does.
 */

import { progress, readCluster } from '../../admin/backup/read-cluster.js';
import type { NodeFinder } from '../../admin/client/nodes.js';
import type { Operator } from '../../admin/operator.js';
import { readBackup } from '../../admin/restore/restore.js';
import { keyIn, type LossLedger } from '../losses/loss-ledger.js';
import { writeRdb } from '../rdb/rdb-writer.js';
import type { TargetName } from '../rdb/targets.js';
import { indexLines, laterVersionAdvice, loseParts } from './left-out.js';

export interface ExportOptions {
  readonly nodes: NodeFinder;
  readonly operator: Operator;
  /** The oldest server version that must be able to read the export. */
  readonly target: TargetName;
}

/**
 * Passes the cluster's keys and functions to `save` as an RDB file. If the node fails meanwhile,
 * `save` is called again and must start over. Keys that the target can't read are recorded in the
 * ledger. `indexes` is the result of indexLines().
 */
export async function exportRdb(
  { nodes, operator, target }: ExportOptions,
  ledger: Pick<LossLedger, 'lose'>,
  save: (pieces: AsyncIterable<Uint8Array>) => Promise<void>,
): Promise<{ readonly index: number; readonly keys: number; readonly indexes: string[] }> {
  let result = { index: 0, keys: 0, indexes: [] as string[] };
  await readCluster(nodes, operator, { canRepeat: true }, async ({ address, pieces }) => {
    const name = `the state of ${address}`;
    const { head, machine } = await readBackup(name, pieces, progress('read', operator.say));
    let leftOut = 0;
    const onLeftOut = (database: number, key: Uint8Array, line: string) => {
      leftOut++;
      ledger.lose(keyIn(database, key), line, laterVersionAdvice);
    };
    await save(
      asStream(writeRdb(machine, target, onLeftOut, (...lost) => loseParts(ledger, ...lost))),
    );
    const indexes = indexLines(machine);
    result = { index: head.index, keys: machine.keyspace.size - leftOut, indexes };
  });
  return result;
}

async function* asStream(pieces: Iterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
  yield* pieces;
}
