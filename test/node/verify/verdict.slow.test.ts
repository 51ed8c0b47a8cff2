/** Explores the rules that decide which replicas are right, with one fault. */
import { hash } from 'node:crypto';
import { expect, it } from 'vitest';
import { type NodeVerdict, staysOut } from '../../../src/group/verification.js';
import {
  type Digest,
  judge,
  type MemberReport,
  mayRepair,
} from '../../../src/node/verify/verdict.js';
import { explore, type Model } from '../../harness/explore.js';
import { byTier } from '../../harness/tiers/by-tier.js';

interface State {
  /** Counts the events, and stands for the log index. */
  readonly index: number;
  readonly nodes: readonly Digest[];
  readonly verdicts: readonly NodeVerdict[];
  readonly hasFault: boolean;
  readonly wrongVerdict: string | null;
}

function check(state: State, present: number, forgetsCopies = false): State {
  const reports = state.nodes.map((node, at): MemberReport => {
    const found = forgetsCopies ? { ...node, copiedIndex: 0 } : node;
    return { id: `n${at}`, incarnation: `i${at}`, found: present & (1 << at) ? found : 'down' };
  });
  const about = { clusterId: '', index: state.index, atMs: 0 };
  const configuration = { voters: reports.map(({ id }) => id), outgoing: [] };
  const { nodes } = judge(
    { ...about, configuration, reports },
    { ...about, nodes: state.verdicts },
  );
  const isRight = (at: number) => state.nodes[at]!.digest === 'right';
  const errors = nodes.flatMap(({ id, result, isOut }, at) => {
    if (result === 'different' && isRight(at)) return `${id} is right, but is put out`;
    return state.verdicts[at]?.isOut &&
      !isOut &&
      !isRight(at) &&
      state.nodes.some((_, other) => isRight(other))
      ? `${id} returns with wrong data`
      : [];
  });
  const verdicts = nodes.map((node) => ({ ...node, detail: '' }));
  return { ...state, verdicts, wrongVerdict: errors[0] ?? null };
}

const set = (state: State, at: number, change: object): State => ({
  ...state,
  nodes: state.nodes.map((node, other) => (other === at ? { ...node, ...change } : node)),
});

const startOf = (size: number): State => ({
  index: 0,
  verdicts: [],
  hasFault: false,
  wrongVerdict: null,
  nodes: Array(size).fill({ digest: 'right', copiedIndex: 0, copiedFrom: null }),
});

/**
 * Merges states that the rules cannot tell apart. They compare the indexes of one node with each
 * other, and only `copiedIndex` between nodes. They do not read earlier results.
 */
function ranked(state: State): State {
  const rank = (index: number, all: number[]) =>
    new Set([0, ...all].filter((each) => each < index)).size;
  const copies = state.nodes.map(({ copiedIndex }) => copiedIndex);
  const nodes = state.nodes.map((node) => ({
    ...node,
    copiedIndex: 3 * rank(node.copiedIndex, copies),
  }));
  const verdicts = state.verdicts.map((node, at): NodeVerdict => {
    const own = [copies[at]!, node.provenIndex, node.differedIndex];
    const shift = nodes[at]!.copiedIndex - rank(copies[at]!, own);
    const moved = (index: number) => (index === 0 ? 0 : shift + rank(index, own));
    const [provenIndex, differedIndex] = [moved(node.provenIndex), moved(node.differedIndex)];
    return { ...node, result: 'not checked', provenIndex, differedIndex };
  });
  return { ...state, nodes, verdicts };
}

/** The indexes of events lie above all that ranked() returns. */
const firstIndex = 100;

/** What the nodes report about the snapshots that they have got. */
type Known = 'nothing' | 'sources' | 'some sources';

