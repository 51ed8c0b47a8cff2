/**
 * The clients of all nodes that wait for elements, at the leader and in its memory only. They are
 * served in the order in which they began to wait. For this, the leader logs a command for the
 * client (HAND-OUT): directly after a push, in the same entry, or when an applied change has made
 * elements available. A new leader gets all waits again from the nodes.
 */
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import { ReplyBuffer } from '../../resp/reply-buffer.js';
import { commandOfAll, type Word } from '../../resp/words.js';
import type { SpecBase, WriteSpec } from '../../statemachine/command-spec.js';
import { typeOfCode } from '../../statemachine/commands/value-types.js';
import { Wait } from '../../statemachine/handed-out/hand-out-commands.js';
import { nodeOfProcess } from '../../statemachine/handed-out/handed-out.js';
import { keyPositions, useOfKey } from '../../statemachine/key-arguments.js';
import type { KeyListener } from '../../statemachine/keyspace/key-listener.js';
import { ABSENT } from '../../statemachine/keyspace/keyspace-view.js';
import { handOutSpec, specByName } from '../../statemachine/keyspace-commands.js';
import { homeRefusal } from '../../statemachine/links/home-rules.js';
import type { Group, Origin } from '../group.js';
import type { KeyListeners } from '../pushes/key-listeners.js';
import type { BegunWait, WaitAnswer, WaitChanges } from './messages.js';

export interface WaitQueueParts {
  readonly group: Group;
  readonly clock: Clock;
  readonly listeners: KeyListeners;
}

/** The clients that wait for elements of a key. */
interface WaitedKey {
  readonly bytes: Buffer;
  readonly database: number;
  /** The code of the type of values that end the wait. */
  readonly type: number;
  /** The consumer group of a stream whose entries the clients share, or null. */
  readonly group: string | null;
  /** In the order in which they are served, unless `isSorted` is false. */
  waits: Set<QueuedWait>;
  /**
   * Consumers of the group that may get a reply although there are no new entries. All others only
   * wait for entries, so it is enough to check one of them.
   */
  readonly newcomers: Set<QueuedWait>;
  isSorted: boolean;
  /** The time at which the newest of these clients began to wait. */
  newestMs: number;
  /** Number of commands in the log that will remove elements for these clients. */
  inFlight: number;
}

interface QueuedWait {
  readonly name: string;
  readonly owner: string;
  readonly wait: number;
  readonly spec: WriteSpec;
  readonly args: Args;
  readonly attempt: readonly [string, string];
  /** Monotonic time of this node at which the client began to wait. */
  readonly sinceMs: number;
  /** The client is served only while its rights were checked with the current users. */
  usersMark: number;
  readonly keys: readonly WaitedKey[];
  /** The key whose elements the client is about to get, while the command is in the log. */
  servedBy: WaitedKey | null;
}

/** After this time the leader tries again to log a command that was refused. */
const retryMs = 20;

interface Addition {
  /** Position of the key. */
  readonly key: number;
  /** Returns the number of elements that the command adds. */
  readonly count: (args: Args) => number;
}

/**
 * The commands after which elements are handed out in the same entry. After other commands, such as
 * scripts, that takes another entry.
 */
const additions: ReadonlyMap<string, Addition> = new Map<string, Addition>([
  ...['lpush', 'rpush', 'lpushx', 'rpushx'].map((name): [string, Addition] => [
    name,
    { key: 1, count: (args) => args.count - 2 },
  ]),
  ...['zadd', 'zincrby'].map((name): [string, Addition] => [name, { key: 1, count: () => 1 }]),
  ['xadd', { key: 1, count: () => 1 }],
  ...['lmove', 'rpoplpush'].map((name): [string, Addition] => [name, { key: 2, count: () => 1 }]),
]);

const minus = '-'.charCodeAt(0);

/** Sends the commands. What they have found is learned from the log. */
class Sender implements Origin {
  pending = 0;
  lastWrite = 0;
  seenIndex = 0;
  database = 0;
  readonly protocol = 2;
  readonly tracker = null;
  readonly stale = false;
  readonly reply = new ReplyBuffer();
  /** The waits that the commands serve, in the order of their replies. */
  private readonly served: QueuedWait[] = [];

