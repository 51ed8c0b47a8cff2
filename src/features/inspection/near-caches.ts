/**
 * Lists the applications that have near caches: the clients of this node that track keys (CLIENT
 * TRACKING) or read a feed of changes (XREAD), grouped by their names. Reads have no extra cost.
 * The tracking table is scanned on request, for a few milliseconds per event loop iteration. If it
 * is large, only a sample of the keys is checked, and the counts are estimated. The contents of
 * near caches that read a feed are known only from their reports (TGCACHE NEAR).
 */

import type { Clock } from '../../ports.js';
import { Args } from '../../resp/args.js';
import type { Acl } from '../../server/acl/acl.js';
import type { User } from '../../server/acl/user.js';
import type { Client } from '../../server/clients/client.js';
import type { CommandTable } from '../../server/command-table.js';
import type { Invalidation, Tracking } from '../../server/pushes/tracking.js';
import { holdersIn } from '../../server/pushes/tracking-table.js';
import type { FeedReader, FeedReaders, ReadRates } from '../changes/feed-readers.js';
import { changeLimits } from '../changes/limits.js';
import { inspectionLimits } from './limits.js';

/** The near caches of one application at one node. Texts are latin1. */
export interface NearCache {
  /** The name that was set with CLIENT SETNAME, otherwise the name of the library. */
  readonly name: string;
  /** The address of the clients; null if the application has set a name. */
  readonly address: string | null;
  /**
   * The number of connections per invalidation method: tracking, or a feed with certain prefixes.
   * One process may use several methods.
   */
  readonly ways: readonly (readonly [way: string, clients: number])[];
  /** Estimates the number of processes, as the connection count of the most common method. */
  readonly instances: number;
  /** Some of the addresses. */
  readonly addresses: readonly string[];
  /** Number of keys that the near caches may hold. With `isAbout` it is an estimate. */
  readonly keys: number;
  readonly isAbout: boolean;
  /**
   * Number of keys by the first part of their names, largest first. Keys that the user may not read
   * are left out.
   */
  readonly folders: readonly (readonly [folder: string, keys: number])[];
  /**
   * Prefixes for which the clients learn of all changes, whether they hold the keys or not (BCAST,
   * XREAD).
   */
  readonly prefixes: readonly string[];
  /** Number of invalidations that were sent. */
  readonly told: number;
  /** The newest invalidations, newest first. */
  readonly lastTold: readonly Invalidation[];
  readonly feeds: FeedStats;
}

/** Statistics of clients that read a feed or report about themselves. Null if unknown. */
export interface FeedStats {
  readonly bytes: number | null;
  readonly versions: readonly string[];
  /** Whether any of the clients is still loading the keys that existed when it began to read. */
  readonly fills: boolean;
  /** How long ago the client that is furthest behind was last up to date, as the node sees it. */
  readonly behindMs: number | null;
  /** The longest time until a client learns of a change, as the clients report it. */
  readonly lagMs: number | null;
  readonly reads: ReadRates | null;
}

export const noFeeds: FeedStats = {
  bytes: null,
  versions: [],
  fills: false,
  behindMs: null,
  lagMs: null,
  reads: null,
};

/** Merges the statistics of two clients or nodes. */
export function joinFeeds(one: FeedStats, other: FeedStats): FeedStats {
  const { reads } = one;
  return {
    bytes: either(one.bytes, other.bytes, (a, b) => a + b),
    versions: [...new Set([...one.versions, ...other.versions])].slice(0, versionsMax),
    fills: one.fills || other.fills,
    behindMs: either(one.behindMs, other.behindMs, Math.max),
    lagMs: either(one.lagMs, other.lagMs, Math.max),
    reads: either(reads, other.reads, (a, b) => ({
      perSecond: a.perSecond + b.perSecond,
      hitsPerSecond: a.hitsPerSecond + b.hitsPerSecond,
    })),
  };
}

function either<T>(one: T | null, other: T | null, join: (one: T, other: T) => T): T | null {
  return one === null || other === null ? (one ?? other) : join(one, other);
}

const versionsMax = 5;
const waysMax = 20;
const foldersMax = 20;
const addressesMax = 20;
const lastInvalidationsMax = 5;
/** Number of clients that are processed in one step. */
const clientsPassedMax = 1000;

