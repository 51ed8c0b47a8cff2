/**
 * `TGCACHE SHARD SHARE`, which turns on shared users. This shard's users, tokens and settings
 * replace those of every other shard.
 */

import { type SettingPairs, userPrefix } from '../../../group/shared-settings.js';
import { passwordIsShared } from '../../../server/acl/acl.js';
import { lastRulesPrefix } from '../../../server/acl/repeated-rules.js';
import { tokenPrefix } from '../../../server/acl/tokens.js';
import { historyPrefix } from '../../../server/acl/user-history.js';
import { userNameOf } from '../../../server/acl/user-settings.js';
import { keyEventsSetting, sharedKeyEvents } from '../../../server/commands/key-events-setting.js';
import { oldVotePrefixes } from '../../../server/edited-settings.js';
import type { Server } from '../../../server/server.js';
import { policyFlags, policySetting } from '../../../statemachine/api/admission.js';
import { otherShards, type Shard } from '../../../statemachine/api/shards.js';
import { shardLimits } from '../limits.js';
import type { OwnFacts } from '../own-facts.js';
import type { ShardMethods } from '../peers/methods.js';
import { expected, ShardError } from '../shard-log.js';
import { changesBetween } from './shared-store.js';
import { checkMember, type ExchangeParts, type SharingExchange } from './sharing-exchange.js';

export interface FirstSharingParts extends ExchangeParts, Pick<Server, 'settings'> {
  readonly facts: OwnFacts;
  readonly exchange: SharingExchange;
}

/** The command's reply, which lists the users, tokens and settings that change on each shard. */
export interface SharingPlan {
  readonly wasShared: boolean;
  readonly shards: readonly {
    readonly name: string;
    readonly added: readonly string[];
    readonly replaced: readonly string[];
    readonly removed: readonly string[];
  }[];
}

type Unshared = ShardMethods['unshared']['result'];

export function unsharedOf({ store, facts }: FirstSharingParts): Unshared {
  const { standing, settings } = store;
  return { standing, settings, requirepass: facts.requirepass };
}

export async function share(parts: FirstSharingParts, isDryRun: boolean): Promise<SharingPlan> {
  const { log, store, exchange } = parts;
  const shards = otherShards(await log.current());
  checkMember(store.standing);
  const others = await Promise.all(shards.map((shard) => askUnshared(parts, shard)));
  const wasShared = [store, ...others.map(({ standing }) => standing)].some(
    ({ sharing }) => sharing.epoch > 0,
  );
  const plan = wasShared ? [] : others.map((other, at) => planFor(parts, shards[at]!, other));
  if (isDryRun) return { wasShared, shards: plan };
  if (!wasShared) {
    await store.found(ownKeyEvents(parts, others)).catch((cause: unknown) => {
      throw new ShardError(
        `UNCERTAIN sharing may have begun, so repeat this: ${expected(cause).reason}`,
      );
    });
  }
  const { missing } = await exchange.confirm(({ epoch }) => epoch > 0);
  if (missing.length === 0) return { wasShared, shards: plan };
  throw new ShardError(`UNCERTAIN sharing has begun, but ${missing[0]!.reason}; it will follow`);
}

async function askUnshared({ peers }: FirstSharingParts, shard: Shard): Promise<Unshared> {
  const answer = await peers.using(shard, (other) =>
    other.ask('unshared', null, shardLimits.shardWriteMs),
  );
  if (!answer.standing.news.isRestored) return answer;
  throw new ShardError(`ERR the shard ${shard.name} needs 'tgcache-node shard repair' first`);
}

function planFor({ store, facts }: FirstSharingParts, { name }: Shard, other: Unshared) {
  if (facts.usesRequirepass && other.requirepass !== facts.requirepass) {
    throw new ShardError(
      `ERR the shard ${name} has another requirepass: make them equal, or first give the default ` +
        'user its password here with ACL SETUSER',
    );
  }
  const had = new Set(other.settings.flatMap(([setting, value]) => (value ? [setting] : [])));
  // Leave out the settings that only record users' earlier rules and histories, or earlier edits.
  const records = [lastRulesPrefix, historyPrefix, ...oldVotePrefixes];
  const changes = changesBetween(other.settings, store.settings).filter(
    ([setting]) => !records.some((prefix) => setting.startsWith(prefix)),
  );
  const labels = (kind: string) => {
    const all = changes
      .filter(([setting, value]) => kindOf(setting, had.has(setting), value !== '') === kind)
      .map(([setting]) => labelOf(policyFlags.includes(setting) ? policySetting : setting));
    return [...new Set(all)].sort();
  };
  return { name, added: labels('added'), replaced: labels('replaced'), removed: labels('removed') };
}

/**
 * Classifies a change. Settings and the default user always exist, so they can only be replaced.
 */
function kindOf(setting: string, isBefore: boolean, isAfter: boolean): string {
  const alwaysExists = !setting.includes(':') || setting === `${userPrefix}default`;
  return alwaysExists || isBefore === isAfter ? 'replaced' : isAfter ? 'added' : 'removed';
}

function labelOf(setting: string): string {
  if (setting.startsWith(userPrefix)) return `the user ${userNameOf(setting)}`;
  if (setting.startsWith(tokenPrefix)) return `the token ${setting.slice(tokenPrefix.length)}`;
  return setting === passwordIsShared ? 'the password of default' : `the setting ${setting}`;
}

/**
 * Returns this node's `notify-keyspace-events` as a shared setting, if other shards have a value in
 * their logs and we don't. Sharing would otherwise just delete their logged value. A node keeps its
 * current value when the logged one is deleted, so their nodes wouldn't switch to ours.
 */
function ownKeyEvents(parts: FirstSharingParts, others: readonly Unshared[]): SettingPairs {
  const isStored = ({ settings }: Pick<Unshared, 'settings'>) =>
    settings.some(([name, value]) => name === keyEventsSetting && value !== '');
  if (isStored(parts.store) || !others.some(isStored)) return [];
  return sharedKeyEvents(parts.settings.redisValue(keyEventsSetting) ?? '');
}
