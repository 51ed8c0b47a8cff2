/**
 * The cluster's wait queue, which holds every node's blocked clients and only exists in the
 * leader's memory. Clients are served first come, first served. To serve one, the leader logs its
 * whole command (HAND-OUT), and it does so for as many clients as there are elements. That happens
 * in the same log entry as a push, or after applying any other change that makes elements
 * available. A new leader rebuilds the queue from the nodes' reports.
 */

import type { WriteTrigger } from '../../group/hooks.js';
import { LogWriter } from '../../group/log-writer.js';
import { Args } from '../../resp/args.js';
import { commandOfAll, commandOfLatin1 } from '../../resp/words.js';
import type { KeyListeners } from '../../server/pushes/key-listeners.js';
import { specByName } from '../../statemachine/api/commands.js';
import { ABSENT } from '../../statemachine/api/keys.js';
import { homeRefusal } from '../../statemachine/api/links.js';
import { slotRefusal } from '../../statemachine/api/shards.js';
import type { SpecBase, WaitingRead, WriteSpec } from '../../statemachine/api/specs.js';
import { typeOfCode } from '../../statemachine/api/values.js';
import {
  type HandOutListener,
  handOutSpec,
  nodeOfProcess,
  Wait,
  waitedPositions,
} from '../../statemachine/api/waiting.js';
import { waitingLimits } from './limits.js';
import { LostNodes, type LostNodesParts } from './lost-nodes.js';
import type { BegunWait, WaitAnswer, WaitChanges } from './messages.js';
import { WaitList } from './wait-list.js';

export interface WaitQueueParts extends LostNodesParts {
  readonly listeners: KeyListeners;
}

/** What a command waits for in each of its keys. */
interface KindOfWait {
  /** Distinguishes this from other waits for that name: by database, type and consumer group. */
  readonly variant: string;
  readonly database: number;
  /** The code of the type of values that end the wait. */
  readonly type: number;
  /** The consumer group of a stream whose entries the clients share, or null. */
  readonly group: { readonly name: Buffer; readonly reads: WaitingRead } | null;
  /** The time after which these clients also take pending entries, or null. */
  readonly claimMs: number | null;
}

/** The clients that wait for the same elements of a key. */
interface WaitedKey extends KindOfWait {
  /** The name of the key, as latin1. */
  readonly name: string;
  readonly bytes: Buffer;
  readonly waits: WaitList<QueuedWait>;
  /** The last round of timeouts in which the key was found to be empty. */
  emptyInRound: number;
  /**
   * The elements that in-flight HAND-OUTs are expected to take, minus those that they move here.
   */
  claimed: number;
}

/**
 * The elements that an in-flight HAND-OUT is expected to take. This is only a prediction, which
 * keeps the leader from promising an element twice. The command takes what it finds when applied.
 */
interface Claim {
  readonly key: WaitedKey;
  readonly count: number;
  /** The key to which it moves the elements, if clients wait for that. */
  readonly target?: WaitedKey | undefined;
}

interface QueuedWait {
  readonly name: string;
  readonly owner: string;
  readonly wait: number;
  readonly spec: WriteSpec;
  /** Most waits just time out, so the command is only turned into Args when it is needed. */
  readonly words: readonly string[];
  /** The number of elements that a key must have before the command takes any. */
  readonly countMin: number;
  readonly attempt: readonly [string, string];
  readonly sinceMs: number;
  /** The client is only served if its permissions were checked against the current users. */
  usersMark: number;
  /** In the order of the command. */
  readonly keys: WaitedKey[];
  /** Set while the client's HAND-OUT is in flight: proposed, but not applied yet. */
  claim: Claim | null;
  /** True if the command has run, and found nothing. */
  hasFoundNothing: boolean;
  /** True if the wait must be removed as soon as its HAND-OUT is no longer in flight. */
  isWithdrawn: boolean;
  /** True once the wait has been removed from the queue. */
  hasLeft: boolean;
}

