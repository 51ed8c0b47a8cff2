/** Implements blocking commands, such as BLPOP and XREAD with BLOCK. */
import type { Extension } from '../../server/extension.js';
import type { FeatureHost } from '../feature.js';
import type { HttpFeature } from '../http/http-feature.js';
import { blockingXread } from './blocking-xread.js';
import { KeyWaits } from './key-waits.js';
import type { WaitAnswer, WaitChanges } from './messages.js';
import { waitedKeyRoutes } from './routes.js';
import { UnreadLists } from './unread-lists.js';
import { type WaitedKeyReport, WaitedKeys } from './waited-keys.js';
import { WaitingClients } from './waiting-clients.js';

declare module '../../group/peer-rpc.js' {
  interface RpcMethods {
    /** Tells the leader which of the node's clients have started or stopped blocking. */
    'waiting-clients': { params: WaitChanges; result: WaitAnswer };
    /** Lists the keys on which the node's clients are blocked. */
    'waited-keys': { params: null; result: WaitedKeyReport };
    /** Counts the node's clients that are blocked on one key. */
    'waits-for-key': { params: { db: number; key: string }; result: number };
  }
}

export interface Waiting extends Extension {
  readonly waitedKeys: WaitedKeys;
  readonly waitingClients: WaitingClients;
}

export const waiting: HttpFeature<Waiting> = { create, routes: waitedKeyRoutes };

function create({ server }: FeatureHost): Waiting {
  const { nodeId, group, report, clock, random, settings, listeners, peerRpc, usage } = server;
  const waitedKeys = new WaitedKeys({ group, clock });
  const keyWaits = new KeyWaits({ group, clock, listeners });
  const waitingClients = new WaitingClients({
    nodeId,
    group,
    report,
    clock,
    random,
    settings,
    listeners,
    peerRpc,
    usage,
    waitedKeys,
  });
  const unreadLists = new UnreadLists(server, waitingClients.queue);
  const blockingKeys = () =>
    [
      ['total_blocking_keys', new Set([...waitingClients.keyNames('all'), ...keyWaits.names]).size],
      ['total_blocking_keys_on_nokey', waitingClients.keyNames('reads').size],
    ] as const;
  return {
    waitedKeys,
    waitingClients,
    blockingWrites: waitingClients,
    variants: [blockingXread({ group, clock, keyWaits, waitedKeys })],
    rpcHandlers: {
      'waiting-clients': (changes) => waitingClients.queue.change(changes),
      'waited-keys': () => waitedKeys.report,
      'waits-for-key': ({ db, key }) => waitedKeys.countFor(db, key),
    },
    info: [{ section: 'Clients', after: 'clients_in_timeout_table', fields: blockingKeys }],
    checks: [
      () => waitingClients.tick(),
      server.faults.guarded('looking for unread lists', () => unreadLists.tick()),
    ],
    findings: () => unreadLists.notices(),
    forget: (client) => waitingClients.forget(client),
  };
}
