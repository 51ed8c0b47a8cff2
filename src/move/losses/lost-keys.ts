/** Gives all imports the same messages and advice for data that the cluster can't accept. */

import { withDatabase } from '../rdb/shown-key.js';
import { keyIn, type LossLedger } from './loss-ledger.js';

const advice = 'At the source, delete these keys or store their content in another way.';
const moduleAdvice = 'If no client needs that data, delete it, and import again with --replace.';

/** Records that a key couldn't be imported. The message `why` must start with the key's name. */
export function loseKey(
  ledger: LossLedger,
  database: number,
  key: Uint8Array | string,
  why: string,
) {
  ledger.lose(keyIn(database, key), withDatabase(why, database), advice);
}

/** Records that a module has stored something that is not a key, such as a search index. */
export function loseModuleData(ledger: LossLedger, name: string): void {
  const line = `the module ${name} has stored data, which is not supported`;
  ledger.lose({ kind: 'other', name }, line, moduleAdvice);
}
