/**
 * Records that the default user's shared password is the one in the nodes' configuration. A
 * restored cluster then prefers its own nodes' password, because the backup's may since have been
 * replaced, or have leaked. A password from CONFIG SET or ACL SETUSER has no such record,
 * which holds the cluster's ID and the password's hash.
 */
import type { SettingPairs, SharedSettings } from '../../group/shared-settings.js';
import { configuredPasswordSetting as setting } from '../../group/shared-values.js';
import { hashPassword } from './passwords.js';

export interface ConfiguredPasswordParts {
  readonly sharedSettings: Pick<SharedSettings, 'clusterSetting'>;
  readonly report: { readonly clusterId: string | null };
  /** Returns the hash that `requirepass` has set for all nodes, or null if it hasn't. */
  readonly sharedHash: () => string | null;
  /** Shards that share users keep a restored password, because healthy ones may be using it. */
  readonly isSharedByShards: () => boolean;
}

export class ConfiguredPassword {
  constructor(private readonly parts: ConfiguredPasswordParts) {}

  get isInForce(): boolean {
    const { cluster } = this;
    return cluster !== null && cluster === this.parts.report.clusterId;
  }

  /** True if the password came from the configuration of the cluster that was backed up. */
  get isRestored(): boolean {
    const { cluster } = this;
    const { report, isSharedByShards } = this.parts;
    return cluster !== null && cluster !== report.clusterId && !isSharedByShards();
  }

  /** Returns the changes to log. `password` is the majority's, or null if this node lacks it. */
  update(password: string | null): SettingPairs {
    const { report, sharedHash } = this.parts;
    if (this.isInForce) return [];
    const hash = sharedHash();
    if (password !== null && hashPassword(password) === hash)
      return [[setting, `${report.clusterId} ${hash}`]];
    return this.forget();
  }

  /** Returns the change that goes with a new password, so that the old one leaves no trace. */
  forget(): SettingPairs {
    return this.parts.sharedSettings.clusterSetting(setting) === null ? [] : [[setting, '']];
  }

  /** The cluster whose configuration the password in force came from, or null. */
  private get cluster(): string | null {
    const [cluster, hash] = this.parts.sharedSettings.clusterSetting(setting)?.split(' ') ?? [];
    return hash === this.parts.sharedHash() ? cluster! : null;
  }
}
