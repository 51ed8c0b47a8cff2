/** Registers the table of elements popped for blocked clients as a part of the state machine. */

import type { Part } from '../part.js';
import { handOutSpec, settleSpec } from './hand-out-commands.js';
import { HandedOut } from './handed-out.js';
import { storedHandedOut } from './stored-handed-out.js';

export const handedOutPart: Part<HandedOut> = {
  commands: [handOutSpec, settleSpec],
  create: () => new HandedOut(),
  stored: storedHandedOut,
  databaseWatcher: (handedOut) => handedOut,
};
