/** Links and homes as a part of the state. Snapshots have them among the shared settings. */

import type { Part } from '../part.js';
import { HomeGuard } from './home-rules.js';
import { linkApplySpec, linkSetSpec } from './link-commands.js';
import { LinkState } from './link-state.js';

export const linksPart: Part<LinkState> = {
  commands: [linkSetSpec, linkApplySpec],
  create: ({ settings, keyspace }) => new LinkState(settings, keyspace),
  writeGuard: ({ homes }) => new HomeGuard(homes),
};
