/**
 * Tracks the keys on which this node's clients are blocked, for reports to operators. It also logs
 * their names, which protects those queues from eviction
 * (statemachine/keyspace/eviction/protected-names.ts). A name is logged once, when the first wait
 * for it ends. That isn't necessary if the client was served, because applying HAND-OUT protects
 * the keys too.
 */

import { agreedLimits } from '../../agreed-limits.js';
import type { Group } from '../../group/group.js';
import { LogWriter } from '../../group/log-writer.js';
import type { ClientWait } from '../../group/node-reports.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import type { Client } from '../../server/clients/client.js';
import { type KeyspaceSpec, keyPositions, type SpecBase } from '../../statemachine/api/specs.js';
import { keepSpec, waitedPositions } from '../../statemachine/api/waiting.js';
import { waitingLimits } from './limits.js';

/** Plain data, because it is sent between nodes. */
export interface WaitedKey {
  readonly db: number;
  /** As latin1. */
  readonly key: string;
  readonly clients: number;
  /**
   * The consumer groups in which clients wait, each with its name as latin1 and its number of
   * waiting clients. It is missing if there are too many groups, and in reports from nodes before
   * 0.5.
   */
  readonly groups?: readonly (readonly [name: string, clients: number])[];
}

export interface WaitedKeyReport {
  /** The keys for which most clients wait. */
  readonly keys: readonly WaitedKey[];
  /** The number of all keys for which clients of the node wait. */
  readonly total: number;
}

/** Parses a node's answer. Returns null if it is not a report. */
export function parseWaitedKeys(report: WaitedKeyReport | undefined): WaitedKeyReport | null {
  return report && Array.isArray(report.keys) ? report : null;
}

export interface WaitedKeysParts {
  readonly group: Group;
  readonly clock: Clock;
}

interface Waiters {
  readonly db: number;
  readonly key: string;
  /** The number of the newest wait for the key. */
  lastWait: number;
  clients: number;
  /** Number of these clients by consumer group; null if none has had one. */
  groups: Map<string, number> | null;
}

interface BegunWait extends Omit<ClientWait, 'keys' | 'moreKeys'> {
  readonly keys: readonly Waiters[];
}

const isShort = (name: string) => name.length <= agreedLimits.waitedNameBytesMax;

/** A report only considers this many keys when it picks those with the most waiting clients. */
const keysComparedMax = 10_000;

export class WaitedKeys {
  private readonly writer: LogWriter;
  /** The names that are not logged yet, as latin1. */
  private readonly unsent = new Set<string>();
  /** The waiting clients by database and key. */
  private readonly databases: (Map<string, Waiters> | undefined)[] = [];
  private begun = 0;
  private readonly waits = new Map<Client, BegunWait>();

  constructor(private readonly parts: WaitedKeysParts) {
    this.writer = new LogWriter(parts.group, parts.clock);
  }

  /**
   * Registers a client that starts to block, and returns a function to call when it stops. `args`
   * must stay valid until then. `words` are the arguments as Latin-1. The keys in it are replaced
   * with shared strings, so that thousands of waits don't each keep a copy.
   */
  begin(client: Client, spec: KeyspaceSpec, args: Args, words = args.texts(0)): () => void {
    const waiting = spec.kind === 'write' ? spec.waiting : undefined;
    const positions =
      spec.kind === 'write' ? waitedPositions(spec, args) : keyPositions(spec, args);
    const group = waiting?.reads?.groupIn(args) ?? null;
    const keys: Waiters[] = [];
    const wait = { command: spec.name, keys, group, since: this.parts.clock.wallMs() };
    const number = ++this.begun;
    for (const at of positions) {
      const waiters = this.waitersOf(client.database, words[at]!);
      words[at] = waiters.key;
      // A command may name a key twice.
      if (waiters.lastWait === number) continue;
      waiters.lastWait = number;
      keys.push(waiters);
      this.count(waiters, group, 1);
    }
    this.waits.set(client, wait);
    // Log a cluster's very first wait immediately, because it may never end. Blocking only protects
    // the keys that clients wait on, and a queue may keep its jobs' data in other keys. So the
    // leader warns when it evicts keys without a TTL, but only once the log shows that the cluster
    // is used for queues.
    if (!this.parts.group.keyspace().names.hasWaitedFor) this.remember(spec, args, words);
    return () => {
      for (const waiters of keys) this.count(waiters, group, -1);
      this.waits.delete(client);
      this.remember(spec, args, words);
    };
  }

  private waitersOf(db: number, key: string): Waiters {
    const existing = this.databases[db]?.get(key);
    if (existing !== undefined) return existing;
    const waiters = { db, key, clients: 0, groups: null, lastWait: 0 };
    this.databases[db] ??= new Map();
    this.databases[db].set(key, waiters);
    return waiters;
  }

  private count(waiters: Waiters, group: string | null, more: number): void {
    waiters.clients += more;
    if (waiters.clients === 0) this.databases[waiters.db]!.delete(waiters.key);
    if (group === null) return;
    waiters.groups ??= new Map();
    const consumers = (waiters.groups.get(group) ?? 0) + more;
    if (consumers === 0) waiters.groups.delete(group);
    else waiters.groups.set(group, consumers);
  }

  /** Returns what the client waits for, or null. The names are latin1. */
  waitOf(client: Client): ClientWait | null {
    const wait = this.waits.get(client);
    if (wait === undefined) return null;
    const keys = wait.keys
      .slice(0, waitingLimits.clientWaitKeysMax)
      .map(({ key }) => key)
      .filter(isShort);
    const group = wait.group !== null && isShort(wait.group) ? wait.group : null;
    return { ...wait, keys, group, moreKeys: wait.keys.length - keys.length };
  }

  countFor(db: number, key: string): number {
    return this.databases[db]?.get(key)?.clients ?? 0;
  }

  get report(): WaitedKeyReport {
    const found: Waiters[] = [];
    let total = 0;
    for (const keys of this.databases) {
      total += keys?.size ?? 0;
      for (const waiters of keys?.values() ?? []) {
        if (found.length === keysComparedMax) break;
        found.push(waiters);
      }
    }
    found.sort((one, other) => other.clients - one.clients);
    let groupsLeft: number = waitingLimits.waitedGroupsShownMax;
    const keys = found.slice(0, waitingLimits.waitedKeysShownMax).map((waiters): WaitedKey => {
      const waited = { db: waiters.db, key: waiters.key, clients: waiters.clients };
      if ((waiters.groups?.size ?? 0) > groupsLeft) return waited;
      const groups = [...(waiters.groups ?? [])].filter(([group]) => isShort(group));
      groupsLeft -= groups.length;
      return { ...waited, groups };
    });
    return { keys, total };
  }

  /** Logs the names of the command's keys, except for recorded ones and evictable queues. */
  private remember(spec: Pick<SpecBase, 'keys'>, args: Args, words: readonly string[]): void {
    const { names } = this.parts.group.keyspace();
    const { unsent } = this;
    const wasEmpty = unsent.size === 0;
    for (const key of keyPositions(spec, args)) {
      if (names.hasName(words[key]!)) continue;
      if (!names.isEvictableQueue(args.bytes, args.start(key), args.end(key)))
        unsent.add(words[key]!);
    }
    if (!wasEmpty || unsent.size === 0) return;
    this.parts.clock.endOfIteration(() => {
      const keys = [...unsent].map((name) => Buffer.from(name, 'latin1'));
      unsent.clear();
      // If the log does not take them, the next wait tries again.
      void this.writer.write(keepSpec, keys);
    });
  }
}