/** After this time the leader tries again to log a command that was refused. */
const retryMs = 20;
/**
 * Starting to wait resets a consumer's `idle` in XINFO CONSUMERS. That takes a log entry, so it
 * happens at most once per interval.
 */
const seenIntervalMs = 1000;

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
  ['zadd', { key: 1, count: (args) => Math.floor((args.count - 2) / 2) }],
  ...['zincrby', 'xadd'].map((name): [string, Addition] => [name, { key: 1, count: () => 1 }]),
  ...['lmove', 'rpoplpush'].map((name): [string, Addition] => [name, { key: 2, count: () => 1 }]),
]);

const nameOf = (owner: string, wait: number) => `${wait} ${owner}`;
const latin1 = (bytes: Uint8Array, start: number, end: number) =>
  Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString('latin1');

function kindOfWait(spec: WriteSpec, args: Args, database: number): KindOfWait {
  const { type, reads } = spec.waiting!;
  const groupName = reads?.groupIn(args) ?? '';
  const claimMs = reads?.claimMsIn(args) ?? null;
  const group = reads === undefined ? null : { name: Buffer.from(groupName, 'latin1'), reads };
  return { variant: `${database} ${type} ${claimMs} ${groupName}`, database, type, group, claimMs };
}

/** Adds a claim to the counts of its keys, or removes it. */
function countClaim({ key, count, target }: Claim, sign: 1 | -1): void {
  key.claimed += sign * count;
  if (target !== undefined) target.claimed -= sign * count;
}

export class WaitQueue implements HandOutListener, WriteTrigger {
  private readonly waits = new Map<string, QueuedWait>();
  /** The same waits by the process of their node. */
  private readonly processes = new Map<string, Set<QueuedWait>>();
  /** The keys that clients wait for, by name and then by `KindOfWait.variant`. */
  private readonly keys = new Map<string, Map<string, WaitedKey>>();
  /** The names of the keys that have changed since clients were last served. */
  private readonly changedNames = new Set<string>();
  /** Further keys that may have elements for their clients. */
  private readonly ready = new Set<WaitedKey>();
  /** The keys whose entries become available with time, or without an event. */
  private readonly timed = new Set<WaitedKey>();
  /** The waits whose commands must run, whatever their keys hold. */
  private readonly due = new Set<QueuedWait>();
  private readonly writer: LogWriter;
  private lostNodes: LostNodes;
  private readonly reusedArgs = new Args();
  private willServe = false;
  private willRetry = false;
  private willReplicate = false;
  /** The total number of keys in all waits, for `waitedKeysMax`. */
  private keyCount = 0;
  /** Counts the messages with timeouts. The state can't change while one of them is handled. */
  private round = 0;
  private term: number | null = null;
  /**
   * The prefixes with a home in another cluster, as of the last time that all waits were checked.
   */
  private elsewhere: unknown = null;

  constructor(private readonly parts: WaitQueueParts) {
    this.writer = new LogWriter(parts.group, parts.clock);
    this.lostNodes = new LostNodes(parts);
  }

  /** Takes the term in which this node leads, or null, and forgets all waits if that changed. */
  leads(term: number | null): void {
    if (this.term === term) return;
    this.term = term;
    const { waits, processes, keys, changedNames, ready, timed, due } = this;
    for (const each of [waits, processes, keys, changedNames, ready, timed, due]) each.clear();
    this.keyCount = 0;
    this.lostNodes = new LostNodes(this.parts);
    this.listen();
  }

  /** The processes of nodes whose clients wait. */
  get owners(): Iterable<string> {
    return this.processes.keys();
  }

  /** Returns whether a client of any node waits for a key of this name, as latin1. */
  hasWaiters(name: string): boolean {
    return this.keys.has(name);
  }

  /** Call it regularly. */
  tick(): void {
    const { group } = this.parts;
    if (!group.isLeader) return;
    if (this.lostNodes.tick(this.owners)) this.databases();
    if (group.state.homes.elsewhere !== this.elsewhere) {
      this.elsewhere = group.state.homes.elsewhere;
      this.servedSlotsChanged();
    }
    for (const key of this.timed) this.ready.add(key);
    this.settled();
  }

