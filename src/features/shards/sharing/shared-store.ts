/**
 * Stores this shard's copy of the shared users, tokens and settings in the cluster's shared
 * settings. Every write is a compare-and-swap on the `sharing` setting, which holds the stamp, so a
 * write that was computed from a stale state is never logged.
 */

import { changeRefusal } from '../../../group/refusals.js';
import {
  blockedUsersSetting,
  ifUnchanged,
  type SettingPairs,
  userPrefix,
} from '../../../group/shared-settings.js';
import { Args } from '../../../resp/args.js';
import { passwordIsShared } from '../../../server/acl/acl.js';
import { lastRulesPrefix } from '../../../server/acl/repeated-rules.js';
import { tokenPrefix } from '../../../server/acl/tokens.js';
import { historyPrefix } from '../../../server/acl/user-history.js';
import type { Server } from '../../../server/server.js';
import { commonSettings } from '../../../settings/shard-settings.js';
import { policyFlags } from '../../../statemachine/api/admission.js';
import { jsonText } from '../../../statemachine/api/links.js';
import {
  appointed,
  blockedUsers,
  changedSince,
  hasChange,
  isNewerStamp,
  mergeSharing,
  noSharing,
  type Sharing,
  type Stamp,
  type Standing,
  sharesUsers,
} from '../../../statemachine/api/shards.js';
import { shardLimits } from '../limits.js';
import type { OwnFacts } from '../own-facts.js';
import type { SharingMessage, Update } from '../peers/methods.js';
import { ShardError, type ShardLog } from '../shard-log.js';

/** The settings that shards share besides users. A new shard copies them even if sharing is off. */
export const copiedSettings = [...commonSettings, ...policyFlags, passwordIsShared];
const sharedPrefixes = [userPrefix, tokenPrefix, lastRulesPrefix, historyPrefix];
/** The name of the shared setting that holds this shard's `Sharing`, as JSON. */
export const sharingSetting = 'sharing';

export function isSharedByShards(name: string): boolean {
  return copiedSettings.includes(name) || sharedPrefixes.some((each) => name.startsWith(each));
}

/** Returns the pairs that turn one set of settings into another. */
export function changesBetween(from: SettingPairs, to: SettingPairs): SettingPairs {
  const before = new Map(from);
  const after = new Map([...from.map(([name]) => [name, ''] as const), ...to]);
  return [...after].filter(([name, value]) => value !== (before.get(name) ?? ''));
}

interface StoreParts extends Pick<Server, 'group' | 'sharedSettings'> {
  readonly log: ShardLog;
  readonly facts: OwnFacts;
}

type Written = readonly [sharing: Sharing, settings?: SettingPairs];

export class SharedStore {
  constructor(private readonly parts: StoreParts) {}

  /** True if shared users are turned on. */
  get isShared(): boolean {
    return sharesUsers(this.parts.log.state);
  }

  /**
   * The state of the shared users: their stamp, the ordering shard, the recent changes and the
   * blocked users. Its epoch is 0 until this shard has founded or received such a state.
   */
  get sharing(): Sharing {
    const text = this.isShared ? this.parts.sharedSettings.clusterSetting(sharingSetting) : null;
    return text === null ? noSharing : JSON.parse(text);
  }

  get standing(): Standing {
    const { facts, log } = this.parts;
    return { news: facts.newsFrom(log.known()), sharing: this.sharing };
  }

  get settings(): SettingPairs {
    const { sharedSettings } = this.parts;
    const users = sharedPrefixes.flatMap((prefix) => sharedSettings.clusterSettings(prefix));
    return [...this.pairsOf(copiedSettings), ...users];
  }

  pairsOf(names: readonly string[]): SettingPairs {
    return names.map((name) => [name, this.parts.sharedSettings.clusterSetting(name) ?? '']);
  }

