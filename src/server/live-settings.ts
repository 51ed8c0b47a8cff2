/**
 * Caches the settings that the server needs while handling commands, in parsed form. They are
 * reread periodically and after each CONFIG SET, so that commands don't have to look them up.
 */

import { getHeapStatistics } from 'node:v8';
import { assert } from '../errors.js';
import type { MemoryReport } from '../group/group-report.js';
import type { SharedSettings } from '../group/shared-settings.js';
import { bytesOfSetting, type SettingsAccess } from '../settings/settings-access.js';
import { hashPassword } from './acl/passwords.js';
import { serverLimits } from './limits.js';

const heapBytesMax = getHeapStatistics().heap_size_limit;

export const clusterEnabled = 'cluster-enabled';

export interface OutputLimit {
  /** Above this size the client is closed at once. */
  readonly hardBytes: number;
  /** If the output stays above this size for `softMs`, the client is closed; 0 means no limit. */
  readonly softBytes: number;
  readonly softMs: number;
}

/**
 * Turns `client-output-buffer-limit` off. A client is still closed at a fixed limit of 2 GiB of
 * unread output (`connectionOutputHardMax`), which includes the memory of its streamed replies.
 */
const noOutputLimit: OutputLimit = {
  hardBytes: Number.POSITIVE_INFINITY,
  softBytes: 0,
  softMs: 0,
};

export class LiveSettings {
  /** The hash of the password, in the format of users' passwords; null if no password is set. */
  requirepassHash!: string | null;
  maxclients!: number;
  /** Idle clients are closed after this time; 0 means never. */
  idleMsMax!: number;
  /** 0 means off. */
  keepAliveMs!: number;
  /** Maximum size of one argument (proto-max-bulk-len). */
  bulkBytesMax!: number;
  /** Maximum size of one command or transaction (client-query-buffer-limit). */
  queryBytesMax!: number;
  /**
   * The memory that all clients' buffers may use together (maxmemory-clients); 0 means no limit.
   */
  clientsBytesMax!: number;
  inputBytesMax!: number;
  connectionsBytesMax!: number;
  /**
   * A factor of up to 1 that scales down the memory limits of FT.SEARCH and FT.AGGREGATE on a node
   * with little memory.
   */
  searchesShare!: number;
  /** Maximum size of unread output, by client class (Redis: client-output-buffer-limit). */
  normalOutput!: OutputLimit;
  pubsubOutput!: OutputLimit;
  /** These two fields limit the table of keys that clients have cached with CLIENT TRACKING. */
  trackedKeysMax!: number;
  trackedBytesMax!: number;
  /** The value of max-staleness-ms. */
  stalenessMsMax!: number;
  /** Maximum number of entries in ACL LOG. */
  aclLogMax!: number;
  /** The value of protected-mode (see clients/protected-mode.ts). */
  protectedMode!: boolean;
  /** The part of a client certificate that names the user. */
  certificateUserPart!: 'off' | 'CN' | 'URI';
  /** Threshold in microseconds; a negative value means off. */
  slowlogUs!: number;
  slowlogMax!: number;
  /** 0 means off. */
  latencyThresholdMs!: number;
  latencyTracking!: boolean;
  /** The value of notify-keyspace-events. */
  keyEvents!: string;
  /**
   * Whether a follower answers writes with MOVED, forwards them, or decides per client (`auto`).
   */
  followerWrites!: 'auto' | 'redirect' | 'forward';
  /** True for `cluster-masters all` (see cluster-map.ts). */
  spreadsMasters!: boolean;
  /** True for `cluster-enabled no`: each node presents itself as a master without replicas. */
  isStandalone!: boolean;
  /**
   * Whether clients that have asked for maintenance notifications get the push message MOVING,
   * which tells them to reconnect to the leader (`maint-notifications`).
   */
  movesClients!: boolean;
  /** The name by which Sentinel clients look up the leader (`sentinel-master-name`). */
  masterName!: string;
  /** The shard that this node belongs to (`shard-name`), or '' if that isn't set. */
  shardName!: string;

