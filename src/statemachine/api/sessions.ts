/** For code that serves TGCACHE ONCE: sessions, and their stored answers. */
export { replayAnswer } from '../parts/once/answers.js';
export {
  fieldEndIn,
  namesOrderedSession,
  numberOf,
  oldestOf,
  orderedMark,
  previousOf,
} from '../parts/once/attempts.js';
export { openSessionSpec } from '../parts/once/open-session.js';
export { unknownSession } from '../parts/once/sessions.js';