  /** `onLost` is called if the log has accepted a command for this wait, and lost it. */
  constructor(private readonly onLost: (queued: QueuedWait) => void) {}

  /** Returns false if the command is not accepted. */
  send(group: Group, queued: QueuedWait, words: readonly Word[], database: number): boolean {
    this.database = database;
    this.served.push(queued);
    const args = commandOfAll([handOutSpec.name, ...words]);
    const isAccepted = group.write(this, handOutSpec, args) === null;
    if (!isAccepted) this.served.pop();
    return isAccepted;
  }

  answered(): void {
    const queued = this.served.shift()!;
    if (this.reply.take()?.[0] === minus) this.onLost(queued);
  }
}

const nameOf = (owner: string, wait: number) => `${wait} ${owner}`;
const latin1 = (bytes: Uint8Array, start: number, end: number) =>
  Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString('latin1');

/** Returns the positions of the keys whose elements the command removes or delivers. */
export function waitedKeys(spec: WriteSpec, args: Args): number[] {
  if (spec.waiting!.reads !== undefined) return keyPositions(spec, args);
  const isRemoved = (_at: number, nth: number) => useOfKey(spec, args, nth) === 'RW access delete';
  return keyPositions(spec, args).filter(isRemoved);
}

export class WaitQueue implements KeyListener {
  private readonly waits = new Map<string, QueuedWait>();
  /** The same waits by the process of their node. */
  private readonly processes = new Map<string, Set<QueuedWait>>();
  /** By name; several if clients wait for different types, or in different databases. */
  private readonly keys = new Map<string, WaitedKey[]>();
  private readonly ready = new Set<WaitedKey>();
  private readonly sender = new Sender((queued) => this.lost(queued));
  /** Nodes without a connection. Their clients are left out, but keep their place. */
  private absent: readonly string[] = [];
  private willServe = false;
  private willReplicate = false;
  private keyCount = 0;
  private term: unknown = null;
  /** The prefixes written in other clusters with which all waits were last compared. */
  private elsewhere: unknown = null;

  constructor(private readonly parts: WaitQueueParts) {}

  /** Forgets all waits when the leadership is lost. `term` changes with every leadership. */
  leads(term: unknown): void {
    if (this.term === term) return;
    this.term = term;
    // Keys for which the leader was about to try again are forgotten, too.
    for (const keys of this.keys.values()) for (const key of keys) key.waits.clear();
    this.waits.clear();
    this.processes.clear();
    this.keys.clear();
    this.ready.clear();
    this.keyCount = 0;
    this.listen();
  }

  /** The processes of nodes whose clients wait. */
  get owners(): Iterable<string> {
    return this.processes.keys();
  }

  /** Call it regularly. */
  tick(): void {
    if (this.waits.size === 0) return;
    this.refuseElsewhere();
    const { absent } = this;
    const nodes = this.parts.group.nodes();
    this.absent = nodes.filter(({ connected }) => !connected).map(({ id }) => id);
    if (absent.every((id) => this.absent.includes(id))) return;
    this.databases();
    this.serveSoon();
  }

  /** Lets clients go whose keys are written in another cluster now. */
  private refuseElsewhere(): void {
    const { elsewhere } = this.parts.group.homes;
    if (elsewhere === this.elsewhere) return;
    this.elsewhere = elsewhere;
    for (const queued of this.waits.values()) this.isRefusedHere(queued);
  }

  /** Returns true if the client gets the error NOTHOME, which its command returns. */
  private isRefusedHere(queued: QueuedWait): boolean {
    const { spec, args, keys, servedBy } = queued;
    const { homes, level } = this.parts.group;
    if (homeRefusal(homes, spec, args, level) === null) return false;
    // If the log does not take it, the next tick tries again.
    if (servedBy !== null || !this.serve(queued, keys[0]!, false)) this.elsewhere = null;
    return true;
  }

