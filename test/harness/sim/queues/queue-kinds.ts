/** The kinds of queues in a simulation: how jobs are added, and all commands that wait for them. */
import type { Command, Reply } from '../resp.js';

export type Random = (bound: number) => number;

export function pick<T>(random: Random, values: readonly T[]): T {
  return values[random(values.length)]!;
}

/** A key with jobs. Each group of a stream gets all of them, so it is a queue of its own. */
export interface Queue {
  readonly name: string;
  readonly key: string;
  readonly group: string | null;
}

/** A command that waits. */
export interface Take {
  readonly words: Command;
  /** Its queues, in the order in which it names them. */
  readonly queues: readonly Queue[];
  /** Maximum number of jobs that it takes from one queue. */
  readonly count: number;
  /**
   * Where its jobs are if the reply is lost: they return, are in the list `name`, are pending for
   * the consumer `name`, or are lost.
   */
  readonly jobsAre: 'returned' | 'moved' | 'pending' | 'lost';
  /** No other command has this name. */
  readonly name: string;
  /** 0 means no limit. */
  readonly timeoutMs: number;
}

type Wish = Pick<Take, 'name' | 'timeoutMs'>;

/** Two keys of one type. Jobs are added at one end and taken from the other. */
export interface QueueKind {
  readonly keys: readonly string[];
  readonly queues: readonly Queue[];
  /** Returns the commands that add the jobs. `rank` is higher than that of all earlier jobs. */
  push(key: string, jobs: readonly string[], rank: number): Command[];
  take(wish: Wish, random: Random): Take;
}

const keysOf = (kind: string) => [`${kind}:high`, `${kind}:low`];

/** Returns one of two queues, or both in any order. */
function someOf(random: Random, [high, low]: readonly Queue[]): Queue[] {
  const choices = [[high!], [low!], [low!, high!], [high!, low!], [high!, low!]];
  return pick(random, choices);
}

/** Returns the kind of a list or sorted set, from which `pop` and `multiPop` take at `end`. */
function popped(pop: string, multiPop: string, end: string, push: QueueKind['push']): QueueKind {
  const keys = keysOf(end.toLowerCase());
  const all = keys.map((key) => ({ name: key, key, group: null }));
  const take: QueueKind['take'] = (wish, random) => {
    const queues = someOf(random, all);
    const names = queues.map(({ key }) => key);
    const seconds = String(wish.timeoutMs / 1000);
    const common = { ...wish, queues, count: 1, jobsAre: 'returned' } as const;
    if (multiPop === 'BLMPOP' && queues.length === 1 && random(4) > 0) {
      const move = [names[0]!, wish.name];
      const isOld = end === 'RIGHT' && random(2) === 0;
      const words = isOld ? ['BRPOPLPUSH', ...move] : ['BLMOVE', ...move, end, 'LEFT'];
      return { ...common, words: [...words, seconds], jobsAre: 'moved' };
    }
    if (random(2) === 0) return { ...common, words: [pop, ...names, seconds] };
    const count = 1 + random(3);
    const words = [multiPop, seconds, String(names.length), ...names, end, 'COUNT', String(count)];
    return { ...common, words, count };
  };
  return { keys, queues: all, push, take };
}

const listPush = (name: string) => (key: string, jobs: readonly string[]) => [[name, key, ...jobs]];

function rankedPush(sign: number): QueueKind['push'] {
  return (key, jobs, rank) => [
    ['ZADD', key, ...jobs.flatMap((job, at) => [String(sign * (rank + at)), job])],
  ];
}

const streamKeys = keysOf('stream');
const groups = ['mail', 'audit'].map((group) =>
  streamKeys.map((key) => ({ name: `${key}/${group}`, key, group })),
);

const streams: QueueKind = {
  keys: streamKeys,
  queues: groups.flat(),
  push: (key, jobs) => jobs.map((job) => ['XADD', key, '*', 'job', job]),
  take(wish, random) {
    const queues = someOf(random, pick(random, groups));
    const count = 1 + random(3);
    const noAck = random(4) === 0 ? ['NOACK'] : [];
    const words = [
      'XREADGROUP',
      'GROUP',
      queues[0]!.group!,
      wish.name,
      'COUNT',
      String(count),
      'BLOCK',
      String(wish.timeoutMs),
      ...noAck,
      'STREAMS',
      ...queues.map(({ key }) => key),
      ...queues.map(() => '>'),
    ];
    return { ...wish, words, queues, count, jobsAre: noAck.length > 0 ? 'lost' : 'pending' };
  },
};

export const queueKinds = {
  left: popped('BLPOP', 'BLMPOP', 'LEFT', listPush('RPUSH')),
  right: popped('BRPOP', 'BLMPOP', 'RIGHT', listPush('LPUSH')),
  min: popped('BZPOPMIN', 'BZMPOP', 'MIN', rankedPush(1)),
  max: popped('BZPOPMAX', 'BZMPOP', 'MAX', rankedPush(-1)),
  streams,
} satisfies Record<string, QueueKind>;

export type KindName = keyof typeof queueKinds;

/** Returns one or two kinds, so that workers often compete for the same jobs. */
export function someKinds(random: Random): KindName[] {
  const names = [...(Object.keys(queueKinds) as KindName[]), 'streams'] as const;
  return [...new Set([pick(random, names), pick(random, names)])];
}

/** Each job has this in its name, and nothing else in a reply has. */
export const jobMark = 'job-';

/** Returns the jobs in a reply, whatever its structure is. */
export function jobsIn(reply: Reply): string[] {
  if (Array.isArray(reply)) return reply.flatMap(jobsIn);
  return typeof reply === 'string' && reply.startsWith(jobMark) ? [reply] : [];
}

/** Returns the jobs in the reply to a command that has waited, by their queues. */
export function jobsByQueue({ queues, jobsAre }: Take, reply: Reply): Map<Queue, string[]> {
  if (jobsAre === 'moved') return new Map([[queues[0]!, jobsIn(reply)]]);
  const parts = (queues[0]!.group === null ? [reply] : reply) as readonly (readonly Reply[])[];
  return new Map(parts.map((part) => [queues.find(({ key }) => key === part[0])!, jobsIn(part)]));
}
