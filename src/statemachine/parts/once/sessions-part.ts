/** Registers the TGCACHE ONCE sessions as a part of the state machine. */

import type { Part } from '../part.js';
import { openSessionSpec } from './open-session.js';
import { Sessions } from './sessions.js';
import { storedSessions } from './stored-sessions.js';

export const sessionsPart: Part<Sessions> = {
  commands: [openSessionSpec],
  create: () => new Sessions(),
  stored: storedSessions,
  databaseWatcher: (sessions) => sessions,
  // A restore may lose writes that were already answered, along with their stored replies. The
  // restored sessions therefore can't tell whether a write was executed.
  beginLog: (sessions) => sessions.endAll(),
};
