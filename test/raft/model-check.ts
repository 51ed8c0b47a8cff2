/**
 * Visits every ordering of events in a small cluster of real cores. A message may stay in the
 * network forever, which covers loss. Unlike harness/explore.ts, it doesn't store whole states,
 * because there are millions of them.
 */
import type { Configuration, NodeId } from '../../src/raft/types.js';
import { mix } from '../../src/statemachine/bytes/fingerprints.js';
import {
  Catalog,
  type Input,
  intern,
  leaseMs,
  type ModelNode,
  positionOf,
  type Step,
  timing,
} from './model-node.js';
import { bytes, three } from './support.js';

export interface Scope {
  /** How often each event may happen, on any node and at any point. The maximum is 3. */
  readonly events: Partial<Record<EventName, number>>;
  /** Happens before the search, once n1 leads and all nodes have its log. See `prepare`. */
  readonly first?: string;
  readonly members?: Configuration;
  /** The configuration that a `change` asks for. */
  readonly wanted?: Configuration;
  /** If true, each write to disk is a separate step, and a crash loses the unfinished ones. */
  readonly hasSlowDisks?: boolean;
  /** How much time passes in a `clock` event. The default is one lease. */
  readonly clockMs?: number;
}

type EventName = keyof ReturnType<typeof eventsOf>;

/** `token` is different each time that an event happens. */
const eventsOf = ({ wanted = three }: Scope, token: number) =>
  ({
    write: ({ core }) => core.propose(bytes('')),
    read: ({ core }) => core.requestRead(token),
    lease: ({ core }) => core.requestLease(),
    giveUp: ({ core }) => core.giveUpLeases(),
    change: ({ core }) => core.changeConfiguration(wanted),
    transfer: ({ core }) => core.transferLeadership(core.id === 'n2' ? 'n1' : 'n2'),
    tick: ({ core }) => core.role === 'leader' && core.tick(),
    heartbeat: ({ core }) => core.role === 'leader' && core.paused(timing.heartbeatTicks),
    timeout: ({ core }, roles) => {
      if (core.role === 'leader') roles.becomeFollower(core.term, null);
      else if (core.role !== 'learner') roles.campaign();
    },
    crash: (machine) => machine.restart(),
    clock: () => {},
  }) satisfies Record<string, Input['run']>;

const disk: Input = {
  id: -1,
  label: 'disk',
  run: (machine, _, sent) => sent.push(...machine.finishWrite()),
};

/** What an observer of the whole cluster remembers. */
interface Facts {
  /** Each committed entry's term, and the term in which it was committed. */
  readonly committed: { readonly term: number; readonly inTerm: number }[];
  /** The voters' positions when the last of them was committed. */
  voters: readonly number[];
  readonly leaders: Record<number, NodeId>;
  /** For each open read, how many entries were committed when it began. */
  readonly floors: Record<number, number>;
}

interface History extends Facts {
  readonly id: number;
  readonly after: Map<Step, History>;
}

interface Trace {
  readonly before: Trace | null;
  readonly at: number;
  readonly input: Input;
}

interface State {
  readonly nodes: readonly ModelNode[];
  /** The messages in flight, sorted by their IDs. */
  readonly network: readonly Input[];
  readonly history: History;
  readonly nowMs: number;
  /** How often each event has happened, in two bits each. */
  readonly used: number;
}

function check(isTrue: boolean, fault: string): void {
  if (!isTrue) throw new Error(fault);
}

/** Checks the promises that concern one node's step, and returns the facts after it. */
function observe(before: Facts, { token }: Input, { next, reads }: Step): Facts {
  const { committed, voters, leaders, floors } = before;
  const facts = structuredClone({ committed, voters, leaders, floors });
  const { core } = next.machine;
  if (token !== undefined) facts.floors[token] = committed.length;
  for (const { token, index } of reads) {
    check(index < 0 || index >= facts.floors[token]!, 'a read misses a committed entry');
    delete facts.floors[token];
  }
  for (const [at, term] of next.log.slice(0, core.commitIndex).entries()) {
    facts.committed[at] ??= { term, inTerm: core.term };
    check(facts.committed[at].term === term, 'two entries are committed at one index');
  }
  if (core.commitIndex > committed.length) facts.voters = core.configuration.voters.map(positionOf);
  if (core.role !== 'leader') return facts;
  facts.leaders[core.term] ??= core.id;
  check(facts.leaders[core.term] === core.id, 'a term has two leaders');
  const hasAll = committed.every(
    ({ term, inTerm }, at) => inTerm > core.term || next.log[at] === term,
  );
  check(hasAll, 'a leader lacks a committed entry');
  return facts;
}

