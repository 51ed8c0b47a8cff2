/** Registers the TGCACHE ONCE sessions as a part of the state machine. */

import type { Part } from '../part.js';
import { openSessionSpec } from './open-session.js';
import { Sessions } from './sessions.js';
import { storedSessions } from './stored-sessions.js';

export const sessionsPart: Part<Sessions> = {
  commands: [openSessionSpec],
  create: () => new Sessions(),
  stored: storedSessions,
  // After a restore, the old cluster's clients may have replies to writes that were lost.
  beginLog: (sessions) => sessions.endAll(),
};