  /** Clients whose keys are now written elsewhere get the error of their command. */
  servedSlotsChanged(): void {
    for (const queued of this.waits.values()) if (this.isElsewhere(queued)) this.due.add(queued);
  }

  // Messages of the nodes

  /**
   * Receives the changes of a node. Resolves to undefined if the node must send them again, for
   * example because this node is not the leader.
   */
  async change(request: WaitChanges): Promise<WaitAnswer | undefined> {
    const { owner, begun, ended, withdrawn, appliedIndex } = request;
    const { group } = this.parts;
    const { lostNodes } = this;
    if (!group.isLeader || !(lostNodes.isReady || (await lostNodes.ready()))) return undefined;
    const isValid = () => this.lostNodes === lostNodes && lostNodes.isInformed(owner, appliedIndex);
    // The clients of an earlier process of the node have left.
    for (const other of [...this.owners]) {
      if (other !== owner && nodeOfProcess(other) === nodeOfProcess(owner)) this.processLost(other);
    }
    for (const wait of withdrawn) this.withdraw(this.waits.get(nameOf(owner, wait)));
    if (!isValid()) {
      this.replicateSoon();
      return undefined;
    }
    const absent = new Set<WaitedKey>();
    const refused = begun
      .filter((each) => !this.begin(owner, each, absent))
      .map(({ wait }) => wait);
    this.serveReady();
    if (ended.length === 0) return { ended: [], refused };
    // Another node may lead by now and have elements that this one does not know.
    if (!(await group.catchUp()) || !isValid()) return undefined;
    this.round++;
    const isWithdrawn = new Set(withdrawn);
    const hasEnded = (wait: number) => {
      const queued = this.waits.get(nameOf(owner, wait));
      if (queued !== undefined) return this.timeOut(queued);
      return isWithdrawn.has(wait) && group.state.handedOut.find(owner, wait) === null;
    };
    return { ended: ended.filter(hasEnded), refused };
  }

  /**
   * Queues a wait. Returns false if the queue is full. `absent` caches keys found to be missing.
   */
  private begin(owner: string, begun: BegunWait, absent: Set<WaitedKey>): boolean {
    const { group, clock } = this.parts;
    const { wait, words, attempt, database, waitedMs, usersMark, isNew } = begun;
    const name = nameOf(owner, wait);
    const alreadyQueued = this.waits.get(name);
    if (alreadyQueued !== undefined)
      Object.assign(alreadyQueued, { usersMark, isWithdrawn: false });
    if (alreadyQueued !== undefined || group.state.handedOut.find(owner, wait) !== null)
      return true;
    const args = commandOfLatin1(words, this.reusedArgs);
    const spec = specByName(words[0]!) as WriteSpec;
    const positions = waitedPositions(spec, args);
    if (this.keyCount + positions.length > waitingLimits.waitedKeysMax) return false;
    const sinceMs = clock.monotonicMs() - waitedMs;
    const queued: QueuedWait = {
      name,
      owner,
      wait,
      spec,
      words,
      countMin: spec.waiting!.countMinIn?.(args) ?? 1,
      attempt,
      sinceMs,
      usersMark,
      keys: [],
      claim: null,
      hasFoundNothing: false,
      isWithdrawn: false,
      hasLeft: false,
    };
    this.waits.set(name, queued);
    const ofProcess = this.processes.get(owner) ?? new Set();
    this.processes.set(owner, ofProcess.add(queued));
    const kind = kindOfWait(spec, args, database);
    for (const at of positions) this.enqueue(this.keyOf(words[at]!, kind), queued);
    this.listen();
    const isDue = this.isElsewhere(queued, args) || this.hasAnswer(queued);
    if (isDue || this.actsAtOnce(queued, args, isNew, absent)) this.due.add(queued);
    return true;
  }

