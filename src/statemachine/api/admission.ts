/** For code that decides, before a write is logged, whether it fits and which error it gets. */
export { memoryLimitSetting, plannedMemorySetting, workLimitSetting } from '../bytes/budget.js';
export { capacityText } from '../bytes/capacity-error.js';
export {
  policyFlags,
  policyInForce,
  policySetting,
  settingsOfPolicy,
} from '../keyspace/eviction/policy-setting.js';
export {
  memoryCapacitySetting,
  memoryHeadroomSetting,
  valueTooLargeText,
} from '../keyspace/state/capacity.js';
export { CHARGE_OVERHEAD_BYTES } from '../keyspace/state/keyspace-state.js';
export { mayGrow, needsFreeSpace, outOfMemoryText } from '../machine/growth.js';
export {
  fullText,
  largerThanMemory,
  mayExceedArguments,
  resultFits,
} from '../specs/apply-write.js';
