/** Gives the same commands to a redis-server and to a node, and looks where they part. */

import type { TestCluster } from '../processes/clusters.js';
import type { RedisProcess } from '../processes/redis-process.js';
import { ReplyComparison } from './reply-comparison.js';
import { type Command, type Reply, RespPipe } from './resp-pipe.js';

const prelude: readonly Command[] = [['DISCARD'], ['UNWATCH'], ['FLUSHALL'], ['SELECT', '0']];

/** A connection, or what replies in its place. */
type Asked = Pick<RespPipe, 'ask'>;

export interface Pair {
  readonly redis: Asked;
  readonly tgcache: Asked;
}

interface Difference {
  readonly at: number;
  readonly theirs: Reply;
  readonly ours: Reply;
}

export async function firstDifference(pair: Pair, commands: readonly Command[]) {
  const all = [...prelude, ...commands];
  const sentAtMs = performance.now();
  const [theirs, ours] = await Promise.all([pair.redis.ask(all), pair.tgcache.ask(all)]);
  const comparison = new ReplyComparison(performance.now() - sentAtMs);
  for (let at = prelude.length; at < all.length; at++) {
    if (comparison.matches(all[at]!, theirs[at]!, ours[at]!)) continue;
    return { at: at - prelude.length, theirs: theirs[at]!, ours: ours[at]! };
  }
  return null;
}

/** Leaves out what the difference does not need: halves first, single commands in the end. */
async function shrink(pair: Pair, failing: readonly Command[]): Promise<readonly Command[]> {
  let commands = failing;
  for (let size = commands.length >> 1; size > 0; size >>= 1) {
    for (let from = 0; from + size <= commands.length; ) {
      const fewer = commands.filter((_, at) => at < from || at >= from + size);
      const found = await firstDifference(pair, fewer);
      if (found === null) from += size;
      else commands = fewer.slice(0, found.at + 1);
    }
  }
  return commands;
}

export async function report(
  pair: Pair,
  seed: number,
  commands: readonly Command[],
  found: Difference,
) {
  const shortest = await shrink(pair, commands.slice(0, found.at + 1));
  const { theirs, ours } = (await firstDifference(pair, shortest)) ?? found;
  const lines = shortest.map((words) => words.map((word) => JSON.stringify(word)).join(' '));
  const replies = [`redis   ${JSON.stringify(theirs.raw)}`, `tgcache ${JSON.stringify(ours.raw)}`];
  return [`seed ${seed}`, ...lines, ...replies].join('\n');
}

export async function withPipes(
  redis: RedisProcess,
  cluster: TestCluster,
  protocol: 2 | 3,
  run: (pair: { readonly [name in keyof Pair]: RespPipe }) => Promise<void>,
): Promise<void> {
  const pair = {
    redis: await RespPipe.open(redis.port, protocol),
    tgcache: await RespPipe.open(cluster.port('n1'), protocol),
  };
  try {
    await run(pair);
  } finally {
    pair.redis.close();
    pair.tgcache.close();
  }
}
