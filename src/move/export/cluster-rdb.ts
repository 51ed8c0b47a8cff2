/**
 * Exports a running cluster's keys, as of one log index, as an RDB file. It reads a backup and
 * loads it into a state machine, so it needs as much memory for the keys as a node does.
 */

import { progress, readCluster } from '../../admin/backup/read-cluster.js';
import type { NodeFinder } from '../../admin/client/nodes.js';
import type { Operator } from '../../admin/operator.js';
import { readBackup } from '../../admin/restore/restore.js';
import { indexNameOf, indexPrefix } from '../../statemachine/api/entries.js';
import type { StateMachine } from '../../statemachine/state-machine.js';
import { blessingPart, writeRdb } from '../rdb/rdb-writer.js';
import { shownKey, withDatabase } from '../rdb/shown-key.js';
import type { TargetName } from '../rdb/targets.js';
import { keyIn, type Thing, type Verdict } from '../verdict/verdict.js';

export interface ExportOptions {
  readonly nodes: NodeFinder;
  readonly operator: Operator;
  /** The oldest server version that must be able to read the export. */
  readonly target: TargetName;
}

export const laterVersionAdvice = 'If the server can read them, specify its version with --for.';
/**
 * Older servers can't store two newer stream features: pending entries that XNACK has released from
 * their consumer, and the message IDs that idempotent XADD (IDMP) remembers.
 */
const partsAdvice =
  'If the target runs Redis 8.8, use --for redis8.8 to export complete streams. Otherwise, let ' +
  'consumers claim the released entries, and wait until IDMP has forgotten its messages.';
const blessingAdvice =
  'If the target runs Redis 8.12, use --for redis8.12 to export the blessings. Otherwise, remove ' +
  'them with BLESS CLEAR.';

/** Identifies, in a verdict, a key that was exported without some of its parts. */
export const partsOfKey = (database: number, key: Uint8Array | string): Thing => ({
  ...keyIn(database, key),
  kind: 'part',
});

/** Records that the target receives a key without these parts, such as newer stream features. */
export function loseParts(
  verdict: Pick<Verdict, 'lose'>,
  database: number,
  key: Uint8Array,
  parts: readonly string[],
): void {
  const line = withDatabase(`'${shownKey(key)}' is missing ${parts.join(', and ')}`, database);
  verdict.lose(
    partsOfKey(database, key),
    line,
    parts.includes(blessingPart) ? blessingAdvice : partsAdvice,
  );
}

/** Describes how many keys the target is missing or has only in part. */
export function lostKeysText(verdict: Verdict): string {
  const [keys, parts] = [verdict.count('key'), verdict.count('part')];
  const leftOut = keys === 0 ? [] : [`${keys} keys were left out`];
  return [...leftOut, ...(parts === 0 ? [] : [`${parts} keys are incomplete`])].join(', and ');
}

/**
 * Passes the cluster's keys and functions to `save` as an RDB file. If the node fails meanwhile,
 * `save` is called again and must start over. Keys that the target can't read are recorded in the
 * verdict. `indexes` is the result of indexLines().
 */
export async function exportRdb(
  { nodes, operator, target }: ExportOptions,
  verdict: Pick<Verdict, 'lose'>,
  save: (pieces: AsyncIterable<Uint8Array>) => Promise<void>,
): Promise<{ readonly index: number; readonly keys: number; readonly indexes: string[] }> {
  let result = { index: 0, keys: 0, indexes: [] as string[] };
  await readCluster(nodes, operator, { canRepeat: true }, async ({ address, pieces }) => {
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

/** Returns a message for each search index, because indexes can't be exported to an RDB file. */
export function indexLines(machine: StateMachine): string[] {
  return machine.clusterSettings(indexPrefix).map(([setting]) => {
    const shown = shownKey(Buffer.from(indexNameOf(setting), 'latin1'));
    return `the search index '${shown}' was left out: create it on the target with FT.CREATE`;
  });
}

async function* asStream(pieces: Iterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
  yield* pieces;
}