/** Checks the promises that concern all nodes. The newest committed entry implies the others. */
function checkCluster({ nodes, nowMs, history: { committed, voters } }: State): void {
  const last = committed.length - 1;
  const { term } = committed[last]!;
  let copies = 0;
  for (const at of voters) if (nodes[at]!.stored[last] === term) copies++;
  check(2 * copies > voters.length, 'a committed entry is not on a majority of the disks');
  for (const { leaseEndMs, log, machine } of nodes) {
    if (nowMs >= leaseEndMs) continue;
    // A follower's reads wait for the entries in its log, but a leader's only for committed ones.
    const isKnown = machine.core.role !== 'leader' || machine.core.commitIndex > last;
    check(log[last] === term && isKnown, 'a lease holder misses a committed entry');
  }
}

class Model {
  readonly catalog: Catalog;
  private readonly histories = new Map<string, History>();
  /** For each event, an input for each time that it happens. */
  private readonly events = new Map<string, readonly Input[]>();

  constructor(private readonly scope: Scope) {
    this.catalog = new Catalog(scope.hasSlowDisks ?? false);
    let id = disk.id;
    for (const label of Object.keys(eventsOf(scope, 0)) as EventName[]) {
      const inputOf = (token: number) => ({
        id: --id,
        label,
        run: eventsOf(scope, token)[label],
        ...(label === 'read' && { token }),
      });
      this.events.set(label, label === 'read' ? [0, 1, 2].map(inputOf) : Array(3).fill(inputOf(0)));
    }
  }

  /**
   * Builds the first state from events such as `write:n1`. In addition, `settle` finishes all
   * writes and deliveries, and `settle:n2,n3` does so while losing the messages to those nodes.
   */
  prepare(): State {
    const { members = three, first = '', clockMs = leaseMs } = this.scope;
    const nodes = members.members.map(({ id }) => this.catalog.start(id, members));
    const history = this.historyOf({ committed: [], voters: [], leaders: {}, floors: {} });
    let state: State = { nodes, network: [], history, nowMs: 0, used: 0 };
    // A node that starts assumes that there are leases, so wait until those would be over.
    const wait = 'clock:n1 '.repeat(leaseMs / clockMs);
    const script = `${wait}timeout:n1 settle tick:n1 settle tick:n1 settle ${first}`;
    for (const word of script.trim().split(' ')) {
      const [name, ids = ''] = word.split(':') as [string, string?];
      if (name === 'settle') state = this.settle(state, ids.split(','));
      else state = this.next(state, positionOf(ids), this.events.get(name)![2]!, 0) ?? state;
    }
    return state;
  }

  private settle(state: State, deaf: readonly NodeId[]): State {
    const writing = state.nodes.findIndex(({ machine }) => machine.writes.length > 0);
    if (writing >= 0) return this.settle(this.next(state, writing, disk, 0)!, deaf);
    const [first, ...network] = state.network;
    if (first === undefined) return state;
    const next = deaf.includes(first.message!.to) ? null : this.next(state, first.to!, first, 0);
    return this.settle(next ?? { ...state, network }, deaf);
  }

  /** Calls `visit` with each possible input, its node's position, and the state's new `used`. */
  forEachMove(
    { nodes, network, used }: State,
    visit: (at: number, input: Input, used: number) => void,
  ): void {
    let shift = 0;
    for (const name in this.scope.events) {
      const count = (used >> shift) & 3;
      const targetCount = count < this.scope.events[name as EventName]! ? nodes.length : 0;
      for (let at = 0; at < targetCount; at++)
        visit(at, this.events.get(name)![count]!, used + (1 << shift));
      shift += 2;
    }
    for (let at = 0; at < nodes.length; at++)
      if (nodes[at]!.machine.writes.length > 0) visit(at, disk, used);
    for (const input of network) visit(input.to!, input, used);
  }