  /** Receives the changes of a node. Resolves to undefined if this node is not the leader. */
  async change(details: unknown): Promise<WaitAnswer | undefined> {
    const { owner, begun, ended } = details as WaitChanges;
    const { group } = this.parts;
    if (!group.isLeader) return undefined;
    // The clients of an earlier process of the node have left.
    for (const other of [...this.owners]) {
      if (other !== owner && nodeOfProcess(other) === nodeOfProcess(owner)) this.processLost(other);
    }
    const known = begun.filter(({ wait }) => this.waits.has(nameOf(owner, wait)));
    const refused = begun.filter((each) => !this.begin(owner, each)).map(({ wait }) => wait);
    if (ended.length === 0 && known.length === 0) return { ended: [], refused };
    const { term } = this;
    // Another node may lead by now and have elements that this one does not know.
    if (!(await group.catchUp()) || this.term !== term) return undefined;
    // The log may have given up the process meanwhile, which is why its node sent them again.
    refused.push(...known.filter((each) => !this.begin(owner, each)).map(({ wait }) => wait));
    return { ended: ended.filter((wait) => this.end(owner, wait)), refused };
  }

  /** Returns false if there is no space. */
  private begin(owner: string, begun: BegunWait): boolean {
    const { group, clock } = this.parts;
    const { wait, words, attempt, database, waitedMs, usersMark, isNew } = begun;
    const name = nameOf(owner, wait);
    const known = this.waits.get(name);
    if (known !== undefined) known.usersMark = usersMark;
    if (known !== undefined || group.handedOut.find(owner, wait) !== null) return true;
    const args = commandOfAll(words.map((word) => Buffer.from(word, 'latin1')));
    const spec = specByName(words[0]!) as WriteSpec;
    const positions = waitedKeys(spec, args);
    if (this.keyCount + positions.length > limits.waitedKeysMax) return false;
    const { type, reads } = spec.waiting!;
    const of = { database, type, group: reads?.groupIn(args) ?? null };
    const keys = positions.map((at) => this.keyOf({ ...of, bytes: Buffer.from(args.view(at)) }));
    const sinceMs = clock.monotonicMs() - waitedMs;
    const queued: QueuedWait = {
      ...{ name, owner, wait, spec, args, attempt, sinceMs, usersMark },
      keys: [...new Set(keys)],
      servedBy: null,
    };
    this.waits.set(name, queued);
    const ofProcess = this.processes.get(owner) ?? new Set();
    this.processes.set(owner, ofProcess.add(queued));
    for (const key of queued.keys) this.enqueue(key, queued);
    this.listen();
    this.tryFirst(queued, isNew);
    return true;
  }

  /** Serves a client that has just begun to wait if it need not wait for others. */
  private tryFirst(queued: QueuedWait, isNew: boolean): void {
    if (this.isRefusedHere(queued)) return;
    if (queued.spec.waiting!.reads !== undefined) {
      if (!this.finds(queued)) return;
      const [key] = queued.keys;
      key!.newcomers.add(queued);
      return this.markReady(key!);
    }
    for (const key of queued.keys) {
      const slot = this.slotOf(key);
      if (slot === ABSENT) continue;
      const [first] = key.waits;
      // A value of another type is an error, which the command returns.
      const isOther = this.parts.group.keyspace().typeOf(slot) !== key.type;
      if (isOther ? isNew : first === queued) {
        this.serve(queued, key, !isNew);
        return;
      }
      this.markReady(key);
    }
  }

  private enqueue(key: WaitedKey, queued: QueuedWait): void {
    this.keyCount++;
    key.waits.add(queued);
    // After a change of the leader, the nodes send their waits in any order.
    if (queued.sinceMs < key.newestMs) key.isSorted = false;
    else key.newestMs = queued.sinceMs;
  }

  private keyOf(of: Pick<WaitedKey, 'bytes' | 'database' | 'type' | 'group'>): WaitedKey {
    const name = of.bytes.toString('latin1');
    const known = this.keys.get(name) ?? [];
    const found = known.find(
      ({ database, type, group }) =>
        database === of.database && type === of.type && group === of.group,
    );
    if (found !== undefined) return found;
    const key: WaitedKey = {
      ...of,
      waits: new Set(),
      newcomers: new Set(),
      isSorted: true,
      newestMs: 0,
      inFlight: 0,
    };
    this.keys.set(name, [...known, key]);
    return key;
  }

