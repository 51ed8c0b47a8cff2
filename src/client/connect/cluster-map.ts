/** Ranks the nodes that CLUSTER SHARDS reports, to decide which one this client should use. */

import { monotonicMs } from '../clock.js';
import type { Address } from '../driver/driver.js';
import { nameOf } from './servers.js';

/** A distance is at most pi, so this ranks after every node with a location. */
const otherNodesRank = 5;

/** Latitude and longitude in degrees. */
export type GeoLocation = readonly [number, number];

export interface Preference {
  /** These nodes come before all others, in this order. */
  readonly preferred: readonly Address[];
  /** Nodes of this zone come next. Null if there is no preferred zone. */
  readonly zone: string | null;
  /** Then come the nodes that are nearest to this location. Null if there is none. */
  readonly location: GeoLocation | null;
}

interface KnownNode {
  readonly address: Address;
  readonly zone: string | null;
  readonly location: GeoLocation | null;
  readonly isLeader: boolean;
  readonly isOnline: boolean;
}

export interface KnownShard {
  readonly id: string;
  /** The shard's hash slot ranges, flattened: `[first, last, first, last, ...]`. */
  readonly slots: readonly number[];
  readonly nodes: readonly KnownNode[];
}

/** The defaults for a node that CLUSTER SHARDS hasn't reported. */
const unknown = { zone: null, location: null, isLeader: false, isOnline: true };

/** How long a node is ranked behind the others after it has failed. */
const failedMs = 3000;
/** Response times that differ by at most this much count as equal. */
export const sameTimeMs = 5;

/** A penalty that is added to the `preference` of nodes that have failed or are offline. */
const unavailablePenalty = 1000;

/** A node's sort key. The fields are compared in order, and lower numbers are better. */
interface Rank {
  /** The node's rank according to the client's `preferred`, `zone` and `location` options. */
  readonly preference: number;
  /** The response time in ms, which decides between nodes of equal preference. */
  readonly timeMs: number;
  /** 0 for the leader and 1 for other nodes. It breaks ties, such as when nothing was measured. */
  readonly role: number;
}

export class ClusterMap {
  /** The id of the shard to which the map is limited, or null for a cluster without shards. */
  shard: string | null = null;
  /** Called when the cluster turns out to be a shard. */
  onShards: (shards: readonly KnownShard[]) => void = () => {};
  private nodes: readonly KnownNode[] = [];
  /** The monotonic time at which each failed node's `failedMs` ends, by `host:port`. */
  private readonly failedUntil = new Map<string, number>();
  /**
   * The read latency in milliseconds of nodes with equal preference, by `host:port`. Empty if the
   * differences don't matter.
   */
  responseTimes: ReadonlyMap<string, number> = new Map();

  constructor(
    /** Returns the configured addresses, which may include nodes that the map doesn't have. */
    private readonly configuredAddresses: () => readonly Address[],
    private readonly preference: Preference,
    /** Whether the client uses TLS, for which nodes may have a separate port. */
    private readonly usesTls = false,
  ) {}

  /** Reads the answer to CLUSTER SHARDS, in RESP2 or RESP3. */
  learn(reply: unknown): void {
    const shards = shardsIn(reply) ?? [];
    if (this.shard !== null) {
      this.nodes = shards.find(({ id }) => id === this.shard)?.nodes ?? this.nodes;
    } else if (shards.length > 0) {
      this.bind(shards[0]!);
      this.onShards(shards);
    } else this.nodes = listOf(reply).flatMap((shard) => nodesOf(shard, this.usesTls));
  }

  /** Limits the map to one shard's nodes. */
  bind({ id, nodes }: KnownShard): void {
    this.shard = id;
    this.nodes = nodes;
  }

  /** Forgets the nodes of a cluster that was replaced. */
  reset(): void {
    this.shard = null;
    this.nodes = [];
  }

  has(address: Address): boolean {
    return this.nodes.some((node) => nameOf(node.address) === nameOf(address));
  }

  /** Records the leader that a MOVED reply pointed to. */
  setLeader(leader: Address): void {
    this.responseTimes = new Map();
    const name = nameOf(leader);
    const others = this.nodes.filter(({ address }) => nameOf(address) !== name);
    const listed = this.nodes.find(({ address }) => nameOf(address) === name);
    const found = listed ?? { ...unknown, address: leader };
    this.nodes = [
      ...others.map((node) => ({ ...node, isLeader: false })),
      { ...found, isLeader: true },
    ];
  }

  markFailed(address: Address): void {
    this.failedUntil.set(nameOf(address), monotonicMs() + failedMs);
  }

  /**
   * The best available nodes that the client's options rank equally. The leader comes first if it
   * is one of them.
   */
  get bestNodes(): readonly { readonly address: Address; readonly isLeader: boolean }[] {
    const ranked = this.nodes.map((node) => ({
      node,
      rank: this.rank(nameOf(node.address), node),
    }));
    const best = Math.min(...ranked.map(({ rank }) => rank.preference));
    return ranked
      .filter(({ rank }) => rank.preference === best && best < unavailablePenalty)
      .sort((a, b) => a.rank.role - b.rank.role)
      .map(({ node }) => node);
  }

