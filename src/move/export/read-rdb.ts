/**
 * Turns the keys of a running cluster at one log index into an RDB file. It reads them as a backup,
 * and holds all of them in memory, as a node does.
 */

import { progress, readCluster } from '../../admin/backup/read-cluster.js';
import type { NodeFinder } from '../../admin/client/nodes.js';
import type { Operator } from '../../admin/operator.js';
import { readBackup } from '../../admin/restore/restore.js';
import { indexNameOf, indexPrefix } from '../../statemachine/api/entries.js';
import type { StateMachine } from '../../statemachine/state-machine.js';
import { writeRdb } from '../rdb/rdb-writer.js';
import { shownKey, withDatabase } from '../rdb/shown-key.js';
import type { TargetName } from '../rdb/targets.js';
import { keyIn, type Thing, type Verdict } from '../verdict/verdict.js';

export interface ExportOrder {
  readonly nodes: NodeFinder;
  readonly operator: Operator;
  /** The oldest server that reads the keys. */
  readonly target: TargetName;
}

export const laterVersionAdvice = 'If the server can read them, specify its version with --for.';
const partsAdvice =
  'If the target runs Redis 8.8, use --for redis8.8 to export complete streams. Otherwise, let ' +
  'consumers claim the released entries, and wait until IDMP has forgotten its messages.';

/** Identifies the loss of parts of a key. */
export const partsOfKey = (database: number, key: Uint8Array | string): Thing => ({
  ...keyIn(database, key),
  kind: 'part',
});

/** Records that the server gets a key without these parts. */
export function loseParts(
  verdict: Pick<Verdict, 'lose'>,
  database: number,
  key: Uint8Array,
  parts: readonly string[],
): void {
  const line = withDatabase(`'${shownKey(key)}' is missing ${parts.join(', and ')}`, database);
  verdict.lose(partsOfKey(database, key), line, partsAdvice);
}

/** Says how many keys a server lacks, or has only in part. */
export function lostKeysText(verdict: Verdict): string {
  const [keys, parts] = [verdict.count('key'), verdict.count('part')];
  const leftOut = keys === 0 ? [] : [`${keys} keys were left out`];
  return [...leftOut, ...(parts === 0 ? [] : [`${parts} keys are incomplete`])].join(', and ');
}

/**
 * Passes the keys and functions of the cluster to `save` as an RDB file. Calls `save` again if a
 * node is lost meanwhile. The verdict gets the keys that the target cannot read. `indexes` has a
 * line for each search index, of which the file has none.
 */
export async function readRdb(
  { nodes, operator, target }: ExportOrder,
  verdict: Pick<Verdict, 'lose'>,
  save: (pieces: AsyncIterable<Uint8Array>) => Promise<void>,
): Promise<{ readonly index: number; readonly keys: number; readonly indexes: string[] }> {
  let result = { index: 0, keys: 0, indexes: [] as string[] };
  await readCluster(nodes, operator, true, async ({ address, pieces }) => {
    const name = `the state of ${address}`;
    const { head, machine } = await readBackup(name, pieces, progress('read', operator.say));
    let leftOut = 0;
    const onLeftOut = (database: number, key: Uint8Array, line: string) => {
      leftOut++;
      verdict.lose(keyIn(database, key), line, laterVersionAdvice);
    };
    await save(
      asStream(writeRdb(machine, target, onLeftOut, (...lost) => loseParts(verdict, ...lost))),
    );
    const indexes = indexLines(machine);
    result = { index: head.index, keys: machine.keyspace.size - leftOut, indexes };
  });
  return result;
}

/** Returns a line for each search index, which an RDB file cannot have. */
export function indexLines(machine: StateMachine): string[] {
  return machine.clusterSettings(indexPrefix).map(([setting]) => {
    const shown = shownKey(Buffer.from(indexNameOf(setting), 'latin1'));
    return `the search index '${shown}' was left out: create it on the target with FT.CREATE`;
  });
}

async function* asStream(pieces: Iterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
  yield* pieces;
}
