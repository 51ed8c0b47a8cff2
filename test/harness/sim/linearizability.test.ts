/** Tests the checker of the simulator with histories whose verdict is known. */
import { describe, expect, it } from 'vitest';
import { Prng } from '../../../src/statemachine/api/bytes.js';
import { byTier } from '../tiers/by-tier.js';
import { checkKey, type Verdict } from './linearizability.js';
import { type Kind, type Operation, stepOf, type Value } from './operations.js';

type Row = readonly [
  process: number,
  kind: Kind,
  call: number,
  end: number | null,
  ...rest: Value[],
];

/**
 * A row has the times first, then the result, the written value, and the value that cas expects.
 */
function operation([process, kind, call, end, result, value, expected]: Row): Operation {
  return {
    process,
    key: 'k',
    kind,
    call,
    return: end,
    result: result ?? null,
    value: value ?? '',
    expected: expected ?? '',
  };
}

const good: readonly (readonly [string, readonly Row[]])[] = [
  [
    'a read concurrent with a write returns either value',
    [
      [1, 'write', 0, 9, '1', 'a'],
      [2, 'read', 1, 2, null],
    ],
  ],
  [
    'a write with an unknown outcome need not be visible',
    [
      [1, 'write', 0, null, null, 'a'],
      [2, 'read', 5, 6],
    ],
  ],
  [
    'an unknown write may come late',
    [
      [1, 'write', 0, null, null, 'a'],
      [2, 'read', 5, 6],
      [2, 'read', 7, 8, 'a'],
    ],
  ],
  [
    'a deadline may pass',
    [
      [1, 'write', 0, 1, '1', 'a'],
      [-1, 'expire', 5, null, null, 'a'],
      [2, 'read', 6, 7],
    ],
  ],
  [
    'increments add up',
    [
      [1, 'incr', 0, 5, '3', '1'],
      [2, 'incr', 1, 4, '2', '2'],
      [1, 'read', 6, 7, '3'],
    ],
  ],
  [
    'a cas that failed',
    [
      [1, 'write', 0, 1, '1', 'a'],
      [2, 'cas', 2, 3, '0', 'b', 'x'],
      [1, 'read', 4, 5, 'a'],
    ],
  ],
];

const bad: readonly (readonly [string, readonly Row[]])[] = [
  [
    'a stale read',
    [
      [1, 'write', 0, 1, '1', 'a'],
      [2, 'read', 2, 3, null],
    ],
  ],
  [
    'a lost write',
    [
      [1, 'write', 0, 1, '1', 'a'],
      [1, 'write', 2, 3, '1', 'b'],
      [2, 'read', 4, 5, 'a'],
    ],
  ],
  [
    'reads that go back',
    [
      [1, 'write', 0, null, null, 'a'],
      [2, 'read', 2, 3, 'a'],
      [3, 'read', 4, 5],
    ],
  ],
  [
    'a deadline that passes early',
    [
      [1, 'write', 0, 1, '1', 'a'],
      [-1, 'expire', 5, null, null, 'a'],
      [2, 'read', 2, 3],
    ],
  ],
  [
    'an increment done twice',
    [
      [1, 'incr', 0, 1, '1', '1'],
      [1, 'read', 2, 3, '2'],
    ],
  ],
  [
    'two that were first',
    [
      [1, 'setnx', 0, 5, '1', 'a'],
      [2, 'setnx', 0, 5, '1', 'b'],
    ],
  ],
  [
    'a pipeline out of order',
    [
      [1, 'write', 0, 9, '1', 'a'],
      [1, 'read', 0, 9, null],
    ],
  ],
];

function verdictOf(rows: readonly Row[]): Verdict {
  return checkKey(rows.map(operation));
}

/** Tries every order. `rest` is sorted by call. */
function hasValidOrder(rest: readonly Operation[], state: Value): boolean {
  if (rest.every((each) => each.return === null)) return true;
  return rest.some((first, at) => {
    const mustPrecede = ({ process, return: end }: Operation, other: number) =>
      end !== null && (end < first.call || (process === first.process && other < at));
    const next = stepOf(state, first);
    if (next === undefined || rest.some(mustPrecede)) return false;
    const others = rest.filter((each) => each !== first);
    return hasValidOrder(others, next);
  });
}

const kinds: readonly Kind[] = [
  ...(['read', 'read', 'write', 'write', 'cas', 'del', 'incr', 'setnx', 'getset'] as const),
  ...(['getdel', 'sappend', 'expire', 'evict', 'late-read'] as const),
];

/** Returns overlapping operations with so few values that many of them are identical. */
function randomHistory(random: Prng): Operation[] {
  const below = (limit: number) => random.next() % limit;
  const pick = <T>(from: readonly T[]) => from[below(from.length)]!;
  const values = ['1', '2'];
  const history = Array.from({ length: 3 + below(6) }, () => {
    const call = below(6);
    const end = below(4) === 0 ? null : call + below(6);
    const result = pick([null, ...values]);
    return operation([below(3), pick(kinds), call, end, result, pick(values), pick(values)]);
  });
  return history.sort((a, b) => a.call - b.call);
}

describe('linearizability of one key', () => {
  it.each(good)('yes: %s', (_, rows) => {
    expect(verdictOf(rows)).toBe('linearizable');
  });

  it.each(bad)('no: %s', (_, rows) => {
    expect(verdictOf(rows)).toBe('not linearizable');
  });

  it('agrees with a brute-force search on random histories with pipelines', () => {
    const random = new Prng();
    random.seed(1);
    const seen = new Set<Verdict>();
    for (let count = 0; count < byTier({ quick: 500, usual: 3000 }); count++) {
      const history = randomHistory(random);
      const expected = hasValidOrder(history, null) ? 'linearizable' : 'not linearizable';
      expect(checkKey(history), JSON.stringify(history)).toBe(expected);
      seen.add(expected);
    }
    expect(seen.size).toBe(2);
  });
});