  /** Returns the state after the input, or null if the input has no effect. Throws at a fault. */
  next(state: State, at: number, input: Input, used: number): State | null {
    const { nowMs } = state;
    if (input.label === 'clock')
      return { ...state, nowMs: nowMs + (this.scope.clockMs ?? leaseMs), used };
    const step = this.catalog.step(state.nodes[at]!, input, nowMs);
    if (isIdle(state.nodes[at]!, step)) return null;
    let history = state.history.after.get(step);
    if (history === undefined) {
      history = this.historyOf(observe(state.history, input, step));
      state.history.after.set(step, history);
    }
    const nodes = state.nodes.slice();
    nodes[at] = step.next;
    const delivered = state.network.indexOf(input);
    const network = state.network.filter(
      (each, position) =>
        position !== delivered && !(each.to === at && this.isSpent(each, step.next, nowMs)),
    );
    for (const sent of step.sent) {
      if (this.isSpent(sent, nodes[sent.to!]!, nowMs)) continue;
      let position = network.length;
      for (; position > 0 && network[position - 1]!.id > sent.id; position--)
        network[position] = network[position - 1]!;
      network[position] = sent;
    }
    const next = { nodes, network, history, nowMs, used };
    checkCluster(next);
    return next;
  }

  /** True if the message's election or term is over, and its receiver ignores it. */
  private isSpent(input: Input, node: ModelNode, nowMs: number): boolean {
    const message = input.message!;
    const { core, disk } = node.machine;
    const isVote = message.kind === 'vote-response';
    const isDecided = isVote && (message.preVote || core.role === 'leader');
    const term = isVote ? message.requestTerm : message.term;
    const isOver = term < disk.hardState.term || (term === disk.hardState.term && isDecided);
    return isOver && isIdle(node, this.catalog.step(node, input, nowMs));
  }

  private historyOf(facts: Facts): History {
    return intern(this.histories, JSON.stringify(facts), (id) => ({
      ...facts,
      id,
      after: new Map(),
    }));
  }
}

function isIdle(node: ModelNode, { next, sent, reads }: Step): boolean {
  return next === node && sent.length === 0 && reads.length === 0;
}

/** All searches use this table, because discarded ones would pile up until a full collection. */
const sharedSlots = new Int32Array(2 ** 24);
const tooManyStates = new RangeError('the scope has too many states');

/** The visited states, as 64-bit fingerprints in a table with open addressing. */
class Visited {
  size = 0;
  private readonly slots = sharedSlots.fill(0);

  /** Returns false if the state was already there. */
  add({ nodes, network, history, nowMs, used }: State): boolean {
    let low = mix(mix(mix(1, used), nowMs), history.id);
    let high = mix(mix(mix(2, history.id), nowMs), used);
    for (let at = -nodes.length; at < network.length; at++) {
      const { id } = at < 0 ? nodes[~at]! : network[at]!;
      low = mix(low, id);
      high = mix(high, ~id);
    }
    high ||= 1;
    const { slots } = this;
    let at = (2 * low) & (slots.length - 1);
    for (; slots[at + 1] !== 0; at = (at + 2) & (slots.length - 1)) {
      if (slots[at] === low && slots[at + 1] === high) return false;
    }
    slots[at] = low;
    slots[at + 1] = high;
    if (++this.size > 0.4 * slots.length) throw tooManyStates;
    return true;
  }
}

function linesOf(trace: Trace | null): string[] {
  return trace === null ? [] : [...linesOf(trace.before), `n${trace.at + 1}: ${trace.input.label}`];
}

/**
 * `fault` is the first broken promise or exception, followed by the steps that lead to it. A search
 * by depth needs far less memory, and one by breadth finds a shortest trace.
 */
export function checkModel(scope: Scope, order: 'depth' | 'breadth') {
  const model = new Model(scope);
  const visited = new Visited();
  const found: [State, Trace | null][] = [[model.prepare(), null]];
  let trace: Trace | null = null;
  try {
    while (found.length > 0) {
      for (const [state, before] of found.splice(order === 'depth' ? -1 : 0)) {
        model.forEachMove(state, (at, input, used) => {
          trace = { before, at, input };
          const next = model.next(state, at, input, used);
          if (next !== null && visited.add(next)) found.push([next, trace]);
        });
      }
    }
  } catch (error) {
    if (error === tooManyStates) throw error;
    return { states: visited.size, fault: [String(error), ...linesOf(trace)].join('\n') };
  }
  return { states: visited.size, fault: null };
}
