/**
 * Registers links as a part of the state machine. Snapshots store their state as shared settings.
 */

import type { Part } from '../part.js';
import { HomeGuard } from './home-rules.js';
import { linkApplySpec, linkSetSpec } from './link-commands.js';
import { LinkState } from './link-state.js';

export const linksPart: Part<LinkState> = {
  commands: [linkSetSpec, linkApplySpec],
  create: ({ settings, keyspace }) => new LinkState(settings, keyspace),
  writeGuard: ({ homes }) => new HomeGuard(homes),
  beginLog: (links) => links.doubtHomes(),
};
