/** The sessions of TGCACHE ONCE as a part of the state. */

import type { Part } from '../part.js';
import { openSessionSpec } from './open-session.js';
import { Sessions } from './sessions.js';
import { storedSessions } from './stored-sessions.js';

export const sessionsPart: Part<Sessions> = {
  commands: [openSessionSpec],
  create: () => new Sessions(),
  stored: storedSessions,
  // Clients of the old cluster may have answers to writes that are lost.
  beginLog: (sessions) => sessions.endAll(),
};