  /**
   * Returns true if the client's TGCACHE ONCE session already has the reply. A node may report a
   * wait again just before applying that reply, and would then never end the wait.
   */
  private hasAnswer({ attempt }: QueuedWait): boolean {
    return attempt[0] !== '' && !this.parts.group.state.sessions.isOpen(commandOfAll(attempt));
  }

  /** Returns true if the command returns the error NOTHOME or MOVED. */
  private isElsewhere({ spec, words }: QueuedWait, args = commandOfLatin1(words)): boolean {
    const { state, level } = this.parts.group;
    if (slotRefusal(this.parts.group.keyspace(), spec, args) !== null) return true;
    return homeRefusal(state.homes, spec, args, level) !== null;
  }

  /** Returns true if the command has an effect or an error although it finds no elements. */
  private actsAtOnce(
    { spec, keys }: QueuedWait,
    args: Args,
    isNew: boolean,
    absent: Set<WaitedKey>,
  ): boolean {
    const { group } = this.parts;
    const keyspace = group.keyspace();
    const { reads } = spec.waiting!;
    if (reads !== undefined) {
      const seenMs = isNew ? group.clockMs - seenIntervalMs : 0;
      return reads.actsAtOnce(keyspace, args, keys[0]!.database, seenMs);
    }
    const hasOtherType = (key: WaitedKey) => {
      if (absent.has(key)) return false;
      const record = this.recordOf(key);
      if (record === ABSENT) absent.add(key);
      return record !== ABSENT && keyspace.typeOf(record) !== key.type;
    };
    return isNew && keys.some(hasOtherType);
  }

  /**
   * Removes a wait that has timed out and returns true, but only if its command has certainly taken
   * nothing and its keys were empty at some point. The applied state must be up to date.
   */
  private timeOut(queued: QueuedWait): boolean {
    if (queued.claim !== null || this.due.has(queued)) return false;
    if (!queued.hasFoundNothing && !queued.keys.every((key) => this.isEmpty(key))) {
      this.due.add(queued);
      this.serveSoon();
      return false;
    }
    this.remove(queued);
    return true;
  }

  private isEmpty(key: WaitedKey): boolean {
    if (key.emptyInRound !== this.round && this.count(key) === 0) key.emptyInRound = this.round;
    return key.emptyInRound === this.round;
  }

  private withdraw(queued: QueuedWait | undefined): void {
    if (queued === undefined) return;
    if (queued.claim === null) this.remove(queued);
    else queued.isWithdrawn = true;
  }

  // The queues of the keys

  private keyOf(name: string, kind: KindOfWait): WaitedKey {
    const variants = this.keys.get(name) ?? new Map<string, WaitedKey>();
    const existing = variants.get(kind.variant);
    if (existing !== undefined) return existing;
    const { variant, database, type, group, claimMs } = kind;
    const key: WaitedKey = {
      name,
      variant,
      bytes: Buffer.from(name, 'latin1'),
      database,
      type,
      group,
      claimMs,
      waits: new WaitList(),
      emptyInRound: 0,
      claimed: 0,
    };
    this.keys.set(name, variants.set(variant, key));
    if (claimMs !== null) this.timed.add(key);
    return key;
  }

  private enqueue(key: WaitedKey, queued: QueuedWait): void {
    if (!key.waits.add(queued)) return;
    queued.keys.push(key);
    this.keyCount++;
    this.ready.add(key);
  }

  private remove(queued: QueuedWait): void {
    queued.hasLeft = true;
    this.waits.delete(queued.name);
    this.due.delete(queued);
    const ofProcess = this.processes.get(queued.owner)!;
    ofProcess.delete(queued);
    if (ofProcess.size === 0) this.processes.delete(queued.owner);
    for (const key of queued.keys) {
      key.waits.removed();
      this.keyCount--;
      if (key.waits.size > 0) continue;
      const variants = this.keys.get(key.name)!;
      variants.delete(key.variant);
      this.timed.delete(key);
      if (variants.size === 0) this.keys.delete(key.name);
    }
    this.listen();
  }

  private listen(): void {
    const { group, listeners } = this.parts;
    const isUsed = this.waits.size > 0;
    listeners.use(this, isUsed);
    group.hooks.useWriteTrigger(this, isUsed);
  }

