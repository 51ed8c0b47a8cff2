/** Explores the rules that decide which replicas are right, with one fault. */
import { expect, it } from 'vitest';
import { type NodeVerdict, staysOut } from '../../../src/group/verification.js';
import { judge, type MemberReport, mayRepair } from '../../../src/node/verify/verdict.js';
import { explore, type Model } from '../../harness/explore.js';
import { quickOr } from '../../harness/quick.js';

interface State {
  /** Counts the events, and stands for the log index. */
  readonly index: number;
  readonly nodes: readonly { readonly digest: string; readonly copiedIndex: number }[];
  readonly verdicts: readonly NodeVerdict[];
  readonly hasFault: boolean;
  readonly wrongVerdict: string | null;
}

function check(state: State, present: number, forgetsCopies = false): State {
  const reports = state.nodes.map((node, at): MemberReport => {
    const found = forgetsCopies ? { ...node, copiedIndex: 0 } : node;
    return { id: `n${at}`, incarnation: '', found: present & (1 << at) ? found : 'down' };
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
  ...{ index: 0, verdicts: [], hasFault: false, wrongVerdict: null },
  nodes: Array(size).fill({ digest: 'right', copiedIndex: 0 }),
});

function modelOf(size: number, events: number, forgetsCopies = false): Model<State> {
  return {
    start: startOf(size),
    *steps(before) {
      if (!before.hasFault)
        yield ['fault', { ...set(before, 0, { digest: 'wrong' }), hasFault: true }];
      if (before.index === events) return;
      const state = { ...before, index: before.index + 1 };
      for (let present = 1; present < 1 << size; present++)
        yield [`check ${present.toString(2)}`, check(state, present, forgetsCopies)];
      for (const [from, { digest }] of state.nodes.entries()) {
        for (let to = 0; to < size; to++) {
          if (to === from || state.verdicts[from]?.isOut) continue;
          // A repair, a node that lags and one that an operator has replaced all get such a copy.
          const copied = set(state, to, { digest, copiedIndex: state.index });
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
}

it.each([
  [3, quickOr(4, 7)],
  [5, quickOr(1, 3)],
])(
  'of %i nodes, no right one is put out and no wrong one returns, in %i events',
  (size, events) => {
    expect(explore(modelOf(size, events)).fault).toBeNull();
  },
);

it('a plain majority would replace the last right copy', () => {
  expect(explore(modelOf(3, 2, true)).fault).toContain('is right, but is put out');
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
