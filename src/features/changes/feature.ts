/** The stream of all changes to keys, for near caches, replicas and other readers. */
import type { Extension } from '../../server/extension.js';
import type { FeatureHost } from '../feature.js';
import type { HttpFeature } from '../http/http-feature.js';
import { ChangeFeed } from './change-feed.js';
import { FeedReaders } from './feed-readers.js';
import { getCommand, unchangedCommand } from './get-and-unchanged.js';
import { nearCommand } from './near-command.js';
import { changeRoutes } from './routes.js';
import { feedXread } from './xread.js';

declare module '../../group/peer-rpc.js' {
  interface RpcMethods {
    /** Makes the node keep recording changes, with or without values, for readers elsewhere. */
    'hold-changes': { params: { values: boolean } | null; result: undefined };
  }
}

export interface Changes extends Extension {
  readonly feed: ChangeFeed;
  readonly feedReaders: FeedReaders;
}

export const changes: HttpFeature<Changes> = { create, routes: changeRoutes };

function create({ server }: FeatureHost): Changes {
  const { group, report, clock, peerRpc, listeners, acl, table, faults } = server;
  const feed = new ChangeFeed({ group, report, clock, peerRpc, listeners, acl, table, faults });
  const feedReaders = new FeedReaders(clock);
  return {
    feed,
    feedReaders,
    subcommands: [getCommand(server), unchangedCommand(server), nearCommand({ feedReaders })],
    variants: [feedXread({ group, clock, table, acl, feed, feedReaders })],
    rpcHandlers: { 'hold-changes': (params) => void feed.holdForOthers(params?.values === true) },
    checks: [() => feed.tick()],
    forget: (client) => feedReaders.forget(client),
  };
}
