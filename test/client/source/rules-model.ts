/**
 * The rules of src/client/source as a model for explore.ts. Relays may stop at any step for any
 * time, so their lease does not appear. Time is the number of events in the database. Each event
 * outdates a value of its own, which the cluster and its backup are assumed to hold.
 */
import type { Model } from '../../harness/explore.js';

export const rules = [
  'a proof is dated by the begin of its pass',
  'only the newest pass can end',
  'the receipts must match',
  'the identity of the database must match',
  'a break of the feed resets the cursor',
  'rows stay until the feed has reported the proof',
  'a break of the feed ends the dates of passes',
  'a value is read together with its proof',
] as const;
export type Rule = (typeof rules)[number];

/** How often each thing may happen. */
export interface Budget {
  passes: number;
  polls: number;
  commits: number;
  clusterRestores: number;
  /** The database loses a commit that a loader has seen. */
  failovers: number;
  /** The relay of another cluster takes the rows, or the tables of the outbox are restored. */
  otherReceipts: number;
}

interface Cluster {
  /** The events whose old value is still stored. */
  stale: number[];
  pass: number;
  receipts: number[];
  proofs: number[];
}

interface Relay {
  next: 'idle' | 'echo' | 'read' | 'claim' | 'clear' | 'apply' | 'end' | 'echoAgain' | 'settle';
  /** 0 during a poll. */
  pass: number;
  /** The receipts that the cluster had at the begin. */
  found: number[];
  receipt: number;
  /** The cursor that polls have reached, or null if that of the database applies. */
  cursor: number | null;
  rows: number[];
  isCleared: boolean;
  hasBreak: boolean;
}

interface State {
  left: Budget;
  time: number;
  database: { rows: number[]; receipt: number; cursor: number; isSame: boolean };
  cluster: Cluster;
  backup: Cluster | null;
  relays: Relay[];
  reader: { begun: [pass: number, time: number] | null; proof: [name: number, time: number] };
}

const idle: Relay = {
  next: 'idle',
  pass: 0,
  found: [],
  receipt: 0,
  cursor: null,
  rows: [],
  isCleared: false,
  hasBreak: false,
};
const firstReceipt = 100;
const copy = <T>(value: T): T => JSON.parse(JSON.stringify(value));

