/** All pages, with their group in the navigation and the key that opens them after G. */

import type { ComponentType } from 'preact';
import { BusiestKeys } from '../pages/busiest-keys.js';
import { Changes } from '../pages/changes.js';
import { Charts } from '../pages/charts.js';
import { Clients } from '../pages/clients.js';
import { Commands } from '../pages/commands.js';
import { Eviction } from '../pages/eviction.js';
import { Keys } from '../pages/keys.js';
import { Log } from '../pages/log.js';
import { ManyKeys } from '../pages/many-keys.js';
import { NearCaches } from '../pages/near-caches.js';
import { Nodes } from '../pages/nodes.js';
import { Queues } from '../pages/queues.js';
import { Search } from '../pages/search.js';
import { Shards } from '../pages/shards.js';

type Group = 'Data' | 'Cluster' | 'Tools';

export interface Page {
  /** Name of the page in the URL. */
  readonly name: string;
  readonly title: string;
  readonly icon: string;
  readonly letter: string;
  readonly group: Group;
  /** The page is offered to users who have permission for this command, which shows the same. */
  readonly needs: string;
  readonly View: ComponentType;
  /** Whether the page is also in the bar at the bottom of a phone. */
  readonly isMain: boolean;
}

function page(
  group: Group,
  name: string,
  title: string,
  [icon, letter, needs]: readonly [icon: string, letter: string, needs: string],
  View: ComponentType,
  isMain = false,
): Page {
  return { group, name, title, icon, letter, needs, View, isMain };
}

export const pages: readonly Page[] = [
  page('Data', 'keys', 'Keys', ['keys', 'K', 'scan'], Keys, true),
  page('Data', 'many', 'Bulk actions', ['many', 'M', 'scan'], ManyKeys),
  page('Data', 'changes', 'Changes', ['edit', 'W', 'scan'], Changes, true),
  page('Data', 'busiest', 'Busiest keys', ['busy', 'B', 'type'], BusiestKeys),
  page('Data', 'queues', 'Queues', ['queue', 'Q', 'type'], Queues),
  page('Data', 'search', 'Search', ['search', 'F', 'ft.info'], Search),
  page('Data', 'eviction', 'Eviction', ['leave', 'E', 'info'], Eviction),
  page('Data', 'near', 'Near caches', ['near', 'N', 'client|list'], NearCaches),
  page('Cluster', 'nodes', 'Nodes', ['cluster', 'C', 'cluster|nodes'], Nodes, true),
  page('Cluster', 'shards', 'Shards', ['shards', 'D', 'info'], Shards),
  page('Cluster', 'log', 'Raft log', ['log', 'L', 'monitor'], Log),
  page('Cluster', 'charts', 'Charts', ['charts', 'H', 'info'], Charts, true),
  page('Cluster', 'clients', 'Clients', ['clients', 'P', 'client|list'], Clients),
  page('Tools', 'commands', 'Commands', ['prompt', 'T', 'command'], Commands),
];
