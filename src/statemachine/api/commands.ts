/**
 * For code that looks up logged commands, or builds transactions from them. It also exports some of
 * the commands' helpers, such as the GEO distance calculations that search uses.
 */
export {
  keyspaceSpecs,
  keyspaceSubcommands,
  // Returns the variant of a script command that checks a restricted user's permissions.
  scriptAsUser,
  specByName,
} from '../commands/client-commands.js';
export { checkDatabase, outOfRange } from '../commands/database-argument.js';
export { angleOf, distanceBetween } from '../commands/geo/distances.js';
export { distanceUnits } from '../commands/geo/geo-arguments.js';
export { latitudeMax, longitudeMax, type Position } from '../commands/geo/geo-hash.js';
// The command that raises the level. isOrderToRaise() is true if a client sent it, not a node.
export { isOrderToRaise, raiseLevelSpec } from '../commands/raise-level.js';
export {
  // Some consecutive commands of a long transaction, encoded ahead of its EXEC.
  EncodedBlock,
  encodedBlockBytesMax,
  execOpcode,
  forEachQueued,
  hasQueued,
  TransactionBuilder,
  // For WATCH: a string that identifies a key, and a number that changes whenever the key does.
  watchName,
  watchVersion,
} from '../commands/transaction.js';
export {
  execReadSpec,
  execSpec,
  findSpec,
  isExec,
  specByOpcode,
} from '../machine/logged-commands.js';
// The command that invalidates a prefix, so that SET ... IFUNCHANGED refuses values loaded earlier.
export { fenceSpec } from '../parts/history/history-part.js';
