/** Gives all exports the same messages and advice for data that the target can't accept. */

import { indexNameOf, indexPrefix } from '../../statemachine/api/entries.js';
import type { StateMachine } from '../../statemachine/state-machine.js';
import { keyIn, type LossId, type LossLedger } from '../losses/loss-ledger.js';
import { blessingPart } from '../rdb/rdb-writer.js';
import { shownKey, withDatabase } from '../rdb/shown-key.js';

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

/** Identifies, in a ledger, a key that was exported without some of its parts. */
export const partsOfKey = (database: number, key: Uint8Array | string): LossId => ({
  ...keyIn(database, key),
  kind: 'part',
});

/** Records that the target receives a key without these parts, such as newer stream features. */
export function loseParts(
  ledger: Pick<LossLedger, 'lose'>,
  database: number,
  key: Uint8Array,
  parts: readonly string[],
): void {
  const line = withDatabase(`'${shownKey(key)}' is missing ${parts.join(', and ')}`, database);
  ledger.lose(
    partsOfKey(database, key),
    line,
    parts.includes(blessingPart) ? blessingAdvice : partsAdvice,
  );
}

/** Describes how many keys the target is missing or has only in part. */
export function lostKeysText(ledger: LossLedger): string {
  const [keys, parts] = [ledger.count('key'), ledger.count('part')];
  const leftOut = keys === 0 ? [] : [`${keys} keys were left out`];
  return [...leftOut, ...(parts === 0 ? [] : [`${parts} keys are incomplete`])].join(', and ');
}

/** Returns a message for each search index, because indexes can't be exported to an RDB file. */
export function indexLines(machine: StateMachine): string[] {
  return machine.clusterSettings(indexPrefix).map(([setting]) => {
    const shown = shownKey(Buffer.from(indexNameOf(setting), 'latin1'));
    return `the search index '${shown}' was left out: create it on the target with FT.CREATE`;
  });
}