  /** Returns false if the client may still get an element that is on its way. */
  private end(owner: string, wait: number): boolean {
    const queued = this.waits.get(nameOf(owner, wait));
    if (queued === undefined || queued.servedBy !== null) return false;
    this.remove(queued);
    return true;
  }

  private remove(queued: QueuedWait): void {
    this.waits.delete(queued.name);
    const ofProcess = this.processes.get(queued.owner);
    ofProcess?.delete(queued);
    if (ofProcess?.size === 0) this.processes.delete(queued.owner);
    if (queued.servedBy !== null) {
      queued.servedBy.inFlight--;
      this.ready.add(queued.servedBy);
    }
    for (const key of queued.keys) {
      key.waits.delete(queued);
      key.newcomers.delete(queued);
      this.keyCount--;
      if (key.waits.size > 0) continue;
      const name = key.bytes.toString('latin1');
      const others = (this.keys.get(name) ?? []).filter((other) => other !== key);
      if (others.length === 0) this.keys.delete(name);
      else this.keys.set(name, others);
    }
    this.listen();
  }

  private listen(): void {
    const { group, listeners } = this.parts;
    const isUsed = this.waits.size > 0;
    listeners.use(this, isUsed);
    group.onLogging = isUsed ? (...write) => this.logging(...write) : null;
  }

  private slotOf({ bytes, database }: WaitedKey): number {
    return this.parts.group.keyspace().find(bytes, 0, bytes.length, database);
  }

  /** Returns the number of elements that are not on their way to a client. */
  private available(key: WaitedKey): number {
    const keyspace = this.parts.group.keyspace();
    const slot = this.slotOf(key);
    if (slot === ABSENT || keyspace.typeOf(slot) !== key.type) return 0;
    const { collection } = typeOfCode(key.type).openMembers!(keyspace, slot);
    return collection.count - key.inFlight;
  }

  /** Logs the command for a client. Returns false if it must wait. */
  private serve(queued: QueuedWait, key: WaitedKey, hasWaited: boolean): boolean {
    const { group, clock } = this.parts;
    const { owner, wait, spec, args, attempt } = queued;
    const head = [owner, String(wait), hasWaited ? Wait.waits : Wait.new, ...attempt, spec.name];
    const words = [...head, ...(hasWaited ? withOneKey(spec, args, key.bytes) : wordsOf(args))];
    const isSent =
      queued.usersMark === group.usersMark &&
      !group.handedOut.isFull &&
      this.sender.send(group, queued, words, key.database);
    if (!isSent) {
      clock.after(retryMs, () => this.markReady(key));
      return false;
    }
    queued.servedBy = key;
    key.inFlight++;
    return true;
  }

  /** The command for this client was not carried out, so it waits for the next one. */
  private lost(queued: QueuedWait): void {
    const key = queued.servedBy;
    if (key === null || this.waits.get(queued.name) !== queued) return;
    queued.servedBy = null;
    key.inFlight--;
    for (const each of queued.keys) this.markReady(each);
  }

  /** Serves clients directly after a write that adds elements. */
  private logging(spec: SpecBase, args: Args, database: number): void {
    const addition = spec.container === undefined ? additions.get(spec.name) : undefined;
    if (addition === undefined) return;
    const keys = this.keys.get(args.text(addition.key));
    if (keys === undefined) return;
    const added = addition.count(args);
    for (const key of keys) {
      if (key.database !== database) continue;
      if (key.group === null) this.serveNext(key, added);
      else this.serveConsumer(key, true);
    }
  }

  private serveNext(key: WaitedKey, count: number): void {
    if (count <= 0) return;
    let left = count;
    for (const queued of this.servable(key)) {
      if (!this.serve(queued, key, true) || --left === 0) return;
    }
  }

