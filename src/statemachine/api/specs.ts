/** For code that defines a command, or looks up its keys and the cluster level that it needs. */
export {
  type AclCategory,
  fewArguments,
  fullName,
  isAlwaysQuick,
  type KeySpec,
  type KeyspaceSpec,
  type KeyUse,
  mayTakeLong,
  neededLevel,
  type ReadContext,
  type SpecBase,
  type WaitingRead,
  type WriteSpec,
} from '../specs/command-spec.js';
export {
  hasWrongKeyCount,
  keyCount,
  keyPositions,
  keyTexts,
  storedUse,
  useOfKey,
  usesOf,
  withKeysOfLevel,
} from '../specs/key-arguments.js';
export { lackingTypes, whyLacking } from '../specs/lacking-types.js';
export { allKeys, noKeys, oneKey, withKeyUses } from '../specs/spec-helpers.js';
