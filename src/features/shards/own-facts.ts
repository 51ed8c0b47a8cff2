/** What this shard tells the others about its nodes and users. */
import { createHash } from 'node:crypto';
import { type SettingPairs, userPrefix } from '../../group/group.js';
import { userNameOf } from '../../server/acl/user-settings.js';
import type { Server } from '../../server/server.js';
import {
  ownShard,
  type ShardFacts,
  type ShardNode,
  type ShardState,
} from '../../statemachine/api/shards.js';

const digestOf = (text: string) => createHash('sha256').update(text).digest('hex').slice(0, 32);

export class OwnFacts {
  private usersDigest: string | null = null;

  constructor(private readonly parts: Pick<Server, 'group' | 'report' | 'sharedSettings'>) {
    parts.sharedSettings.onSettings((changed) => {
      const names = changed === null ? [userPrefix] : [...changed];
      if (names.some((name) => name.startsWith(userPrefix))) this.usersDigest = null;
    });
  }

  /** Returns the name of each user with a digest of its rules and passwords. */
  users(): SettingPairs {
    const settings = [...this.parts.sharedSettings.clusterSettings(userPrefix)].sort();
    return settings.map(([name, rules]) => [userNameOf(name), digestOf(rules)]);
  }

  present(): ShardFacts {
    const { group, report } = this.parts;
    const leader = group.leader()?.id;
    const nodes = group.nodes().map((node): ShardNode => {
      const { id, host, port, peerPort, httpAddress, zone } = node;
      const tls = node.tls ? { host: node.tls.host, port: node.tls.port } : null;
      const connected = node.self || node.connected;
      return { id, host, port, tls, peerPort, httpAddress, zone, connected };
    });
    nodes.sort((one, other) => Number(other.id === leader) - Number(one.id === leader));
    this.usersDigest ??= digestOf(JSON.stringify(this.users()));
    return { cluster: report.clusterId ?? '', nodes, users: this.usersDigest };
  }

  differFrom(state: ShardState): boolean {
    const { cluster, nodes, users } = ownShard(state);
    return JSON.stringify({ cluster, nodes, users }) !== JSON.stringify(this.present());
  }
}
