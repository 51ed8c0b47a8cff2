/**
 * While keys that can't be evicted are filling the cache, the leader samples their names, so that a
 * notice can report their largest prefixes. A client only learns about keys that it may list.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { notice } from '../../../group/findings.js';
import type { Finding } from '../../../group/node-reports.js';
import { commandOf } from '../../../resp/words.js';
import { ReadableKeys } from '../../../server/acl/readable-keys.js';
import type { Client } from '../../../server/clients/client.js';
import { checkKeyspace } from '../../../server/diagnosis/checks.js';
import type { Server } from '../../../server/server.js';
import { withEscapedStars } from '../../../settings/prefix-lists.js';
import { decodePrefix, encodePrefix } from '../../../statemachine/api/bytes.js';
import type { StreamedView } from '../../../statemachine/api/keys.js';
import type { KeyScanScheduler } from '../key-scans/key-scans.js';
import { NameSample, type SampledName } from './name-sample.js';
import { findCommonPrefixes, type PrefixGroup, weightOf } from './prefix-groups.js';

/** The pause between scans grows with the number of keys, so that they take little CPU time. */
const pauseMsMin = 10_000;
const pauseMsPerKey = 0.1;

const namedMax = 3;
/** Smaller prefixes aren't reported. */
const namedShareMin = 0.01;
/** Making a smaller prefix evictable wouldn't free enough to be worth the risk. */
const suggestedShareMin = 0.1;

/** The result has no quotes, spaces or control characters, so it's safe between single quotes. */
const encode = (prefix: Uint8Array) => withEscapedStars('evict-prefixes', encodePrefix(prefix));
const textOf = ({ prefix }: PrefixGroup) => encode(Buffer.from(prefix, 'latin1'));

/** Returns what the limit that is closer to being reached counts. */
function measureOf({ maxkeys, maxmemory, unevictable }: StreamedView): 'keys' | 'bytes' {
  const ofMemory = maxmemory === 0 ? 0 : unevictable.bytes / maxmemory;
  return maxkeys > 0 && unevictable.keys / maxkeys > ofMemory ? 'keys' : 'bytes';
}

/** Changes whenever other keys become evictable because of a setting. */
const rulesOf = ({ policy, names }: StreamedView) =>
  `${policy}\n${names.text}\n${names.reloadableText}`;

export class PrefixNotice {
  private names: readonly SampledName[] = [];
  /** The rules under which the latest scan began, or null before the first one. */
  private rules: string | null = null;
  private isScanning = false;
  private dueMs = 0;

  constructor(
    private readonly server: Server,
    private readonly keyScans: KeyScanScheduler,
  ) {}

  /** Null unless this node is the leader, and has a finding about unevictable keys. */
  private get currentRules(): string | null {
    const { group } = this.server;
    return checkKeyspace({ group }).length > 0 ? rulesOf(group.keyspace()) : null;
  }

  /** Called periodically. */
  tick(): void {
    const { clock, faults } = this.server;
    if (this.isScanning) return;
    const rules = this.currentRules;
    if (rules === null || this.keyScans.isFull) return;
    if (rules !== this.rules) this.names = [];
    else if (clock.monotonicMs() < this.dueMs) return;
    this.rules = rules;
    this.scan().catch((error: unknown) => faults.report('sampling unevictable keys', error));
  }

  private async scan(): Promise<void> {
    const { server, keyScans } = this;
    const { group, clock } = server;
    const sample = new NameSample(measureOf(group.keyspace()));
    const pauseMs = Math.max(pauseMsMin, pauseMsPerKey * group.keyspace().size);
    const scan = keyScans.beginForNode((keyspace, record) => {
      if (!keyspace.eviction.mayEvict(record)) sample.add(keyspace, record);
    });
    this.isScanning = true;
    try {
      if (await keyScans.schedule(scan, () => !group.isLeader)) this.names = sample.names;
    } finally {
      this.isScanning = false;
      this.dueMs = clock.monotonicMs() + pauseMs;
    }
  }

  notices(viewer?: Client): Finding[] {
    if (viewer === undefined || this.currentRules !== this.rules) return [];
    const total = weightOf(this.names);
    const largest = findCommonPrefixes(this.namesFor(viewer))
      .filter(({ prefix, weight }) => prefix !== '' && weight >= namedShareMin * total)
      .slice(0, namedMax);
    if (largest.length === 0) return [];
    const list = largest.map(
      (each) => `'${textOf(each)}' (about ${Math.round((100 * each.weight) / total)}%)`,
    );
    const suggested = largest.find(
      ({ names, weight }) =>
        weight >= suggestedShareMin * total &&
        2 * weightOf(names.filter(({ isProtected }) => isProtected)) < weight,
    );
    const cause = `The largest prefixes of the keys that can't be evicted: ${list.join(', ')}.`;
    const remedy =
      (suggested && this.suggest(textOf(suggested))) ??
      "Delete the keys that you don't need, or raise the limit.";
    return [notice('unevictable-prefixes', null, cause, remedy)];
  }

  private namesFor({ session: { user, isProvisional } }: Client): readonly SampledName[] {
    const { table } = this.server;
    if (isProvisional || user.check(table.named('scan')!, commandOf('SCAN', '0')) !== null) {
      return [];
    }
    const readable = new ReadableKeys(user, table.named('type')!);
    return this.names.filter(({ name, isCut }) =>
      isCut ? user.unrestricted : readable.has(Buffer.from(name, 'latin1'), 0, name.length),
    );
  }

  /** Returns how to make a prefix evictable, or null if `evict-prefixes` can't do that. */
  private suggest(prefix: string): string | null {
    const { group, sharedSettings } = this.server;
    const { policy } = group.keyspace();
    if (policy !== 'reloadable-tlru' && policy !== 'noeviction') return null;
    const listed = (sharedSettings.clusterSetting('evict-prefixes') ?? '').split(' ');
    const existing = listed.filter((each) => each !== '').map((each) => encode(decodePrefix(each)));
    const all = [...new Set([...existing, prefix])];
    if (all.length > agreedLimits.keepPrefixesMax) return null;
    const change = policy === 'noeviction' ? 'maxmemory-policy reloadable-tlru ' : '';
    return (
      `If '${prefix}' only has values that can be loaded again, and no sessions, locks or jobs, ` +
      `run: CONFIG SET ${change}evict-prefixes '${all.join(' ')}'`
    );
  }
}