/** If several instances of an application received the same invalidation, it is included once. */
export function newestOf(invalidations: readonly Invalidation[]): Invalidation[] {
  const newest = new Map<string, Invalidation>();
  for (const each of [...invalidations].sort((one, other) => other.atMs - one.atMs)) {
    const id = `${each.why} ${each.key}`;
    if (!newest.has(id)) newest.set(id, each);
  }
  return [...newest.values()].slice(0, lastInvalidationsMax);
}

/** Collects the statistics of one application. */
class Tally {
  readonly ways = new Map<string, number>();
  /** The number of sampled keys from the tracking table that this application holds. */
  keys = 0;
  /** Number of keys that clients have reported. It is exact, unlike the estimate from a sample. */
  notifiedKeys = 0;
  private feeds = noFeeds;
  private sent = 0;
  readonly addresses = new Set<string>();
  readonly folders = new Map<string, number>();
  readonly prefixes = new Set<string>();
  private lastSent: Invalidation[] = [];
  private readonly notifiedFolders = new Map<string, number>();

  constructor(
    readonly name: string,
    readonly address: string | null,
  ) {}

  /** Counts a connection. `way` is its invalidation method. */
  add({ host }: Client, way: string): void {
    this.addresses.add(host);
    this.ways.set(way, (this.ways.get(way) ?? 0) + 1);
  }

  /**
   * Adds a client that reads a feed or reports about itself. `isTracked` means that it also uses
   * CLIENT TRACKING for single keys.
   */
  read(reader: FeedReader, mayRead: (key: string) => boolean, isTracked: boolean): void {
    const { says, behindMs, fills, rates } = reader;
    const { keys, bytes, version, lag: lagMs, prefix } = says ?? {};
    const versions = version ? [textOf(version)] : [];
    const said = { bytes: bytes ?? null, versions, lagMs: lagMs ?? null };
    this.feeds = joinFeeds(this.feeds, { ...said, fills, behindMs, reads: rates });
    // The keys of a tracking client are already counted from the tracking table.
    if (keys == null || isTracked) return;
    this.notifiedKeys += keys;
    if (prefix == null || !mayRead(prefix)) return;
    this.notifiedFolders.set(prefix, (this.notifiedFolders.get(prefix) ?? 0) + keys);
  }

  /** Counts a tracked key. `folder` is null if the key's name must not be shown. */
  hold(folder: string | null): void {
    this.keys++;
    if (folder === null) return;
    const known = this.folders.get(folder);
    if (known === undefined && this.folders.size >= inspectionLimits.nearFoldersMax) return;
    this.folders.set(folder, (known ?? 0) + 1);
  }

  addInvalidations(sent: number, last: readonly Invalidation[]): void {
    this.sent += sent;
    this.lastSent.push(...last);
    // Trimming needs a sort, so let many invalidations pile up first.
    if (this.lastSent.length > lastInvalidationsMax * 20) this.lastSent = newestOf(this.lastSent);
  }

  /** `stands` is the number of keys that each checked key represents. */
  result(stands: number): NearCache {
    const ways = [...this.ways].sort(([, one], [, other]) => other - one).slice(0, waysMax);
    const held = [...this.folders].map(([text, keys]) => [text, keys * stands] as const);
    const folders = [...held, ...this.notifiedFolders];
    return {
      name: this.name,
      address: this.address,
      ways,
      instances: ways[0]![1],
      addresses: [...this.addresses].slice(0, addressesMax),
      keys: this.keys * stands + this.notifiedKeys,
      isAbout: stands > 1 && this.keys > 0,
      folders: folders.sort(([, one], [, other]) => other - one).slice(0, foldersMax),
      prefixes: [...this.prefixes].slice(0, foldersMax),
      told: this.sent,
      lastTold: newestOf(this.lastSent),
      feeds: this.feeds,
    };
  }
}

interface Parts {
  readonly acl: Acl;
  readonly clock: Clock;
  readonly table: CommandTable;
  readonly tracking: Tracking;
  readonly feedReaders: FeedReaders;
}

/**
 * Answers the request of another node. Names of keys are included only if this user may read them.
 */
