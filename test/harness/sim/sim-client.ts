/**
 * A client with one connection to a node. It sends pipelines of requests and never repeats a
 * request. It follows redirects only with new requests. A request without an answer when the
 * connection ends has an unknown result.
 */
import { Connection } from './connection.js';
import { SimFailure } from './failure.js';
import type { Operation } from './operations.js';
import { meaningOf } from './refusals.js';
import {
  audit,
  auditAfterScript,
  execSet,
  lists,
  okay,
  okOrNil,
  plain,
  type Recorder,
  type Request,
  readKey,
  record,
  scores,
  single,
  transfer,
  unrecorded,
  type Watched,
  watch,
} from './requests.js';
import { ErrorReply, type Reply } from './resp.js';
import type { SimNode } from './sim-node.js';
import type { Workload, WorkloadOptions } from './workload.js';

export interface ClientOptions extends WorkloadOptions {
  /** Mean time between two pipelines in ms. */
  readonly thinkMs: number;
  readonly pipelineMax: number;
  /** The time in ms after which the client stops waiting for an answer. */
  readonly patienceMs: number;
  /**
   * Null for normal clients. Otherwise the client only reads, at any node after READONLY, and its
   * reads are checked as linearizable or as stale reads.
   */
  readonly reads: 'linearizable' | 'local' | null;
  /** True if any key may be evicted, because maxkeys is low. */
  readonly evicting: boolean;
  /** The value of `evict-prefixes` if the policy is `reloadable-tlru`, and otherwise null. */
  readonly evictPrefixes: readonly string[] | null;
  /** Returns the minimum time in ms after sending its SET for which a key with a TTL exists. */
  readonly earliestExpiry: (ttlMs: number) => number;
  /**
   * Returns the time in ms after the answer to its SET from which no read returns the key, or null
   * if it is unknown.
   */
  readonly latestExpiry: (ttlMs: number) => number | null;
}

export const registers = ['r0', 'r1', 'r2'];
export const deadlines = ['t0', 't1'];
export const counters = ['c0', 'c1'];
export const texts = ['a0'];
export const accounts = ['b0', 'b1'];
export const manyKeys = Array.from({ length: 24 }, (_, at) => `k${at}`);
/** Under `reloadable-tlru`, these keys keep gaining and losing their mark. */
const mixedKeys = manyKeys.slice(3, 8);

export class SimClient implements Recorder, Workload {
  /** The number of the present connection in the histories. */
  process = 0;
  private answers = 0;
  private connection: Connection | null = null;
  /** The last values of the counters on this connection. They must not decrease. */
  private seen = new Map<string, number>();
  /** True if the node has said that it is not the leader. */
  private isRedirected = false;
  private watched: Watched | null = null;
  /** The connections on which a WATCH was refused. Their next EXEC is refused too. */
  private readonly unwatched = new WeakSet<Connection>();
  private written = 0;
  private askedAt = 0;
  private stopped = false;
  private aim: SimNode | null = null;
  private nodes: readonly SimNode[];

  constructor(
    private readonly options: ClientOptions,
    private readonly name: string,
  ) {
    this.nodes = options.nodes;
    this.think();
  }

  get now(): number {
    return this.options.scheduler.now;
  }

  add(operation: Operation): Operation {
    return this.options.history.add(operation);
  }

  drop(operation: Operation): void {
    this.options.history.drop(operation);
  }

  /** Restricts the client to these nodes. */
  moveTo(nodes: readonly SimNode[]): void {
    this.nodes = nodes;
    this.close();
  }

  stop(): void {
    this.stopped = true;
    this.close();
  }

  private think(): void {
    const { random, thinkMs, scheduler } = this.options;
    scheduler.after((random(1000) / 500) * thinkMs, () => {
      if (this.stopped) return;
      this.act();
      this.think();
    });
  }

