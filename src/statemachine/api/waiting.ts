/**
 * For code that serves blocking commands, such as BLPOP. An element that is popped for a blocked
 * client is *handed out* (`handOutSpec`), and is recorded as `Handed` until it is *settled*
 * (`settleSpec`): either confirmed as sent, or put back. `keepSpec` protects the keys that clients
 * have blocked on from eviction.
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
