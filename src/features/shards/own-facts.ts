/**
 * Collects the facts that this shard reports to other shards: its cluster ID, its nodes' addresses
 * and a digest of its users.
 */

import { createHash } from 'node:crypto';
import { canServe } from '../../group/nodes.js';
import { type SettingPairs, userPrefix } from '../../group/shared-settings.js';
import { storedRules, userNameOf } from '../../server/acl/user-settings.js';
import type { Server } from '../../server/server.js';
import {
  newsOf,
  ownShard,
  type ShardFacts,
  type ShardNews,
  type ShardNode,
  type ShardState,
  withShard,
} from '../../statemachine/api/shards.js';

const digestOf = (text: string) => createHash('sha256').update(text).digest('hex').slice(0, 32);

export class OwnFacts {
  /** Caches `usersDigest`. `version` changes whenever the users or their passwords do. */
  private known = { version: '', digest: '' };

  constructor(
    private readonly parts: Pick<
      Server,
      'acl' | 'group' | 'live' | 'report' | 'settings' | 'sharedSettings'
    >,
    /** Provides the shards that have gone silent. */
    private readonly news: { readonly silent: readonly string[] },
  ) {}

  /**
   * A digest of the `requirepass` that this node was started with. An empty password has one too.
   * After a CONFIG SET here, it matches no other shard's, because this shard's nodes would disagree
   * on the password if they went back to their own values.
   */
  get requirepass(): string {
    const { live, settings } = this.parts;
    const atStart = settings.configured.get('requirepass') ?? '';
    const isChanged = settings.redisValue('requirepass') !== atStart;
    return digestOf(isChanged ? 'changed' : (live.requirepassHash ?? ''));
  }

  /** Whether `requirepass` decides who can log in as the default user. */
  get usesRequirepass(): boolean {
    const { acl } = this.parts;
    return acl.defaultUser.isOn && !acl.sharesDefaultPassword;
  }

  /**
   * Returns each user's name with a digest of its rules and passwords, as they apply on this node.
   */
  users(): SettingPairs {
    const { acl, sharedSettings } = this.parts;
    const settings = sharedSettings.clusterSettings(userPrefix);
    const users = new Map(settings.map(([name, rules]) => [userNameOf(name), rules]));
    if (this.usesRequirepass) users.set('default', storedRules(acl.effective(acl.defaultUser)));
    return [...users].sort().map(([name, rules]) => [name, digestOf(rules)]);
  }

  private get usersDigest(): string {
    const { acl, live } = this.parts;
    const version = `${acl.version} ${this.usesRequirepass && live.requirepassHash}`;
    if (version !== this.known.version) {
      this.known = { version, digest: digestOf(JSON.stringify(this.users())) };
    }
    return this.known.digest;
  }

  /** Returns the current facts, which may be newer than those in the log. */
  present(): ShardFacts {
    const { group, report } = this.parts;
    const { silent } = this.news;
    const leader = group.leader()?.id;
    const nodes = group.nodes().map((node): ShardNode => {
      const { id, host, port, peerPort, httpAddress, zone } = node;
      const tls = node.tls ? { host: node.tls.host, port: node.tls.port } : null;
      const connected = canServe(node);
      const facts = { id, host, port, tls, peerPort, httpAddress, zone, connected };
      return node.self && silent.length > 0 ? { ...facts, silent } : facts;
    });
    nodes.sort((one, other) => Number(other.id === leader) - Number(one.id === leader));
    return { cluster: report.clusterId ?? '', nodes, users: this.usersDigest };
  }

  /**
   * Returns the news to send to other shards. A restored shard's log still describes the cluster
   * that was backed up, so the current cluster's facts are substituted.
   */
  newsFrom(state: ShardState): ShardNews {
    return newsOf(state.isRestored ? withShard(state, state.id, this.present()) : state);
  }

  /** Returns true if the facts in the log are out of date. */
  differFrom(state: ShardState): boolean {
    const { cluster, nodes, users } = ownShard(state);
    return JSON.stringify({ cluster, nodes, users }) !== JSON.stringify(this.present());
  }
}
