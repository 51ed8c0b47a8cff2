/** Generates histories of clients that wait for elements, and of the commands that add them. */
import { random } from '../../statemachine/keyspace/keyspace-helpers.js';

export const workerCount = 6;
const [lists, sortedSets, streams] = [
  ['l1', 'l2', 'l3'],
  ['z1', 'z2'],
  ['s1', 's2'],
] as const;
const groups = ['g1', 'g2'];
const allKeys = [...lists, ...sortedSets, ...streams];

export type Words = readonly (string | number)[];

export type Step =
  /** The worker sends the command, unless it still waits. With `isShort` it soon times out. */
  | { kind: 'wait'; worker: number; command: Words; isShort: boolean }
  | { kind: 'unblock'; worker: number; how: 'TIMEOUT' | 'ERROR' }
  | { kind: 'kill'; worker: number }
  /** Another client sends the commands in one piece. */
  | { kind: 'send'; commands: readonly Words[] };

const runAll = 'for _, c in ipairs(cjson.decode(ARGV[1])) do redis.pcall(unpack(c)) end';
const createGroups = streams.flatMap((key) =>
  groups.map((group) => ['XGROUP', 'CREATE', key, group, '$', 'MKSTREAM']),
);
const readAll = [
  ...[...lists, ...sortedSets].flatMap((key) => [
    ['LRANGE', key, 0, -1],
    ['ZRANGE', key, 0, -1, 'WITHSCORES'],
  ]),
  ...streams.flatMap((key) => groups.map((group) => ['XPENDING', key, group])),
];

/**
 * In Redis, XGROUP DESTROY also wakes the readers of the stream's other groups. One that reads a
 * second stream too can then take a new entry from it, ahead of a client that has waited longer.
 */
function withDestroysLast(commands: readonly Words[]): Words[] {
  const isDestroy = ([, subcommand]: Words) => subcommand === 'DESTROY';
  return [...commands.filter((words) => !isDestroy(words)), ...commands.filter(isDestroy)];
}

class Generator {
  private readonly below: (limit: number) => number;
  private jobs = 0;

  constructor(seed: number) {
    this.below = random(Math.imul(2 * seed + 1, 0x9e3779b1));
  }

  step(): Step {
    const worker = this.below(workerCount);
    const send = (...commands: Words[]): Step => ({ kind: 'send', commands });
    const one = () => (this.below(6) === 0 ? this.change() : [this.push()]);
    const some = () => withDestroysLast(this.several(4, one).flat());
    const chance = this.below(100);
    if (chance < 58) {
      const isShort = chance < 4;
      return { kind: 'wait', worker, command: this.wait(worker, isShort ? 1 : 0), isShort };
    }
    if (chance < 60) return { kind: 'unblock', worker, how: this.pick(['TIMEOUT', 'ERROR']) };
    if (chance < 62) return { kind: 'kill', worker };
    if (chance < 74) return send(this.push());
    if (chance < 82) return send(['MULTI'], ...some(), ['EXEC']);
    if (chance < 87) return send(['EVAL', runAll, 0, JSON.stringify(some())]);
    if (chance < 95) return send(['MULTI'], ...this.change(), ['EXEC']);
    return chance < 97 ? send(...readAll) : send(...createGroups);
  }

  private wait(worker: number, ms: number): Words {
    const seconds = ms / 1000;
    const count = this.pick([[], ['COUNT', 1 + this.below(3)]]);
    const side = () => this.pick(['LEFT', 'RIGHT']);
    const [from, ranked] = [this.keys(lists), this.keys(sortedSets)];
    const read = [...new Set(this.keys(streams))];
    const group = ['GROUP', this.pick(groups), `c${worker}`, ...this.pick([[], [], ['NOACK']])];
    const ids = read.map(() => (this.below(12) === 0 ? '0' : '>'));
    const consume = ['XREADGROUP', ...group, ...count, 'BLOCK', ms, 'STREAMS', ...read, ...ids];
    return this.pick<Words>([
      ['BLPOP', ...from, seconds],
      ['BRPOP', ...from, seconds],
      ['BLMPOP', seconds, from.length, ...from, side(), ...count],
      ['BLMOVE', from[0]!, this.key(lists), side(), side(), seconds],
      ['BRPOPLPUSH', from[0]!, this.key(lists), seconds],
      [this.pick(['BZPOPMIN', 'BZPOPMAX']), ...ranked, seconds],
      ['BZMPOP', seconds, ranked.length, ...ranked, this.pick(['MIN', 'MAX']), ...count],
      consume,
      consume,
    ]);
  }

  private push(): Words {
    const job = () => `j${++this.jobs}`;
    const scored = () => [String(this.below(9)), job()];
    return this.pick<() => Words>([
      () => [this.pick(['LPUSH', 'RPUSH']), this.key(lists), ...this.several(2, job)],
      () => [this.pick(['RPUSH', 'RPUSHX']), this.key(lists), job()],
      () => ['ZADD', this.key(sortedSets), ...this.several(2, scored).flat()],
      () => ['XADD', this.key(streams), `${++this.jobs}-0`, 'f', 'v'],
    ])();
  }

  /**
   * Returns commands that change keys in other ways. Left out is SWAPDB, after which Redis serves
   * the keys in the order of a hash table. So are XGROUP SETID and a STORE that replaces a value,
   * after which Redis lets clients wait although there are elements for them.
   */
  private change(): Words[] {
    const [list, set, stream] = [this.key(lists), this.key(sortedSets), this.key(streams)];
    const [toList, toSet] = [this.key(lists), this.key(sortedSets)];
    const lines = this.pick([
      `DEL ${this.pick(allKeys)}`,
      `DEL ${[...lists, ...sortedSets].join(' ')}`,
      `SET ${this.pick(allKeys)} text`,
      `RENAME ${list} ${toList}`,
      `COPY ${set} ${toSet} REPLACE`,
      `LMOVE ${list} ${toList} LEFT RIGHT`,
      `LPOP ${list}`,
      `DEL ${toList}; SORT ${list} ALPHA STORE ${toList}`,
      `ZINCRBY ${set} 1 member`,
      `DEL ${toSet}; ZUNIONSTORE ${toSet} 1 ${set}`,
      `XGROUP DESTROY ${stream} ${this.pick(groups)}`,
      `XTRIM ${stream} MAXLEN 1`,
      'FLUSHALL',
    ]);
    return lines.split('; ').map((line) => line.split(' '));
  }

  private key(usual: readonly string[]): string {
    return this.pick(this.below(30) === 0 ? allKeys : usual);
  }

  private keys(usual: readonly string[]): string[] {
    return this.several(3, () => this.key(usual));
  }

  private several<T>(most: number, make: () => T): T[] {
    return Array.from({ length: 1 + this.below(most) }, make);
  }

  private pick<const T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)]!;
  }
}

/** The history begins without keys, and ends with reading all of them. */
export function waitingHistory(seed: number, length: number): Step[] {
  const generator = new Generator(seed);
  return [
    { kind: 'send', commands: [['FLUSHALL'], ...createGroups] },
    ...Array.from({ length }, () => generator.step()),
    { kind: 'send', commands: readAll },
  ];
}