  private recordOf({ bytes, database }: WaitedKey): number {
    return this.parts.group.keyspace().find(bytes, 0, bytes.length, database);
  }

  /**
   * Returns the number of elements in the applied state. For a consumer group it counts at most one
   * for each client, and that many if the group is removed, because all of them get an error.
   */
  private count(key: WaitedKey): number {
    const keyspace = this.parts.group.keyspace();
    const { type, group, waits, claimMs } = key;
    const record = this.recordOf(key);
    if (record === ABSENT || keyspace.typeOf(record) !== type)
      return group === null ? 0 : waits.size;
    if (group === null) return typeOfCode(type).openMembers!(keyspace, record).collection.count;
    const idleSinceMs = claimMs === null ? null : Math.floor(this.parts.group.clockMs) - claimMs;
    return group.reads.unread(keyspace, record, group.name, waits.size, idleSinceMs) ?? waits.size;
  }

  private unclaimed(key: WaitedKey): number {
    return this.count(key) - key.claimed;
  }

  // Serving

  /** Serves clients directly after a write that adds elements. */
  afterWrite(spec: SpecBase, args: Args, database: number): void {
    const addition = spec.container === undefined ? additions.get(spec.name) : undefined;
    if (addition === undefined) return;
    const variants = this.keys.get(args.text(addition.key));
    if (variants === undefined) return;
    const targets = new Set<WaitedKey>();
    for (const key of variants.values()) {
      if (key.database === database) this.serveKey(key, addition.count(args), 'added', targets);
    }
    this.serveKeys(targets);
  }

  private serveSoon(): void {
    if (this.willServe) return;
    this.willServe = true;
    this.parts.clock.endOfIteration(() => {
      this.willServe = false;
      this.serveReady();
    });
  }

  private serveReady(): void {
    const changed = [...this.changedNames].flatMap((name) => [
      ...(this.keys.get(name)?.values() ?? []),
    ]);
    const keys = new Set([...changed, ...this.ready]);
    this.changedNames.clear();
    this.ready.clear();
    this.serveKeys(keys);
    for (const queued of this.due) {
      if (this.isServable(queued)) this.serve(queued, { key: queued.keys[0]!, count: 0 });
    }
  }

  /** As in Redis, the keys to which served clients move elements follow after the others. */
  private serveKeys(keys: Set<WaitedKey>): void {
    for (const key of keys) {
      keys.delete(key);
      if (key.waits.size > 0) this.serveKey(key, this.unclaimed(key), 'all', keys);
    }
  }

  /**
   * Serves the clients of a key in their order, until this number of its elements is claimed. Adds
   * the keys to which they move elements to `targets`. If only the `added` elements were counted,
   * the key may have more.
   */
  private serveKey(
    key: WaitedKey,
    elements: number,
    counted: 'all' | 'added',
    targets: Set<WaitedKey>,
  ): void {
    if (elements <= 0) return;
    let left = elements;
    for (const queued of key.waits) {
      if (!this.isServable(queued)) continue;
      if (left < queued.countMin) {
        // Later clients may only go first once it is certain that this one can't be served.
        if (counted === 'added') return;
        continue;
      }
      const claim = this.claimOf(queued, key, left);
      if (!this.serve(queued, claim)) return void this.ready.add(key);
      if (claim.key === key) left -= claim.count;
      if (claim.target === key) left += claim.count;
      else if (claim.target !== undefined) targets.add(claim.target);
      if (left === 0) return;
    }
  }

  /** A pop takes from the first of its keys that has elements, which may be one before `key`. */
  private claimOf({ spec, words, keys }: QueuedWait, key: WaitedKey, left: number): Claim {
    const { countIn, targetAt } = spec.waiting!;
    const countMax = countIn?.(commandOfLatin1(words)) ?? 1;
    if (targetAt !== undefined) {
      const target = this.keys.get(words[targetAt]!)?.get(key.variant);
      return { key, count: Math.min(countMax, left), target };
    }
    for (const earlier of key.group === null ? keys : []) {
      if (earlier === key) break;
      const count = Math.min(countMax, this.unclaimed(earlier));
      if (count > 0) return { key: earlier, count };
    }
    return { key, count: Math.min(countMax, left) };
  }