  /**
   * Serves the consumer that has waited longest. It may take all entries, so the next one is served
   * after it. `isAdding` is true if an entry comes with the command that is being logged.
   */
  private serveConsumer(key: WaitedKey, isAdding = false): void {
    if (key.inFlight > 0) return;
    const { value: next } = this.servable(key).next();
    if (next === undefined) return;
    if (isAdding || this.finds(next)) return void this.serve(next, key, false);
    for (const queued of key.newcomers) {
      if (this.isAbsent(queued)) continue;
      if (queued.servedBy === null && this.finds(queued) && !this.serve(queued, key, false)) return;
      key.newcomers.delete(queued);
    }
  }

  /** Returns the clients of the key that can get something, in their order. */
  private *servable(key: WaitedKey): Generator<QueuedWait, undefined> {
    if (!key.isSorted) {
      key.waits = new Set([...key.waits].sort((one, other) => one.sinceMs - other.sinceMs));
      key.isSorted = true;
    }
    for (const queued of key.waits) {
      if (queued.servedBy === null && !this.isAbsent(queued)) yield queued;
    }
  }

  /** Returns true if the client's node could not reply, as it has no connection. */
  private isAbsent({ owner }: QueuedWait): boolean {
    return this.absent.length > 0 && this.absent.includes(nodeOfProcess(owner));
  }

  /** Returns true if the command of this consumer would reply now. */
  private finds({ spec, args, keys }: QueuedWait): boolean {
    return spec.waiting!.reads!.finds(this.parts.group.keyspace(), args, keys[0]!.database);
  }

  private markReady(key: WaitedKey): void {
    if (key.waits.size === 0) return;
    this.ready.add(key);
    this.serveSoon();
  }

  private serveSoon(): void {
    if (this.willServe) return;
    this.willServe = true;
    this.parts.clock.endOfIteration(() => {
      this.willServe = false;
      const keys = [...this.ready];
      this.ready.clear();
      for (const key of keys) {
        if (key.group === null) this.serveNext(key, this.available(key));
        else this.serveConsumer(key);
      }
    });
  }

  // KeyListener

  changed(bytes: Uint8Array, start: number, end: number): void {
    for (const key of this.keys.get(latin1(bytes, start, end)) ?? []) this.ready.add(key);
  }

  /** Clients that wait for a consumer group get an error. */
  removed(bytes: Uint8Array, start: number, end: number): void {
    this.changed(bytes, start, end);
  }

  databases(): void {
    for (const keys of this.keys.values()) for (const key of keys) this.ready.add(key);
  }

  replaced(): void {
    this.databases();
  }

  settled(): void {
    if (this.ready.size > 0) this.serveSoon();
  }

  handedOut(owner: string, wait: number, answer: string | null): void {
    const queued = this.waits.get(nameOf(owner, wait));
    if (queued === undefined) return;
    this.replicateSoon();
    const key = queued.servedBy;
    queued.servedBy = null;
    if (key !== null) {
      key.inFlight--;
      this.ready.add(key);
    }
    if (answer !== null) return this.remove(queued);
    // Its other keys may have received elements while the command was in the log.
    for (const other of queued.keys) this.ready.add(other);
  }

  processLost(owner: string): void {
    for (const queued of [...(this.processes.get(owner) ?? [])]) this.remove(queued);
  }

  /** Otherwise the node of the client would learn of the commit only with the next heartbeat. */
  private replicateSoon(): void {
    if (this.willReplicate) return;
    this.willReplicate = true;
    this.parts.clock.endOfIteration(() => {
      this.willReplicate = false;
      this.parts.group.replicateNow();
    });
  }
}

/** Returns the arguments of a command without its name. */
function wordsOf(args: Args): Word[] {
  return Array.from({ length: args.count - 1 }, (_, at) => args.view(at + 1));
}

/** Returns the arguments with this key only, instead of all for which the client waits. */
function withOneKey(spec: WriteSpec, args: Args, key: Uint8Array): Word[] {
  const [first, ...others] = waitedKeys(spec, args);
  return wordsOf(args).flatMap((word, at) => {
    if (at + 1 === first) return [key];
    if (at + 1 === spec.keys.countAt) return ['1'];
    return others.includes(at + 1) ? [] : [word];
  });
}