  /**
   * Builds a sync message. If the other shard would adopt our stamp, the message also has the
   * settings that it lacks.
   */
  messageFor(other: Standing | null, isRepair: boolean): SharingMessage {
    const { standing } = this;
    if (other === null || !isNewerStamp(mergeSharing(other, standing, isRepair), other.sharing)) {
      return { standing, isRepair, update: null };
    }
    const { epoch, founder, version } = other.sharing;
    const names = changedSince(standing.sharing, other.sharing);
    const update: Update =
      names === null
        ? { since: null, settings: this.settings }
        : { since: { epoch, founder, version }, settings: this.pairsOf(names) };
    return { standing, isRepair, update };
  }

  /**
   * Merges another shard's message into our state. A newer stamp is only adopted if the message
   * also carries the settings that go with it.
   */
  async take({ standing: told, isRepair, update }: SharingMessage): Promise<void> {
    await this.parts.log.learn(told.news);
    if (this.sharing.epoch === 0) {
      if (mergeSharing(this.standing, told, isRepair).epoch === 0) return;
      await this.start();
    }
    await this.write((own) => {
      const sharing = mergeSharing(own, told, isRepair);
      if (!isNewerStamp(sharing, own.sharing)) return [sharing];
      if (update?.since === null) return [sharing, changesBetween(this.settings, update.settings)];
      const fits = update !== null && hasChange(own.sharing, update.since);
      return fits ? [sharing, update.settings] : [own.sharing];
    });
  }

  /** Starts the first epoch from this shard's settings, unless it already has a shared state. */
  async found(settings: SettingPairs = []): Promise<void> {
    await this.start();
    // Clear the users' histories, or another shard that has a user with the same name would see a
    // different creation time, conclude that its user had been deleted, and end that user's logins.
    const histories = changesBetween(this.parts.sharedSettings.clusterSettings(historyPrefix), []);
    const pairs = [...settings, ...histories];
    await this.write((own) =>
      own.sharing.epoch > 0 ? [own.sharing] : [appointed(own, own.news.id, this.unixMs), pairs],
    );
  }

  /**
   * Turns sharing on and writes a stamp. If a change to the users was computed before sharing was
   * on and hasn't been logged yet, the new stamp makes it fail.
   */
  private async start(): Promise<void> {
    if (!this.isShared) await this.parts.log.apply('share', undefined);
    await this.write(({ sharing }) => [sharing]);
  }

  get unixMs(): number {
    const { group } = this.parts;
    return Math.floor(group.clockMs + group.keyspace().wallAheadMs);
  }

  /**
   * Logs what `make` computes from the current state: the state to store, followed by any settings
   * to change along with it. If another write wins, `make` is called again.
   */
  async write(make: (own: Standing) => Written): Promise<Stamp> {
    const { log, sharedSettings, group } = this.parts;
    for (let tries = 0; tries < shardLimits.sharingTriesMax; tries++) {
      if (!sharesUsers(log.known())) throw new ShardError(notSharedError);
      const [sharing, settings = []] = make(this.standing);
      const text = jsonText(sharing);
      if (text === sharedSettings.clusterSetting(sharingSetting)) return sharing;
      const users = blockedUsers(sharing);
      const blocked = [blockedUsersSetting, users.length > 0 ? jsonText(users) : ''] as const;
      const pairs = [...settings, blocked, [sharingSetting, text] as const];
      const outcome = await sharedSettings.changeSettings(pairs, ifUnchanged);
      if (outcome === null) return sharing;
      if (outcome !== 'outdated') throw new ShardError(changeRefusal(outcome, group, new Args()));
      await log.catchUp();
    }
    throw new ShardError('TRYAGAIN too many changes of users are being made at once');
  }

  /** Removes any stamp that is left from an earlier time as a shard. */
  async forget(): Promise<void> {
    const { sharedSettings, group } = this.parts;
    if (sharedSettings.clusterSetting(sharingSetting) === null) return;
    const outcome = await sharedSettings.changeSettings([[sharingSetting, '']], ifUnchanged);
    if (outcome !== null) throw new ShardError(changeRefusal(outcome, group, new Args()));
  }
}

export const notSharedError =
  "ERR these shards do not share their users: see 'tgcache-node shard share'";