  private isServable({ claim, owner }: QueuedWait): boolean {
    return claim === null && !this.lostNodes.isAbsent(owner);
  }

  /** Logs the command of a client. Returns false if it must wait. */
  private serve(queued: QueuedWait, claim: Claim): boolean {
    const { group } = this.parts;
    const { owner, wait, spec, words, attempt } = queued;
    const isNew = this.due.has(queued) || claim.key.group !== null;
    const head = [owner, String(wait), isNew ? Wait.new : Wait.waits, ...attempt, spec.name];
    const rest = words.slice(1).map((word) => Buffer.from(word, 'latin1'));
    const done = (isApplied: boolean) => {
      if (isApplied || queued.claim !== claim || this.waits.get(queued.name) !== queued) return;
      this.release(queued);
      this.retrySoon();
    };
    const isSent =
      queued.usersMark === group.usersMark &&
      !group.state.handedOut.isFull &&
      this.writer.writeAsLeader(handOutSpec, [...head, ...rest], claim.key.database, done);
    if (!isSent) {
      this.retrySoon();
      return false;
    }
    queued.claim = claim;
    countClaim(claim, 1);
    return true;
  }

  /** Releases the client's claim, because its HAND-OUT has been applied or has failed. */
  private release(queued: QueuedWait, isAnswered = false): void {
    const { claim, keys } = queued;
    queued.claim = null;
    if (claim !== null) countClaim(claim, -1);
    if (isAnswered || queued.isWithdrawn) this.remove(queued);
    // The wait may not have taken all the elements that it claimed, and its other keys may have
    // received elements meanwhile.
    for (const key of keys) if (key.waits.size > 0) this.ready.add(key);
  }

  private retrySoon(): void {
    if (this.willRetry) return;
    this.willRetry = true;
    this.parts.clock.after(retryMs, () => {
      this.willRetry = false;
      this.settled();
    });
  }

  // HandOutListener

  /**
   * Notes that a key with waiting clients has changed, so that they may be served. Reading or
   * acknowledging stream entries causes no event, so it doesn't wake any consumers.
   */
  event(_kind: unknown, event: string, bytes: Uint8Array, start: number, end: number): void {
    const name = latin1(bytes, start, end);
    if (this.keys.has(name) && event !== 'xgroup-createconsumer') this.changedNames.add(name);
  }

  /** Rechecks every key. Called when databases are flushed or swapped, or a lost node returns. */
  databases(): void {
    for (const name of this.keys.keys()) this.changedNames.add(name);
  }

  replaced(): void {
    this.databases();
  }

  /** Serves clients if any may have become servable. */
  settled(): void {
    if (this.changedNames.size + this.ready.size + this.due.size > 0) this.serveSoon();
  }

  handedOut(owner: string, wait: number, answer: string | null): void {
    const queued = this.waits.get(nameOf(owner, wait));
    if (queued === undefined) return;
    this.replicateSoon();
    // A null answer normally means that the command found nothing. But while the table of
    // handed-out elements is full, it means that the command didn't run at all.
    if (answer === null && !this.parts.group.state.handedOut.isFull) {
      queued.hasFoundNothing = true;
      if (!this.isElsewhere(queued)) this.due.delete(queued);
    }
    this.release(queued, answer !== null);
  }

  processLost(owner: string): void {
    for (const queued of [...(this.processes.get(owner) ?? [])]) this.withdraw(queued);
  }

  /**
   * Replicates now, so that the client's node doesn't wait for a heartbeat to learn of the commit.
   */
  private replicateSoon(): void {
    if (this.willReplicate) return;
    this.willReplicate = true;
    this.parts.clock.endOfIteration(() => {
      this.willReplicate = false;
      this.parts.group.replicateNow();
    });
  }
}