  private act(): void {
    const { random, pipelineMax, patienceMs, reads } = this.options;
    if (this.connection?.isClosed === true) this.close();
    if (this.connection?.isIdle === false) {
      if (this.now - this.askedAt > patienceMs) this.close();
      return;
    }
    if (this.isRedirected) this.close();
    const requests = this.connection === null && reads !== null ? [unrecorded('readonly')] : [];
    const connection = this.connection ?? this.connect();
    if (connection === null) return;
    this.askedAt = this.now;
    const count = requests.length + 1 + random(pipelineMax);
    while (requests.length < count) requests.push(...this.choose());
    connection.send(
      requests.map((request) => ({
        commands: request.commands,
        take: (reply) => this.settle(connection, request, reply),
      })),
    );
  }

  private connect(): Connection | null {
    const { nodes } = this;
    const { random, history, wires } = this.options;
    const node = this.aim ?? nodes[random(nodes.length)]!;
    this.aim = null;
    if (!node.up) return null;
    this.process = history.nextProcess++;
    this.connection = new Connection(wires, node);
    return this.connection;
  }

  private close(): void {
    // Late replies make histories easier to decide, since they leave fewer outcomes unknown.
    if (this.options.random(4) === 0) this.connection?.close();
    else this.connection?.leave();
    this.connection = null;
    this.watched = null;
    this.isRedirected = false;
    this.seen = new Map();
  }

  private settle(connection: Connection, request: Request, reply: Reply): void {
    this.answers++;
    if (reply instanceof ErrorReply) return this.failed(connection, request, reply);
    request.settle(reply);
    for (const operation of request.operations) operation.return = this.now;
  }

  private failed(connection: Connection, request: Request, error: ErrorReply): void {
    const { nodes } = this.options;
    if (request.commands[0]![0] === 'watch') this.unwatched.add(connection);
    const isAborted = /could not be watched/.test(error.text) && this.unwatched.delete(connection);
    if (!isAborted && meaningOf(error) === 'unknown') return;
    for (const operation of request.operations) this.drop(operation);
    if (connection !== this.connection || !/^(MOVED|CLUSTERDOWN) /.test(error.text)) return;
    this.isRedirected = true;
    // This includes a leader that is cut off from its peers, because clients may still reach it.
    const leader = /^MOVED \d+ (\w+):/.exec(error.text)?.[1];
    this.aim = nodes.find(({ id }) => id === leader) ?? null;
  }

  private choose(): Request[] {
    const { random, reads, evicting } = this.options;
    if (reads === 'local') return [this.staleRead()];
    if (reads === 'linearizable') return [this.anyRead()];
    if (evicting) return [this.onMany()];
    const kind = random(20);
    if (kind < 7) return this.onRegister(registers[random(registers.length)]!);
    if (kind < 10) return [this.onDeadline(deadlines[random(deadlines.length)]!)];
    if (kind < 14) return [this.onCounter(counters[random(counters.length)]!)];
    if (kind < 16) return [this.onMembers()];
    // Any other transaction would end the WATCH.
    if (this.watched !== null) return this.goOn(this.watched);
    if (random(3) > 0) return [this.onAccounts()];
    const isAfterScript = Math.floor(this.now) % 3 === 0;
    return (isAfterScript ? [auditAfterScript, audit] : [audit]).map((make) =>
      make(this, accounts),
    );
  }

  private fresh(): string {
    return `${this.name}${++this.written}`;
  }

  private get(key: string): Request {
    return readKey(this, key);
  }

  private onRegister(key: string): Request[] {
    const value = this.fresh();
    if (this.watched !== null) return this.goOn(this.watched);
    switch (this.options.random(11)) {
      case 0:
        return [single(record(this, 'setnx', key, value), ['set', key, value, 'NX'], okOrNil)];
      case 1:
        return [single(record(this, 'getset', key, value), ['set', key, value, 'GET'], plain)];
      case 2:
        return [single(record(this, 'getdel', key), ['getdel', key], plain)];
      case 3:
        return [single(record(this, 'del', key), ['del', key], plain)];
      case 4:
      case 5:
        this.watched = { key, value: null, ready: false };
        return watch(this, this.watched);
      case 6:
      case 7:
      case 8:
        return [single(record(this, 'write', key, value), ['set', key, value], okay)];
      default:
        return [this.get(key)];
    }
  }

