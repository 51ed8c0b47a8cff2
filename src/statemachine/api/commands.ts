/**
 * For code that looks up logged commands, or builds transactions from them. It also exports some of
 * the commands' helpers, such as the GEO distance calculations that search uses.
 */
export {
  keyspaceSpecs,
  keyspaceSubcommands,
  scriptAsUser,
  specByName,
} from '../commands/client-commands.js';
export { checkDatabase, outOfRange } from '../commands/database-argument.js';
export { conditionAt, conditionKeysIn, conditionSpec } from '../commands/exec/conditions.js';
export { angleOf, distanceBetween } from '../commands/geo/distances.js';
export { distanceUnits } from '../commands/geo/geo-arguments.js';
export { latitudeMax, longitudeMax, type Position } from '../commands/geo/geo-hash.js';
export { isOrderToRaise, raiseLevelSpec } from '../commands/raise-level.js';
export {
  EncodedBlock,
  encodedBlockBytesMax,
  execOpcode,
  forEachQueued,
  hasQueued,
  missingKeyMark,
  TransactionBuilder,
  watchName,
  watchVersion,
} from '../commands/transaction.js';
export type { HistoryMark } from '../keyspace/state/removals.js';
export {
  execReadSpec,
  execSpec,
  findSpec,
  isExec,
  specByOpcode,
} from '../machine/logged-commands.js';
export { fenceSpec } from '../parts/history/history-part.js';
export { relayCommands, relayLapseSpec } from '../parts/relays/relay-commands.js';
export { encodeFieldset, fieldsetAt } from '../values/fieldset-format.js';