  /**
   * Returns all candidate addresses, best first. The `current` node is only overtaken by a node of
   * equal preference if that node is clearly faster.
   */
  inOrder(current: Address | null = null): readonly Address[] {
    const nodes = new Map(this.nodes.map((node) => [nameOf(node.address), node]));
    // With shards, only use this shard's own nodes. A configured address may lead to another shard,
    // which couldn't recognize a resent write that this shard has already executed.
    const others =
      this.shard === null ? [...this.configuredAddresses(), ...this.preference.preferred] : [];
    for (const address of others) {
      const name = nameOf(address);
      if (!nodes.has(name)) nodes.set(name, { ...unknown, address });
    }
    const currentName = current === null ? null : nameOf(current);
    const ranked = [...nodes].map(([name, node]) => {
      const rank = this.rank(name, node);
      const timeMs = name === currentName ? withHysteresis(rank.timeMs) : rank.timeMs;
      return { node, rank: { ...rank, timeMs } };
    });
    return ranked.sort((a, b) => compareRanks(a.rank, b.rank)).map(({ node }) => node.address);
  }

  private rank(name: string, node: KnownNode): Rank {
    const hasFailed = (this.failedUntil.get(name) ?? 0) > monotonicMs();
    return {
      preference:
        (hasFailed || !node.isOnline ? unavailablePenalty : 0) + this.preferenceFor(name, node),
      timeMs: this.responseTimes.get(name) ?? Number.POSITIVE_INFINITY,
      role: node.isLeader ? 0 : 1,
    };
  }

  private preferenceFor(name: string, node: KnownNode): number {
    const { preferred, zone, location } = this.preference;
    const wanted = preferred.findIndex((address) => nameOf(address) === name);
    if (wanted >= 0) return wanted - preferred.length;
    if (zone !== null && node.zone === zone) return 0;
    if (location !== null && node.location !== null) return 1 + distance(location, node.location);
    return otherNodesRank;
  }
}

function compareRanks(a: Rank, b: Rank): number {
  if (a.preference !== b.preference) return a.preference - b.preference;
  // Unknown times are infinite, so subtracting them would give NaN.
  if (a.timeMs !== b.timeMs) return a.timeMs < b.timeMs ? -1 : 1;
  return a.role - b.role;
}

/**
 * Returns the time that another node must beat, which is both `sameTimeMs` and 25% lower. This
 * hysteresis keeps clients from moving back and forth.
 */
function withHysteresis(timeMs: number): number {
  return Math.min(timeMs - sameTimeMs, timeMs * 0.75);
}

/** Returns the great-circle distance in radians, from 0 to pi. */
function distance(one: GeoLocation, other: GeoLocation): number {
  const [lat, lon, otherLat, otherLon] = [...one, ...other].map((deg) => (deg * Math.PI) / 180);
  const along = Math.cos(lat!) * Math.cos(otherLat!) * Math.cos(lon! - otherLon!);
  return Math.acos(Math.min(1, Math.sin(lat!) * Math.sin(otherLat!) + along));
}

/** Parses a location in the format of `--location`. */
export function parseLocation(text: string): GeoLocation {
  const [lat, lon, ...others] = text.split(',').map(Number);
  const isValid = Math.abs(lat!) <= 90 && Math.abs(lon!) <= 180 && others.length === 0;
  if (!isValid) throw new TypeError(`location: '${text}' is not LAT,LON in degrees`);
  return [lat!, lon!];
}

/**
 * Returns the shards in a CLUSTER SHARDS reply, starting with the replying node's. The list is
 * empty for an unsharded cluster, and the result is null if the node doesn't know any slots yet.
 */
export function shardsIn(reply: unknown): readonly KnownShard[] | null {
  const shards = listOf(reply).map((shard) => {
    const fields = fieldsOf(shard);
    const slots = listOf(fields.get('slots')).map(Number);
    // A shard already reports the right port for this connection, with or without TLS.
    return { id: String(fields.get('id') ?? ''), slots, nodes: nodesOf(shard) };
  });
  return shards.some(({ slots }) => slots.length > 0) ? shards.filter(({ id }) => id !== '') : null;
}

function nodesOf(shard: unknown, usesTls = false): KnownNode[] {
  return listOf(fieldsOf(shard).get('nodes')).map((node) => {
    const fields = fieldsOf(node);
    const text = (name: string) => String(fields.get(name) ?? '');
    const port = (usesTls && text('tls-port')) || text('port');
    return {
      address: { host: text('endpoint') || text('ip'), port: Number(port) },
      zone: text('availability-zone') || null,
      location: text('location') === '' ? null : parseLocation(text('location')),
      isLeader: text('role') === 'master',
      isOnline: text('health') !== 'fail',
    };
  });
}

function listOf(reply: unknown): readonly unknown[] {
  return Array.isArray(reply) ? reply : [];
}

/**
 * Reads the fields of a map, which is an object in RESP3 and a flat list of names and values in
 * RESP2.
 */
function fieldsOf(reply: unknown): ReadonlyMap<string, unknown> {
  if (!Array.isArray(reply)) return new Map(Object.entries(reply as object));
  const fields = new Map<string, unknown>();
  for (let at = 0; at + 1 < reply.length; at += 2) fields.set(String(reply[at]), reply[at + 1]);
  return fields;
}
