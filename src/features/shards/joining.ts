/**
 * Turns an ordinary cluster into a shard. It can become the first shard (`enable`), join existing
 * shards (`join`), or replace a shard that has lost its state (`rejoin`).
 */

import { z } from 'zod';
import { changeRefusal } from '../../group/refusals.js';
import { type SettingPairs, userPrefix } from '../../group/shared-settings.js';
import { commandLimits } from '../../group/shared-values.js';
import { Args } from '../../resp/args.js';
import { tokenPrefix } from '../../server/acl/tokens.js';
import { userNameOf } from '../../server/acl/user-settings.js';
import type { Server } from '../../server/server.js';
import { specByName } from '../../statemachine/api/commands.js';
import { isName, jsonIn, jsonText } from '../../statemachine/api/links.js';
import {
  Answer,
  allSlots,
  type Beginning,
  beginError,
  HASH_SLOTS,
  ownShard,
  restoredError,
  type Shard,
  shardBeginSpec,
  shardOf,
} from '../../statemachine/api/shards.js';
import type { WriteSpec } from '../../statemachine/api/specs.js';
import { shardLimits } from './limits.js';
import type { OwnFacts } from './own-facts.js';
import type { ShardMethods } from './peers/methods.js';
import type { PeerConnections } from './peers/peer-connections.js';
import { loadScripts } from './setup/loaded-scripts.js';
import { expected, ShardError, type ShardLog } from './shard-log.js';
import type { ShardName } from './shard-name.js';
import { copiedSettings, type SharedStore } from './sharing/shared-store.js';
import type { SharingExchange } from './sharing/sharing-exchange.js';
import { claimName } from './unique-names.js';
import { unsupportedSetting } from './unsupported.js';

export interface JoiningParts
  extends Pick<Server, 'acl' | 'group' | 'sharedSettings' | 'report' | 'random' | 'live'> {
  readonly log: ShardLog;
  readonly peers: PeerConnections;
  readonly facts: OwnFacts;
  readonly shardName: ShardName;
  readonly store: SharedStore;
  readonly exchange: SharingExchange;
}

const address = z.object({ host: z.string().min(1), port: z.number().int().min(0).max(65_535) });
const invitationShape = z.object({
  key: z.string(),
  id: z.string(),
  name: z.string(),
  nodes: z.array(address.extend({ tls: address.nullable() })),
});

/** Makes this cluster the first shard. With `isShared`, the shards will share their users. */
export async function enable(
  parts: JoiningParts,
  name: string,
  isShared: boolean,
): Promise<string> {
  const shard = await newShard(parts, name, true);
  const { id } = shard;
  const key = parts.random.bytes(32).toString('hex');
  const epoch = parts.group.state.shards.formerEpoch;
  const owners: Beginning['owners'] = [[0, HASH_SLOTS - 1, epoch, id]];
  await begin(parts, { id, key, shards: [shard], owners, isShared: isShared || undefined });
  if (isShared) await parts.store.found().catch(unfinished);
  return Answer.ok;
}

/** Reports a failure that came after the cluster became a shard, so it can't be a plain refusal. */
function unfinished(cause: unknown): never {
  const { reason } = expected(cause);
  throw new ShardError(`UNCERTAIN this is a shard, but may not share its users yet: ${reason}`);
}

/**
 * Returns the invitation that another cluster needs to join. It contains the shards' secret key.
 */
export async function invite({ log, facts }: JoiningParts, isForRepair = false): Promise<string> {
  const state = await log.current();
  if (state.isRestored && !isForRepair) throw new ShardError(restoredError);
  if (ownShard(state).isRemoved && !isForRepair)
    throw new ShardError('ERR this shard was removed: ask another');
  const invitation = invitationShape.parse({ ...ownShard(facts.newsFrom(state)), key: state.key });
  return Buffer.from(jsonText(invitation)).toString('base64url');
}

/** Adds this cluster to existing shards. `text` is an invitation from invite(). */
export async function join(parts: JoiningParts, name: string, text: string): Promise<string> {
  const shard = await newShard(parts, name, false);
  const { key, news, setup, scripts, inviter } = await askInviter(parts, text);
  const { shards, owners, isRestored, isShared } = news;
  if (isRestored) throw new ShardError(restoredError);
  if (shards.some((known) => known.name === name && !known.isRemoved)) {
    throw new ShardError(
      `ERR there is a shard called ${name} already: choose another name, or let this cluster ` +
        "take its place with 'tgcache-node shard repair'",
    );
  }
  await claimName(parts.peers, news, key, shard);
  await loadScripts(parts.log, scripts);
  await adopt(parts, setup, isShared);
  await begin(parts, { id: shard.id, key, owners, shards: [...shards, shard], isShared });
  const { peers, exchange } = parts;
  if (isShared) await peers.using(inviter, (other) => exchange.sync(other)).catch(unfinished);
  return Answer.ok;
}

