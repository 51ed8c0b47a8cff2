/** For code that serves TGCACHE ONCE: sessions, and their stored answers. */
export { replayAnswer } from '../parts/once/answers.js';
export { openSessionSpec } from '../parts/once/open-session.js';
export { numberEndIn, numberOf, oldestOf, unknownSession } from '../parts/once/sessions.js';
