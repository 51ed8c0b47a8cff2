/** Shows the shards over HTTP. */
import { commandOf } from '../../resp/words.js';
import { type Exchange, sendJson } from '../http/exchange.js';
import type { Route } from '../http/route.js';
import type { ShardsStatus } from './shapes/shards.js';
import type { ShardLog } from './shard-log.js';

interface Parts {
  readonly log: ShardLog;
  status(): Promise<ShardsStatus>;
}

const noShards: ShardsStatus = {
  self: '',
  shards: [],
  unservedSlots: [],
  contestedSlots: [],
  differentUsers: [],
  sharesUsers: false,
};

async function giveShards({ response, parts, caller, server }: Exchange<Parts>): Promise<void> {
  const status = parts.log.state === null ? noShards : await parts.status();
  const users = server.table.named('acl|users')!;
  const seesUsers = caller.client.user.check(users, commandOf('acl', 'users')) === null;
  sendJson(response, 200, seesUsers ? status : { ...status, differentUsers: [] });
}

export const shardRoutes: readonly Route<Parts>[] = [
  {
    method: 'GET',
    path: '/v1/shards',
    operation: 'listShards',
    gives: { shape: 'ShardsStatus' },
    about:
      'All shards with their slots, sizes and moves; none unless this cluster is a shard. Users ' +
      'that differ are named only to those who may run `ACL USERS`.',
    access: 'user',
    rights: ['info'],
    parameters: [],
    answers: { 200: 'The shards.' },
    handle: giveShards,
  },
];
