/**
 * For code that serves blocking commands, such as BLPOP. parts/handed-out describes how their
 * elements are delivered.
 */
export {
  attemptName,
  handOutSpec,
  isError,
  nilAnswer,
  noAttempt,
  settleSpec,
  Wait,
} from '../parts/handed-out/hand-out-commands.js';
export type { HandOutListener } from '../parts/handed-out/hand-out-listener.js';
export { type Handed, nodeOfProcess, processName } from '../parts/handed-out/handed-out.js';
export { keepSpec } from '../parts/waited-names/waited-names-part.js';
export { timeoutIn, waitedPositions } from '../specs/blocking.js';