/**
 * Makes a cluster that has `shard-name` but no shard state replace the shard with this ID. It
 * starts out as a restored shard, so it serves nothing until it has been repaired.
 */
export async function rejoin(
  parts: JoiningParts,
  id: string,
  text: string,
  isDryRun: boolean,
): Promise<string> {
  const { group, shardName } = parts;
  await checkBeginning(parts, true);
  if (!shardName.isUnassigned) {
    throw new ShardError('ERR only a cluster that has shard-name can take the place of a shard');
  }
  const { key, news, setup, scripts } = await askInviter(parts, text);
  const shard = shardOf(news, id);
  if (shard === null) throw new ShardError('ERR the inviting shard knows no shard with this id');
  shardName.check(shard.name);
  if (isDryRun) return Answer.ok;
  await loadScripts(parts.log, scripts);
  await adopt(parts, setup, news.isShared);
  const held = group.keyspace().size > 0 ? allSlots : [];
  const { owners, shards, isShared } = news;
  return begin(parts, { id, key, owners, shards, held, isShared });
}

async function askInviter({ peers, facts }: JoiningParts, invitation: string) {
  const { data } = invitationShape.safeParse(
    jsonIn(Buffer.from(invitation, 'base64url').toString()),
  );
  if (data === undefined) throw new ShardError('ERR this is no reply of TGCACHE SHARD INVITE');
  const { key } = data;
  const [news, setup, scripts] = await peers.using(
    data,
    async (other) =>
      [
        await other.ask('news', null),
        await other.ask('setup', null),
        await other.ask('scripts', null, shardLimits.scriptsAnswerMs),
      ] as const,
    key,
  );
  if (setup.requirepass !== null && setup.requirepass !== facts.requirepass) {
    throw new ShardError('ERR the new cluster must be started with the requirepass of the shards');
  }
  return { key, news, setup, scripts, inviter: data };
}

/** Answers the `setup` request. */
export function setupOf({
  sharedSettings,
  report,
  facts,
}: JoiningParts): ShardMethods['setup']['result'] {
  const settings: SettingPairs = [
    // A limit that we never had stays unset, so that the new shard later gets the default as we do.
    ...[...copiedSettings, ...commandLimits].map(
      (name) => [name, sharedSettings.clusterSetting(name) ?? ''] as const,
    ),
    ...sharedSettings.clusterSettings(userPrefix),
  ];
  const requirepass = facts.usesRequirepass ? facts.requirepass : null;
  return { settings, requirepass, libraries: report.libraries() };
}

/** Copies the inviting shard's functions and settings, and replaces our users with its users. */
async function adopt(
  { acl, log, sharedSettings, group }: JoiningParts,
  { settings, libraries }: ShardMethods['setup']['result'],
  isShared = false,
): Promise<void> {
  const load = specByName('function|load') as WriteSpec;
  for (const code of libraries)
    await log.write(load, 'LOAD', 'REPLACE', Buffer.from(code, 'latin1'));
  const ownUsers = sharedSettings.clusterSettings(userPrefix).map(([name]) => [name, ''] as const);
  // Delete the tokens of users that are going away. If the shards share their users, delete all
  // tokens, because only the shared ones are valid from now on.
  const users = settings.flatMap(([name]) => (name.startsWith(userPrefix) ? userNameOf(name) : []));
  const staying = new Set(isShared ? [] : ['default', ...users]);
  const tokens = acl.tokens.all
    .filter(({ user }) => !staying.has(user))
    .map(({ id }) => [tokenPrefix + id, ''] as const);
  const pairs = new Map([...ownUsers, ...tokens, ...settings]);
  const outcome = await sharedSettings.changeSettings([...pairs]);
  if (outcome !== null) throw new ShardError(changeRefusal(outcome, group, new Args()));
}

async function newShard(parts: JoiningParts, name: string, isFirst: boolean): Promise<Shard> {
  const { random, facts, shardName } = parts;
  if (!isName(name)) {
    throw new ShardError("ERR the name of a shard has 1 to 64 letters, digits, '_', '.' or '-'");
  }
  await checkBeginning(parts, isFirst);
  shardName.check(name);
  const id = random.bytes(8).toString('hex');
  return { id, name, repairs: 0, version: 1, isRemoved: false, ...facts.present() };
}

/** Throws if this cluster can't become a shard. */
async function checkBeginning({ log, group, live }: JoiningParts, mayHaveKeys: boolean) {
  await log.catchUp();
  const error =
    beginError(group.state.shards, group.state.homes, mayHaveKeys) ?? unsupportedSetting(live);
  if (error !== null) throw new ShardError(error);
}

async function begin(parts: JoiningParts, beginning: Beginning): Promise<string> {
  const { log, random, store } = parts;
  await store.forget();
  // A shard that starts as a restored one derives the offset of its key versions from this.
  const nonce = random.bytes(4).toString('hex');
  return log.write(shardBeginSpec, jsonText(beginning), nonce);
}
