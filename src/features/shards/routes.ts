/** The HTTP routes that list the shards' names and report their status. */
import { commandOf } from '../../resp/words.js';
import { subcommandsOf } from '../../server/command-table.js';
import { ownShard } from '../../statemachine/api/shards.js';
import { type Exchange, sendJson } from '../http/exchange.js';
import { HttpError } from '../http/http-error.js';
import type { Route } from '../http/route.js';
import { forwardsHttp, namesOfShards } from './forwarding/forwarder.js';
import type { ShardNames } from './shapes/names.js';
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
  differentLibraries: [],
  differentSettings: [],
  sharesUsers: false,
  orderingShard: null,
  blockedUsers: [],
};

async function giveShards({ response, parts, caller, server }: Exchange<Parts>): Promise<void> {
  const status = parts.log.state === null ? noShards : await parts.status();
  const mayRun = (...words: string[]) =>
    caller.client.user.check(server.table.named(words.join('|'))!, commandOf(...words)) === null;
  sendJson(response, 200, {
    ...status,
    differentUsers: mayRun('acl', 'users') ? status.differentUsers : [],
    blockedUsers: mayRun('acl', 'users') ? status.blockedUsers : [],
    differentLibraries: mayRun('function', 'list') ? status.differentLibraries : [],
  });
}

function giveNames({ response, parts, caller, server }: Exchange<Parts>): void {
  const specs = server.table.all.flatMap((spec) => [spec, ...subcommandsOf(spec)]);
  const { user } = caller.client;
  if (!specs.some((spec) => !spec.flags.includes('no_auth') && user.mayRun(spec))) {
    throw new HttpError(403, 'NOPERM the user may run no command');
  }
  const { state } = parts.log;
  const names: ShardNames = {
    own: state && ownShard(state).name,
    all: state === null ? [] : namesOfShards(state),
    reachesAll: forwardsHttp(state),
  };
  sendJson(response, 200, names);
}

export const shardRoutes: readonly Route<Parts>[] = [
  {
    method: 'GET',
    path: '/v1/shard-names',
    operation: 'listShardNames',
    allowsProvisional: true,
    gives: { shape: 'ShardNames' },
    about: 'The names of the shards, for the parameter `shard`. It asks no other shard.',
    access: 'user',
    parameters: [],
    answers: { 200: 'The names.', 403: 'The user may run no command.' },
    handle: giveNames,
  },
  {
    method: 'GET',
    path: '/v1/shards',
    operation: 'listShards',
    allowsProvisional: true,
    gives: { shape: 'ShardsStatus' },
    about:
      'All shards with their slots, sizes and moves; none unless this cluster is a shard. Users ' +
      'that differ or are blocked are named only to those who may run `ACL USERS`, and ' +
      'libraries to those who may run `FUNCTION LIST`.',
    access: 'user',
    rights: ['info'],
    parameters: [],
    answers: { 200: 'The shards.' },
    handle: giveShards,
  },
];
