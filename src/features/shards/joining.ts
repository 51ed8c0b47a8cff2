/** Makes a cluster the first shard, or one more. */
import { z } from 'zod';
import { type SettingPairs, userPrefix } from '../../group/group.js';
import { changeRefusal } from '../../group/refusals.js';
import { Args } from '../../resp/args.js';
import { passwordIsShared } from '../../server/acl/acl.js';
import type { Server } from '../../server/server.js';
import { specByName } from '../../statemachine/api/commands.js';
import { isName, jsonIn, jsonText } from '../../statemachine/api/links.js';
import {
  type Beginning,
  beginError,
  HASH_SLOTS,
  ownShard,
  restoredError,
  type Shard,
  shardBeginSpec,
} from '../../statemachine/api/shards.js';
import type { WriteSpec } from '../../statemachine/api/specs.js';
import type { OwnFacts } from './own-facts.js';
import type { PeerConnections } from './peers/peer-connections.js';
import type { Questions } from './peers/questions.js';
import { ShardError, type ShardLog } from './shard-log.js';
import { unsupportedSetting } from './unsupported.js';

export interface JoiningParts
  extends Pick<Server, 'group' | 'sharedSettings' | 'report' | 'chance' | 'live'> {
  readonly log: ShardLog;
  readonly peers: PeerConnections;
  readonly facts: OwnFacts;
}

/** The shared settings that a new shard copies besides the users. Its limits stay its own. */
const copiedSettings = [
  'databases',
  'default-ttl',
  'keep-prefixes',
  'max-ttl',
  'maxmemory-policy',
  'notify-keyspace-events',
  passwordIsShared,
];

const address = z.object({ host: z.string().min(1), port: z.number().int().min(0).max(65_535) });
const invitationShape = z.object({
  ...{ key: z.string(), id: z.string(), name: z.string() },
  nodes: z.array(address.extend({ tls: address.nullable() })),
});

export async function enable(parts: JoiningParts, name: string): Promise<string> {
  const shard = await newShard(parts, name, true);
  const { id } = shard;
  const key = parts.chance.bytes(32).toString('hex');
  const epoch = parts.group.state.shards.formerEpoch;
  return begin(parts, { id, key, shards: [shard], owners: [[0, HASH_SLOTS - 1, epoch, id]] });
}

/** Returns what another cluster needs to join. It contains the key of the shards. */
export async function invite({ log }: JoiningParts): Promise<string> {
  const state = await log.current();
  if (state.isRestored) throw new ShardError(restoredError);
  if (ownShard(state).isRemoved) throw new ShardError('ERR this shard was removed: ask another');
  const invitation = invitationShape.parse({ ...ownShard(state), key: state.key });
  return Buffer.from(jsonText(invitation)).toString('base64url');
}

export async function join(parts: JoiningParts, name: string, text: string): Promise<string> {
  const { data } = invitationShape.safeParse(jsonIn(Buffer.from(text, 'base64url').toString()));
  if (data === undefined) throw new ShardError('ERR this is no reply of TGCACHE SHARD INVITE');
  const shard = await newShard(parts, name, false);
  const { key } = data;
  const [{ shards, owners }, setup] = await parts.peers.using(
    data,
    async (other) => [await other.ask('news', null), await other.ask('setup', null)] as const,
    key,
  );
  if (shards.some((known) => known.name === name && !known.isRemoved)) {
    throw new ShardError(`ERR there is a shard called ${name} already: choose another name`);
  }
  if (setup.requirepass !== null && setup.requirepass !== parts.facts.requirepass) {
    throw new ShardError('ERR the new cluster must be started with the requirepass of the shards');
  }
  await adopt(parts, setup);
  return begin(parts, { id: shard.id, key, owners, shards: [...shards, shard] });
}

export function setupOf({
  sharedSettings,
  report,
  facts,
}: JoiningParts): Questions['setup']['answer'] {
  const settings: SettingPairs = [
    ...copiedSettings.map((name) => [name, sharedSettings.clusterSetting(name) ?? ''] as const),
    ...sharedSettings.clusterSettings(userPrefix),
  ];
  const requirepass = facts.usesRequirepass ? facts.requirepass : null;
  return { settings, requirepass, libraries: report.libraries() };
}

/** Takes the functions and settings of the other shard, and its users in place of the own ones. */
async function adopt(
  { log, sharedSettings, group }: JoiningParts,
  { settings, libraries }: Questions['setup']['answer'],
): Promise<void> {
  const load = specByName('function|load') as WriteSpec;
  for (const code of libraries)
    await log.write(load, 'LOAD', 'REPLACE', Buffer.from(code, 'latin1'));
  const ownUsers = sharedSettings.clusterSettings(userPrefix).map(([name]) => [name, ''] as const);
  const outcome = await sharedSettings.changeSettings([...new Map([...ownUsers, ...settings])]);
  if (outcome !== null) throw new ShardError(changeRefusal(outcome, group, new Args()));
}

async function newShard(parts: JoiningParts, name: string, isFirst: boolean): Promise<Shard> {
  const { log, group, live, chance, facts } = parts;
  if (!isName(name)) {
    throw new ShardError("ERR the name of a shard has 1 to 64 letters, digits, '_', '.' or '-'");
  }
  await log.catchUp();
  const error =
    beginError(group.state.shards, group.state.homes, isFirst) ?? unsupportedSetting(live);
  if (error !== null) throw new ShardError(error);
  const id = chance.bytes(8).toString('hex');
  return { id, name, repairs: 0, version: 1, isRemoved: false, ...facts.present() };
}

function begin({ log }: JoiningParts, beginning: Beginning): Promise<string> {
  return log.write(shardBeginSpec, jsonText(beginning));
}
