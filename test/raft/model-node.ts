/**
 * One node of the model check: a real core with its disk. Copying a core is slow, so equal nodes
 * are merged, and each node's reaction to an input is computed only once.
 */
import { hash } from 'node:crypto';
import type { LogWrite, ReadReady } from '../../src/raft/effects.js';
import { ElectionTimer } from '../../src/raft/election-timer.js';
import type { Message } from '../../src/raft/messages.js';
import { RaftCore } from '../../src/raft/raft.js';
import { Roles } from '../../src/raft/roles.js';
import type { Configuration, NodeId, RestoredLog } from '../../src/raft/types.js';
import { configFor, restoredLog } from './support.js';

export const leaseMs = 400;
/** No timer fires by itself within the few ticks of a scope. */
export const timing = { electionTicks: 1000, heartbeatTicks: 500 };
/** The time that all cores read. It is set before each step. */
let nowMs = 0;

export const positionOf = (id: NodeId) => Number(id.slice(1)) - 1;

export class Machine {
  core!: RaftCore;
  disk: RestoredLog;
  readonly writes: LogWrite[] = [];
  private starts = 0;

  constructor(
    readonly id: NodeId,
    configuration: Configuration,
  ) {
    this.disk = restoredLog({ configuration, commit: 1 });
    this.restart();
  }

  restart(): void {
    // Each process gets its own number, which becomes its ID as a lease holder.
    const process = 10 * this.starts++ + positionOf(this.id);
    const random = (bound: number) => process % bound;
    const settings = { ...timing, leaseMs, logWritesMax: 2, random, nowMs: () => nowMs };
    this.core = new RaftCore(configFor(this.id, settings), this.disk);
    this.writes.length = 0;
  }

  /** Makes the oldest write durable, and returns the messages that were waiting for it. */
  finishWrite(): readonly Message[] {
    const { seq, hardState, truncateFrom, entries: added, afterwards } = this.writes.shift()!;
    const kept = this.disk.entries.filter(({ index }) => index < (truncateFrom ?? index + 1));
    const entries = [...kept, ...added];
    const configurations = entries.filter(({ kind }) => kind === 'config');
    this.disk = {
      ...this.disk,
      hardState: hardState ?? this.disk.hardState,
      entries,
      configurations,
    };
    this.core.written(seq);
    return afterwards;
  }
}

/** An event or a message. Inputs with the same `id` must be equal. */
export interface Input {
  readonly id: number;
  readonly label: string;
  readonly message?: Message;
  /** The position of the message's receiver. */
  readonly to?: number;
  /** The token of the read that this input requests. */
  readonly token?: number;
  run(machine: Machine, roles: Roles, sent: Message[]): void;
}

export interface Step {
  readonly next: ModelNode;
  readonly sent: readonly Input[];
  readonly reads: readonly ReadReady[];
}

export class ModelNode {
  readonly steps = new Map<number, Step>();
  /** The terms of the entries, in memory and on disk. */
  readonly log: readonly number[];
  readonly stored: readonly number[];
  /** The product only uses 90% of a lease, but without clock drift, all of it must be safe. */
  readonly leaseEndMs: number;

  constructor(
    readonly id: number,
    readonly machine: Machine,
  ) {
    const { core, disk } = machine;
    const { lease, lastApplied, announcedCommit } = core;
    this.log = Array.from({ length: core.lastLogIndex }, (_, at) => core.termAt(at + 1)!);
    this.stored = disk.entries.map(({ term }) => term);
    const mayRead = lease !== null && lastApplied >= Math.max(lease.index, announcedCommit);
    this.leaseEndMs = mayRead ? lease.askedMs + leaseMs : 0;
  }
}

/** All nodes and messages that one search has met. */
export class Catalog {
  readonly nodes = new Map<string, ModelNode>();
  private readonly messages = new Map<string, Input>();

  constructor(private readonly hasSlowDisks: boolean) {}

  start(id: NodeId, configuration: Configuration): ModelNode {
    nowMs = 0;
    return this.nodeOf(new Machine(id, configuration));
  }