  /** Returns the EXEC for an earlier WATCH when both answers have arrived. */
  private goOn(watched: Watched): Request[] {
    this.watched = null;
    if (watched.ready) return [execSet(this, watched, this.fresh())];
    return [unrecorded('unwatch'), this.get(watched.key)];
  }

  private onDeadline(key: string): Request {
    const { random, earliestExpiry, latestExpiry } = this.options;
    if (random(5) < 3) return this.get(key);
    const value = this.fresh();
    const ttlMs = 100 + random(1400);
    const set = record(this, 'write', key, value);
    this.vanishes(set, set.call + earliestExpiry(ttlMs), null);
    return single(set, ['set', key, value, 'PX', String(ttlMs)], (reply) => {
      const lateMs = latestExpiry(ttlMs);
      if (lateMs !== null) this.vanishes(set, this.now, this.now + lateMs);
      return okay(reply);
    });
  }

  /**
   * Records that the key may be deleted from that time on if it still has this value, and that it
   * is deleted at `until`.
   */
  private vanishes({ key, value }: Operation, from: number, until: number | null): void {
    this.add({
      process: -1,
      key,
      kind: 'expire',
      call: from,
      return: until,
      value,
      expected: '',
      result: null,
    });
  }

  private onCounter(key: string): Request {
    const { random } = this.options;
    if (random(3) === 0) return this.get(key);
    const delta = String(1 + random(3));
    return single(record(this, 'incr', key, delta), ['incrby', key, delta], plain);
  }

  /** A string, a list or a sorted set. No chance is drawn, or seeds would have other faults. */
  private get growing(): string {
    return [...texts, ...lists, ...scores][this.answers % 3]!;
  }

  /** Appends to a string or a list, or counts in a sorted set. */
  private onMembers(): Request {
    const key = this.growing;
    if (this.options.random(2) === 0) return this.get(key);
    const value = this.fresh();
    if (lists.includes(key)) {
      return single(record(this, 'rpush', key, `${value};`), ['rpush', key, value], plain);
    }
    if (scores.includes(key)) {
      return single(record(this, 'incr', key, '2'), ['zincrby', key, '2', 'count'], plain);
    }
    return single(record(this, 'sappend', key, `${value};`), ['append', key, `${value};`], plain);
  }

  private onAccounts(): Request {
    const [from, to] = this.options.random(2) === 0 ? accounts : [...accounts].reverse();
    return transfer(this, from!, to!, 1 + this.options.random(9));
  }

  private onMany(): Request {
    const { random, evictPrefixes } = this.options;
    const key = manyKeys[random(manyKeys.length)]!;
    if (random(2) === 0) return this.get(key);
    const value = this.fresh();
    const set = record(this, 'write', key, value);
    const isEvictableName = evictPrefixes?.some((prefix) => key.startsWith(prefix)) ?? true;
    // Any other value must stay, so the linearizability check fails if it is evicted.
    const isMarked = !isEvictableName && (!mixedKeys.includes(key) || random(3) === 0);
    if (isEvictableName || isMarked) this.vanishes(set, set.call, null);
    return single(set, ['set', key, value, ...(isMarked ? ['RELOADABLE'] : [])], okay);
  }

  private anyRead(): Request {
    const { random, evicting } = this.options;
    const keys = evicting ? manyKeys : [...registers, ...deadlines, ...counters, ...texts];
    const at = random(keys.length + (evicting ? 0 : 1));
    if (at >= keys.length) return audit(this, accounts);
    return this.get(texts.includes(keys[at]!) ? this.growing : keys[at]!);
  }

  /** Reads a counter. On one connection it never decreases, however stale the node is. */
  private staleRead(): Request {
    const { random } = this.options;
    const key = counters[random(counters.length)]!;
    const { seen } = this;
    const read = record(this, 'read', key);
    this.drop(read);
    const settle = (value: Operation['result']) => {
      const count = Number(value ?? 0);
      if (count < (seen.get(key) ?? 0)) {
        throw new SimFailure('stale reads', `${key} went back to ${count} on one connection`);
      }
      seen.set(key, count);
    };
    return { ...single(read, ['get', key], plain), settle: (reply) => settle(plain(reply)) };
  }
}