function modelOf(size: number, events: number, known: Known): Model<State> {
  const forgetsCopies = known === 'nothing';
  const model: Model<State> = {
    start: { ...startOf(size), index: firstIndex },
    *steps(before) {
      if (!before.hasFault)
        yield ['fault', { ...set(before, 0, { digest: 'wrong' }), hasFault: true }];
      // A crash can lose the sender of a snapshot. Like the fault, that does not count as an event.
      for (let at = 0; known === 'some sources' && at < size; at++)
        yield [`${at} forgets its source`, set(before, at, { copiedFrom: null })];
      if (before.index === firstIndex + events) return;
      const state = { ...before, index: before.index + 1 };
      for (let present = 1; present < 1 << size; present++)
        yield [`check ${present.toString(2)}`, check(state, present, forgetsCopies)];
      for (const [from, { digest }] of state.nodes.entries()) {
        if (state.verdicts[from]?.isOut) continue;
        const copiedFrom = forgetsCopies ? null : `i${from}`;
        const copy = { digest, copiedIndex: state.index, copiedFrom };
        const toAll = (sent: Digest) => state.nodes.map((node, at) => (at === from ? node : sent));
        if (!forgetsCopies) yield [`copy ${from} to all`, { ...state, nodes: toAll(copy) }];
        if (!forgetsCopies && !state.hasFault) {
          const nodes = toAll({ ...copy, digest: 'wrong' });
          yield [`faulty snapshot of ${from} to all`, { ...state, nodes, hasFault: true }];
        }
        for (let to = 0; to < size; to++) {
          if (to === from) continue;
          // A repair, a node that lags and one that an operator has replaced all get such a copy.
          const copied = set(state, to, copy);
          yield [`copy ${from} to ${to}`, copied];
          if (!state.verdicts[to]?.isOut) continue;
          const verdicts = state.verdicts.map((each, at) =>
            at === to ? { ...each, incarnation: 'old', isOut: false } : each,
          );
          yield [`replace ${to} from ${from}`, { ...copied, verdicts }];
        }
      }
    },
    fault: ({ wrongVerdict }) => wrongVerdict,
    isProgress: () => false,
    faultAtRest: () => null,
  };
  /** The earliest index at which each state was explored. A later visit can find nothing new. */
  const explored = new Map<string, number>();
  return {
    ...model,
    *steps(before) {
      const key = hash('md5', JSON.stringify({ ...before, index: 0 }), 'base64');
      if ((explored.get(key) ?? Number.POSITIVE_INFINITY) <= before.index) return;
      explored.set(key, before.index);
      for (const [name, state] of model.steps(before)) yield [name, ranked(state)];
    },
  };
}

it.each<[number, number, Known]>([
  [3, byTier({ quick: 4, usual: 7 }), 'sources'],
  [3, byTier({ quick: 2, usual: 7 }), 'some sources'],
  [5, byTier({ quick: 1, usual: 3 }), 'sources'],
])(
  'of %i nodes, no right one is put out and no wrong one returns, in %i events, if they know %s',
  (size, events, known) => {
    expect(explore(modelOf(size, events, known)).fault).toBeNull();
  },
);

it('a plain majority would replace the last right copy', () => {
  expect(explore(modelOf(3, 2, 'nothing')).fault).toContain('is right, but is put out');
});

it.each([
  ['the source of two snapshots', 0, [10, 20], 'different equal equal'],
  ['the source of one copy', 0, [0, 20], 'different equal equal'],
  ['the newer copy', 2, [10, 20], 'equal equal different'],
  // In these cases one fault at the source, or in its snapshot, gives the same reports.
  ['the older copy', 1, [10, 20], 'disputed disputed disputed'],
  ['the source of two copies of one snapshot', 0, [20, 20], 'disputed disputed disputed'],
])('if %s differs, node %i with copies at %j, the results are %s', (_, wrong, indexes, results) => {
  let state = set(startOf(3), wrong, { digest: 'wrong' });
  for (const [at, copiedIndex] of indexes.entries())
    state = set(state, at + 1, { copiedIndex, copiedFrom: copiedIndex === 0 ? null : 'i0' });
  const { verdicts } = check({ ...state, index: 30 }, 7);
  expect(verdicts.map(({ result }) => result).join(' ')).toBe(results);
});

it('a node stays out when it differs after the third repair, however often it is checked', () => {
  let state = set(startOf(3), 0, { digest: 'wrong' });
  const seen = [10, 20, 30, 40].map((index) => {
    for (const later of [0, 1]) state = check({ ...state, index: index + later }, 7);
    state = set(state, 0, { copiedIndex: index + 2 });
    return mayRepair(state.verdicts[1], state.verdicts[0]);
  });
  expect(seen).toEqual([true, true, true, false]);
  const [node] = check({ ...set(state, 0, { digest: 'right' }), index: 50 }, 7).verdicts;
  expect([staysOut(node!), node!.isOut]).toEqual([true, true]);
});