  step(node: ModelNode, input: Input, atMs: number): Step {
    const key = input.id * 4096 + atMs;
    const known = node.steps.get(key);
    if (known !== undefined) return known;
    nowMs = atMs;
    const copies = new Map<object, object>();
    const machine = clone(node.machine, copies);
    const parts = [...copies.values()];
    const [sent, reads]: [Message[], ReadReady[]] = [[], []];
    input.run(machine, parts.find((part) => part instanceof Roles)!, sent);
    for (const { core, writes } = machine; core.hasEffects() || this.finishesWrite(machine); ) {
      if (this.finishesWrite(machine)) sent.push(...machine.finishWrite());
      const effects = core.takeEffects();
      sent.push(...effects.messages);
      reads.push(...effects.reads);
      if (effects.write !== null) writes.push(effects.write);
      for (const { index } of effects.committed) core.applied(index);
    }
    // Safety must not depend on timers. So a node forgets when it last heard from a leader, and is
    // always ready to vote.
    const timer = parts.find((part) => part instanceof ElectionTimer)!;
    Object.assign(timer, new ElectionTimer(configFor(machine.id, timing)), { now: timer.now });
    const step = { next: this.nodeOf(machine), sent: sent.map((one) => this.inputOf(one)), reads };
    node.steps.set(key, step);
    return step;
  }

  private finishesWrite({ writes }: Machine): boolean {
    return writes.length > 0 && !this.hasSlowDisks;
  }

  private nodeOf(machine: Machine): ModelNode {
    const key = hash('md5', textOf(machine), 'base64');
    return intern(this.nodes, key, (id) => new ModelNode(id, machine));
  }

  private inputOf(message: Message): Input {
    const { to, from, kind } = message;
    const details = JSON.stringify(message, ['term', 'preVote', 'granted', 'index', 'round']);
    return intern(this.messages, textOf(message), (id) => ({
      id,
      label: `${kind} from ${from} ${details}`,
      message,
      to: positionOf(to),
      run: ({ core }) => core.step(message),
    }));
  }
}

/** Returns the table's value for the key. If there is none, `create` gets the next number. */
export function intern<T>(table: Map<string, T>, key: string, create: (id: number) => T): T {
  if (!table.has(key)) table.set(key, create(table.size));
  return table.get(key)!;
}

const isSettings = (value: object) => 'electionTicks' in value;
/** Messages, entries and configurations never change, so copies can share them. */
const isImmutable = (value: object) =>
  value.constructor === Object && ('kind' in value || 'voters' in value);

function clone<T>(value: T, copies: Map<object, object>): T {
  if (typeof value === 'function') throw new Error(`a closure can't be copied: ${value}`);
  if (typeof value !== 'object' || !value || isSettings(value) || isImmutable(value)) return value;
  if (copies.has(value)) return copies.get(value) as T;
  let copy: object;
  if (Array.isArray(value)) copy = value.map((each) => clone(each, copies));
  else if (value instanceof Set) copy = new Set(clone([...value], copies));
  else if (value instanceof Map) copy = new Map(clone([...value], copies));
  else {
    const fields = Object.create(Object.getPrototypeOf(value));
    copies.set(value, fields);
    for (const name in value) fields[name] = clone(value[name], copies);
    copy = fields;
  }
  copies.set(value, copy);
  return copy as T;
}

/**
 * These fields only number writes, or feed reports, staleness bounds and grace periods, which
 * aren't checked here. Ignoring them merges states. If one is renamed, the search only gets larger.
 */
const ignored = new Set([
  ...['seq', 'lastSeq', 'election', 'lastLeader', 'majorityContactTick', 'waitedMs', 'awaited'],
  ...['leaderStatus', 'answeredRound', 'confirmedAnswers', 'answered', 'majorityAnswered'],
  ...['lastContactTick', 'roundSentTick', 'hasSeenShorterLog', 'members'],
]);

function textOf(value: unknown, seen = new Map<object, number>()): string {
  if (typeof value !== 'object' || value === null) return String(value);
  if (isSettings(value)) return '';
  if (Symbol.iterator in value) {
    return `[${Array.from(value as Iterable<unknown>, (each) => textOf(each, seen))}]`;
  }
  if (seen.has(value)) return `#${seen.get(value)}`;
  if (value.constructor !== Object) seen.set(value, seen.size);
  let text = '{';
  for (const name in value) {
    if (!ignored.has(name)) text += `${textOf(value[name as keyof object], seen)},`;
  }
  return `${text}}`;
}