export function rulesModel(relays: number, budget: Budget, without?: Rule): Model<State> {
  const holds = (rule: Rule) => rule !== without;

  function begin(state: State, relay: Relay, pass: number): void {
    if (relay.hasBreak && holds('a break of the feed resets the cursor')) relay.cursor = null;
    Object.assign(relay, { next: 'echo', pass, found: state.cluster.receipts, hasBreak: false });
    state.cluster.pass = pass;
    state.reader.begun = [pass, state.time];
  }

  /** Returns the next step of the relay, or null if it gives up. */
  function advance(state: State, relay: Relay): Relay['next'] | null {
    const { database, cluster, reader } = state;
    switch (relay.next) {
      case 'echo':
        return relay.hasBreak ? null : 'read';
      case 'idle':
      case 'read': {
        if (relay.receipt !== database.receipt) {
          if (relay.pass === 0) return null;
          relay.cursor = null;
        }
        const matches = relay.found.includes(database.receipt) || !holds('the receipts must match');
        const isSame = database.isSame || !holds('the identity of the database must match');
        relay.found = [];
        if (relay.pass !== 0 && !(matches && isSame)) return 'claim';
        relay.rows = database.rows.filter((row) => row > (relay.cursor ?? database.cursor));
        relay.cursor = state.time;
        relay.receipt = database.receipt;
        return 'apply';
      }
      case 'claim':
        Object.assign(database, { receipt: -relay.pass, cursor: state.time, isSame: true });
        Object.assign(relay, { receipt: -relay.pass, cursor: state.time, isCleared: true });
        return 'clear';
      case 'clear':
        cluster.stale = [];
        return 'end';
      case 'apply':
        cluster.stale = cluster.stale.filter((event) => !relay.rows.includes(event));
        relay.rows = [];
        return relay.pass === 0 ? 'idle' : 'end';
      case 'end': {
        if (cluster.pass !== relay.pass && holds('only the newest pass can end')) return null;
        cluster.receipts = relay.isCleared ? [relay.pass] : [relay.pass, relay.receipt];
        // A command that is sent again to a restored cluster gives its proof another name.
        const name = relay.pass + 10 * state.left.clusterRestores;
        cluster.proofs.push(name);
        cluster.pass = 0;
        if (reader.begun?.[0] === relay.pass) {
          const isEarly = holds('a proof is dated by the begin of its pass');
          reader.proof = [name, isEarly ? reader.begun[1] : state.time];
          reader.begun = null;
        }
        return 'echoAgain';
      }
      case 'echoAgain':
        return relay.hasBreak && holds('rows stay until the feed has reported the proof')
          ? null
          : 'settle';
      case 'settle':
        if (database.receipt !== relay.receipt) return null;
        Object.assign(database, { receipt: relay.pass, cursor: relay.cursor });
        database.rows = database.rows.filter((row) => row > database.cursor);
        Object.assign(relay, { receipt: relay.pass, pass: 0, isCleared: false });
        return 'idle';
    }
  }

  function step(state: State, relay: Relay): void {
    const next = advance(state, relay);
    Object.assign(relay, next === null ? idle : { next });
  }

  function outdate(state: State): number {
    state.time++;
    state.cluster.stale.push(state.time);
    state.backup?.stale.push(state.time);
    return state.time;
  }

  function restore(state: State): void {
    [state.cluster, state.backup] = [state.backup!, null];
    for (const relay of state.relays) relay.hasBreak = true;
    if (holds('a break of the feed ends the dates of passes')) state.reader.begun = null;
  }

  function* steps(from: State): Iterable<readonly [string, State]> {
    function* may(label: string, cost: keyof Budget | null, change: (state: State) => unknown) {
      if (cost !== null && from.left[cost] === 0) return;
      const state = copy(from);
      if (cost !== null) state.left[cost]--;
      change(state);
      // Relays are interchangeable.
      state.relays.sort((one, other) => one.pass - other.pass || one.receipt - other.receipt);
      yield [label, state] as const;
    }
    yield* may('commit', 'commits', (state) => state.database.rows.push(outdate(state)));
    yield* may('failover', 'failovers', (state) => {
      outdate(state);
      state.database.isSame = false;
    });
    yield* may('another receipt', 'otherReceipts', ({ database, time }) =>
      Object.assign(database, { rows: [], receipt: firstReceipt + 1, cursor: time }),
    );
    if (from.backup !== null) yield* may('restore', 'clusterRestores', restore);
    else if (from.left.clusterRestores > 0) {
      yield* may('backup', null, (state) => Object.assign(state, { backup: copy(state.cluster) }));
    }
    for (const [nth, { next, pass, cursor }] of from.relays.entries()) {
      const go = (state: State) => step(state, state.relays[nth]!);
      if (next === 'idle') {
        const number = budget.passes - from.left.passes + 1;
        yield* may(`pass ${number}: begin`, 'passes', (s) => begin(s, s.relays[nth]!, number));
        if (cursor !== null) yield* may('poll', 'polls', go);
        continue;
      }
      yield* may(`pass ${pass}: ${next}`, null, go);
      yield* may(`crash in ${pass}`, null, (state) => Object.assign(state.relays[nth]!, idle));
      if (next === 'end' && from.cluster.pass === pass) {
        yield* may(`end of ${pass} without a reply`, null, (s) => advance(s, s.relays[nth]!));
      }
    }
  }

  function fault({ cluster, reader }: State): string | null {
    const [name, time] = reader.proof;
    if (!cluster.proofs.includes(name) && holds('a value is read together with its proof')) {
      return null;
    }
    return cluster.stale.some((event) => event <= time) ? 'a proof covers a stale value' : null;
  }

  return {
    start: {
      left: budget,
      time: 0,
      database: { rows: [], receipt: firstReceipt, cursor: 0, isSame: true },
      cluster: { stale: [], pass: 0, receipts: [firstReceipt], proofs: [] },
      backup: null,
      relays: [{ ...idle, receipt: firstReceipt, cursor: 0 }, ...Array(relays - 1).fill(idle)],
      reader: { begun: null, proof: [0, 0] },
    },
    steps,
    fault,
    isProgress: (label) => label.startsWith('pass'),
    // Whatever has happened, one undisturbed pass must put everything right.
    faultAtRest(from) {
      const state = copy(from);
      const relay = state.relays.at(-1)!;
      begin(state, relay, budget.passes + 1);
      while (relay.next !== 'idle') step(state, relay);
      const isDone = state.reader.proof[1] === state.time && state.database.rows.length === 0;
      return fault(state) ?? (isDone ? null : 'a further pass does not finish the work');
    },
  };
}