  /** The callbacks that were passed to onRefresh(). */
  private readonly followers: (() => void)[] = [];

  constructor(
    private readonly settings: SettingsAccess,
    private readonly shared: Pick<SharedSettings, 'clusterSetting' | 'onSettings'>,
    private readonly memory: Pick<
      MemoryReport,
      'clientsBytesMax' | 'inputBytesMax' | 'connectionsBytesMax' | 'searchesShare'
    >,
  ) {
    shared.onSettings((changed) => {
      if (changed === null || changed.has(clusterEnabled) || changed.has('maxmemory'))
        this.refresh();
    });
    this.refresh();
  }

  /** `run` is called after each refresh, for the parts that depend on settings. */
  onRefresh(run: () => void): void {
    this.followers.push(run);
  }

  refresh(): void {
    const requirepass = bytesOfSetting(this.text('requirepass'));
    this.requirepassHash = requirepass === '' ? null : hashPassword(requirepass);
    this.maxclients = this.number('maxclients');
    this.idleMsMax = this.number('timeout') * 1000;
    this.keepAliveMs = this.number('tcp-keepalive') * 1000;
    this.bulkBytesMax = this.number('proto-max-bulk-len');
    this.queryBytesMax = this.number('client-query-buffer-limit');
    this.clientsBytesMax = this.memory.clientsBytesMax;
    this.inputBytesMax = this.memory.inputBytesMax;
    this.connectionsBytesMax = this.memory.connectionsBytesMax;
    this.searchesShare = this.memory.searchesShare;
    const keysMax = this.number('tracking-table-max-keys');
    this.trackedKeysMax = Math.min(
      keysMax || serverLimits.trackedKeysMax,
      serverLimits.trackedKeysMax,
    );
    const bytesMax = this.number('tracking-table-max-bytes');
    this.trackedBytesMax = bytesMax || heapBytesMax * serverLimits.trackingHeapShare;
    this.stalenessMsMax = this.number('max-staleness-ms');
    this.aclLogMax = this.number('acllog-max-len');
    this.protectedMode = this.text('protected-mode') !== 'no';
    this.certificateUserPart = this.text(
      'tls-auth-clients-user',
    ) as LiveSettings['certificateUserPart'];
    this.slowlogUs = this.number('slowlog-log-slower-than');
    this.slowlogMax = this.number('slowlog-max-len');
    this.latencyThresholdMs = this.number('latency-monitor-threshold');
    this.latencyTracking = this.text('latency-tracking') !== 'no';
    this.keyEvents = this.text('notify-keyspace-events');
    const isCluster = this.shared.clusterSetting(clusterEnabled) ?? this.text(clusterEnabled);
    this.isStandalone = isCluster === 'no';
    const writes = this.isStandalone ? 'forward' : this.text('follower-writes');
    this.followerWrites = writes as LiveSettings['followerWrites'];
    this.spreadsMasters = this.text('cluster-masters') === 'all';
    this.movesClients = this.text('maint-notifications') === 'yes';
    this.masterName = this.text('sentinel-master-name');
    this.shardName = this.text('shard-name');
    this.normalOutput = this.outputLimit('normal');
    this.pubsubOutput = this.outputLimit('pubsub');
    for (const run of this.followers) run();
  }

  private outputLimit(name: string): OutputLimit {
    const text = this.text('client-output-buffer-limit');
    const found = new RegExp(`${name} (\\d+) (\\d+) (\\d+)`).exec(text);
    if (found === null) return noOutputLimit;
    const [hard, soft, seconds] = found.slice(1).map(Number) as [number, number, number];
    return { hardBytes: hard || noOutputLimit.hardBytes, softBytes: soft, softMs: seconds * 1000 };
  }

  private number(name: string): number {
    return Number(this.text(name));
  }

  private text(name: string): string {
    const value = this.settings.redisValue(name);
    assert(value !== null, `no setting is named ${name}`);
    return value;
  }
}