export async function nearCachesFor(parts: Parts, userName: string): Promise<readonly NearCache[]> {
  const user = parts.acl.find(userName);
  if (user === null || !(parts.tracking.clientCount > 0 || parts.feedReaders.any)) return [];
  const mayRead = readingOf(parts, user);
  const [byClient, all] = await talliesOf(parts, mayRead);
  const stands = Math.max(1, Math.ceil(parts.tracking.keyCount / inspectionLimits.nearKeysMax));
  await walk(parts, stands, (key, holders) => {
    const end = key.indexOf(':') + 1;
    const isShown = end <= changeLimits.nearTextBytesMax && mayRead(key);
    const folder = isShown ? key.slice(0, end) : null;
    for (const id of holders) byClient.get(id)?.hold(folder);
  });
  const caches = [...all.values()].map((tally) => tally.result(stands));
  return caches
    .sort((one, other) => other.keys - one.keys)
    .slice(0, inspectionLimits.nearCachesMax);
}

/** Returns a test for whether the user may see a key's name, using the permissions for TYPE. */
function readingOf({ table }: Parts, user: User): (key: string) => boolean {
  if (user.unrestricted) return () => true;
  const reading = table.named('type')!;
  const args = new Args();
  return (key) => {
    args.reset(Buffer.from(key, 'latin1'));
    args.push(0, key.length);
    return user.mayRead(reading, args);
  };
}

async function talliesOf(
  { tracking, feedReaders, clock }: Parts,
  mayRead: (key: string) => boolean,
): Promise<readonly [ReadonlyMap<number, Tally>, ReadonlyMap<string, Tally>]> {
  const byClient = new Map<number, Tally>();
  const all = new Map<string, Tally>();
  const tallyOf = (client: Client) => {
    const [name, address] = nameOf(client);
    const id = `${address ?? ''} ${name}`;
    const tally = all.get(id) ?? new Tally(name, address);
    all.set(id, tally);
    return tally;
  };
  let passed = 0;
  const pass = async () => {
    if (++passed % clientsPassedMax === 0) await nextIteration(clock);
  };
  for (const [client, { mode, sent, lastSent }] of tracking.all()) {
    const tally = tallyOf(client);
    byClient.set(client.id, tally);
    tally.add(client, 'tracking');
    if (mode.broadcast) {
      const prefixes = mode.prefixes.length === 0 ? [''] : mode.prefixes;
      for (const prefix of prefixes) {
        if (prefix.length <= changeLimits.nearTextBytesMax && mayRead(prefix))
          tally.prefixes.add(prefix);
      }
    }
    const seen = lastSent.filter(({ key }) => key === null || mayRead(key));
    tally.addInvalidations(sent, seen);
    await pass();
  }
  for (const [client, reader] of feedReaders.all()) {
    const tally = tallyOf(client);
    const { prefixes, sent, lastSent } = reader;
    tally.add(client, `feed ${[...prefixes].join(' ')}`);
    for (const prefix of prefixes) if (mayRead(prefix)) tally.prefixes.add(prefix);
    tally.addInvalidations(
      sent,
      lastSent.filter(({ key }) => key === null || mayRead(key)),
    );
    tally.read(reader, mayRead, tracking.modeOf(client)?.broadcast === false);
    await pass();
  }
  return [byClient, all];
}

function nameOf({ session, host }: Client): readonly [name: string, address: string | null] {
  return session.name === '' ? [session.libraryName, host] : [session.name, null];
}

const textOf = (latin1: string) => Buffer.from(latin1, 'latin1').toString();

function nextIteration(clock: Parts['clock']): Promise<void> {
  return new Promise((resolve) => clock.nextIteration(resolve));
}

/** Visits one of every `stands` keys. */
async function walk(
  { tracking, clock }: Parts,
  stands: number,
  visit: (key: string, holders: Iterable<number>) => void,
): Promise<void> {
  const held = tracking.held;
  for (let nth = 1; ; nth++) {
    const next = held.next();
    if (next.done) return;
    if (nth % stands === 0) visit(next.value[0], holdersIn(next.value[1]));
    if (nth % inspectionLimits.nearKeysPassedMax === 0) {
      await nextIteration(clock);
    }
  }
}
