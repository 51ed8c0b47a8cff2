/** Detects a source's version and capabilities, and discovers the masters of a Redis Cluster. */

import { isIP } from 'node:net';
import { type ConnectionOptions, checkServerIdentity } from 'node:tls';
import { parseInfo } from '../../admin/client/info.js';
import { formatHostPort } from '../../net/host-port.js';
import { type TargetName, targetWith, type Version } from '../rdb/targets.js';
import type { Source } from './source.js';
import type { SourceReader } from './source-reader.js';

export class SourceServer {
  readonly isValkey: boolean;
  /** The version as major + minor / 100, so 6.2 is 6.02. */
  private readonly number: number;
  readonly isCluster: boolean;
  /** True if the source is a tgcache node, which might even belong to the destination cluster. */
  readonly isTgcache: boolean;
  readonly version: string;

  private constructor(
    info: ReadonlyMap<string, string>,
    /** The names of its modules. */
    private readonly modules: readonly string[],
  ) {
    this.isValkey = info.get('server_name') === 'valkey';
    this.isTgcache = info.has('tgcache_node');
    this.isCluster = (info.get('server_mode') ?? info.get('redis_mode')) === 'cluster';
    const version = info.get('valkey_version') ?? info.get('redis_version') ?? '0.0';
    const [major, minor] = version.split('.').map(Number);
    this.number = major! + minor! / 100;
    this.version = `${this.isValkey ? 'Valkey' : 'Redis'} ${version}`;
  }

  static async ask(reader: Pick<SourceReader, 'must'>): Promise<SourceServer> {
    const info = parseInfo(String(await reader.must(0, ['INFO', 'server'])));
    const modules = String(await reader.must(0, ['INFO', 'modules']));
    return new SourceServer(info, modules.match(/(?<=^module:name=)[^,]+/gm) ?? []);
  }

  /** Whether it supports the FAILOVER command, which came in Redis 6.2 and isn't for clusters. */
  get hasFailover(): boolean {
    return this.canHoldWrites && !this.isCluster;
  }

  /** Whether CLIENT PAUSE can pause writes while still serving reads. */
  get canHoldWrites(): boolean {
    return this.number >= 6.02;
  }

  /** Whether SCAN knows the option TYPE. */
  get canScanTypes(): boolean {
    return this.number >= 6;
  }

  /** Whether it knows PEXPIRETIME. */
  get hasExpireTime(): boolean {
    return this.number >= 7;
  }

  /**
   * Whether it can replicate from tgcache after the switch, so that clients can switch back. Redis
   * before 7.0 can't read the values that tgcache sends.
   */
  get canFollow(): boolean {
    return this.number >= 7;
  }

  /** The export format that this server can read. */
  get target(): TargetName {
    return targetWith(this.format, this.modules, this.isValkey);
  }

  private get format(): Version {
    if (this.isValkey) return this.number >= 9 ? 'valkey9' : 'redis7.0';
    if (this.number >= 8.12) return 'redis8.12';
    if (this.number >= 8.08) return 'redis8.8';
    return this.number >= 7.04 ? 'redis7.4' : 'redis7.0';
  }
}

/** Returns the masters of a Redis Cluster, given one of its nodes. */
export async function mastersOf(reader: SourceReader, source: Source): Promise<Source[]> {
  return (await ownersOfSlots(reader)).map(({ host, hostName, port }) => {
    // A node may not know its own address.
    const address = { host: host || source.address.host, port };
    const { login } = source;
    const tls = login.tls ? acceptingNames(login.tls, [hostName, source.address.host]) : null;
    return { address, login: { ...login, tls }, name: formatHostPort(address) };
  });
}

/**
 * We connect to masters by IP address, but their certificates often only contain host names: either
 * the one that the master announces, or the one that the operator gave for the whole cluster.
 */
function acceptingNames(tls: ConnectionOptions, names: readonly string[]): ConnectionOptions {
  if (tls.servername !== undefined) return tls;
  const hostNames = names.filter((name) => name !== '' && isIP(name) === 0);
  return {
    ...tls,
    checkServerIdentity: (host, certificate) =>
      hostNames.some((name) => checkServerIdentity(name, certificate) === undefined)
        ? undefined
        : checkServerIdentity(host, certificate),
  };
}

/** Returns a line per master with its ID and slots. Migrating slots appear in square brackets. */
export async function slotsOf(reader: SourceReader): Promise<string[]> {
  return (await ownersOfSlots(reader)).map(({ id, slots }) => [id, ...slots].join(' '));
}

async function ownersOfSlots(reader: SourceReader) {
  const lines = String(await reader.must(0, ['CLUSTER', 'NODES'])).split('\n');
  return lines.flatMap((line) => {
    const [id = '', at = '', flags = '', , , , , , ...slots] = line.trim().split(' ');
    const [, host = '', port, hostName = ''] = /^(.*?):(\d+)@[^,]*,?([^,]*)/.exec(at) ?? [];
    const isOwner = flags.split(',').includes('master') && slots.length > 0;
    return isOwner && port !== undefined ? [{ id, host, hostName, port: Number(port), slots }] : [];
  });
}
