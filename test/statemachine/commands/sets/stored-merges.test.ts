/**
 * SUNIONSTORE, ZINTERSTORE and their kind on sets of all sizes, compared with maps: small sets are
 * searched, large ones merged, and one with few others copied.
 */
import { expect, it } from 'vitest';
import { newestLevel } from '../../../../src/levels.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { CommandMachine } from '../../command-machine.js';
import { random } from '../../keyspace/keyspace-helpers.js';
import { stringsOf } from '../../long-replies.js';
import { blocksWithout } from '../../used-blocks.js';

type Scores = ReadonlyMap<string, number>;

const sizes = [3, 50, 700, 3000];
const membersMax = 4000;
const operations = ['UNION', 'INTER', 'DIFF'] as const;
const aggregates: Readonly<Record<string, (one: number, other: number) => number>> = {
  SUM: (one, other) => one + other,
  MIN: (one, other) => Math.min(one, other),
  MAX: (one, other) => Math.max(one, other),
};

/** Some members are so long that they have a block of their own. */
const memberOf = (number: number) =>
  number % 97 === 0 ? `m${number}`.padEnd(300, '.') : `m${number}`;

function combined(
  operation: (typeof operations)[number],
  sources: readonly Scores[],
  weights: readonly number[],
  aggregate: string,
): Scores {
  const [first, ...others] = sources as [Scores, ...Scores[]];
  if (operation === 'DIFF') {
    return new Map([...first].filter(([member]) => !others.some((other) => other.has(member))));
  }
  const members =
    operation === 'UNION'
      ? new Set(sources.flatMap((source) => [...source.keys()]))
      : [...first.keys()].filter((member) => others.every((other) => other.has(member)));
  return new Map(
    [...members].map((member) => {
      const scores = sources.flatMap((source, at) =>
        source.has(member) ? [source.get(member)! * weights[at]! + 0] : [],
      );
      return [member, scores.reduce(aggregates[aggregate]!)];
    }),
  );
}

class Model {
  readonly machine = new CommandMachine([['level', String(newestLevel())]]);
  readonly values = new Map<string, Scores>();
  private readonly below: (most: number) => number;

  constructor(seed: number) {
    this.below = random(seed);
  }

  private pick<T>(from: readonly T[]): T {
    return from[this.below(from.length)]!;
  }

  /** Sets have the score 1. */
  private key(kind: 'set' | 'sorted'): string {
    return `${kind}:${this.below(4)}`;
  }

  private store(key: string, value: Scores): void {
    if (value.size > 0) this.values.set(key, value);
    else this.values.delete(key);
  }

  add(kind: 'set' | 'sorted'): void {
    const { below } = this;
    const key = this.key(kind);
    const from = below(membersMax);
    const added = Array.from({ length: this.pick(sizes) }, (_, at) => {
      const score = kind === 'set' ? 1 : below(50) - 25;
      return [memberOf((from + at) % membersMax), score] as const;
    });
    const words = added.flatMap(([member, score]) =>
      kind === 'set' ? [member] : [String(score), member],
    );
    this.machine.run(kind === 'set' ? 'SADD' : 'ZADD', key, ...words);
    this.store(key, new Map([...(this.values.get(key) ?? []), ...added]));
  }

  combine(kind: 'set' | 'sorted'): void {
    const { machine } = this;
    const keys = Array.from({ length: 1 + this.below(3) }, () =>
      this.key(kind === 'set' ? 'set' : this.pick(['set', 'sorted', 'sorted'])),
    );
    const operation = this.pick(operations);
    const weights = keys.map(() => (kind === 'set' ? 1 : this.pick([1, 1, 1, -1, 2])));
    const aggregate = kind === 'set' ? 'MAX' : this.pick(Object.keys(aggregates));
    const sources = keys.map((key) => this.values.get(key) ?? new Map());
    const expected = combined(operation, sources, weights, aggregate);
    const result = this.key(kind);
    const options =
      operation === 'DIFF' ? [] : ['WEIGHTS', ...weights.map(String), 'AGGREGATE', aggregate];
    const words =
      kind === 'set'
        ? [`S${operation}STORE`, result, ...keys]
        : [`Z${operation}STORE`, result, String(keys.length), ...keys, ...options];
    expect(machine.run(...words), words.join(' ')).toBe(`:${expected.size}\r\n`);
    this.store(result, expected);
    if (kind === 'set') {
      expect(stringsOf(machine.run('SMEMBERS', result)).sort()).toEqual(
        [...expected.keys()].sort(),
      );
      return;
    }
    const sorted = [...expected].sort(
      ([one, first], [other, second]) => first - second || (one < other ? -1 : 1),
    );
    const found = stringsOf(machine.run('ZRANGE', result, '0', '-1', 'WITHSCORES'));
    expect(found, words.join(' ')).toEqual(sorted.flat().map(String));
    const [member, score] = this.pick([...sorted, ['none', null] as const]);
    const reply = stringsOf(machine.run('ZSCORE', result, member));
    expect(reply).toEqual(score === null ? [] : [String(score)]);
  }
}

it.each(byTier({ quick: 1 }, [1, 2]))(
  'seed %i: the results have the right members, and leave no memory',
  (seed) => {
    const model = new Model(seed);
    for (let round = 0; round < byTier({ quick: 10, usual: 25 }); round++) {
      model.add('set');
      model.add('sorted');
      model.combine('set');
      for (let more = 0; more < 2; more++) model.combine('sorted');
    }
    for (const [key, { size }] of model.values) {
      const name = key.startsWith('set') ? 'SCARD' : 'ZCARD';
      expect(model.machine.run(name, key)).toBe(`:${size}\r\n`);
    }
    expect(blocksWithout(model.machine, model.values.keys())).toBe(0);
  },
);
