/** Implements `shard check`, which watches live traffic for anything that sharding would break. */
import { randomBytes } from 'node:crypto';
import type { NodeFinder } from '../client/nodes.js';
import type { Operator } from '../operator.js';
import { type CheckReport, CheckTally } from './check-report.js';
import { sendCommand } from './shards.js';

/**
 * How often to repeat TGCACHE SHARD-CHECK, which keeps the check running and returns what the nodes
 * have found. If a node dies, whatever it found since the last call is lost.
 */
const renewMs = 2000;

/** Ctrl-C stops the check early, and returns the results so far. */
export async function checkForShards(
  nodes: NodeFinder,
  seconds: number,
  { say, onInterrupt }: Operator,
): Promise<CheckReport & { readonly seconds: number }> {
  const id = randomBytes(8).toString('hex');
  const tally = new CheckTally();
  const renew = async (...words: string[]) =>
    tally.add(JSON.parse(await sendCommand(nodes, 'TGCACHE', 'SHARD-CHECK', id, ...words)));
  await renew();
  say(`Watching the cluster for ${seconds} s. Press Ctrl-C to stop early`);
  const begunMs = performance.now();
  let untilMs = begunMs + seconds * 1000;
  let wake = () => {};
  const release = onInterrupt(() => {
    untilMs = 0;
    wake();
  });
  try {
    while (performance.now() < untilMs) {
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, Math.min(renewMs, untilMs - performance.now()));
        wake = () => {
          clearTimeout(timer);
          resolve();
        };
      });
      if (performance.now() < untilMs) await renew();
    }
  } finally {
    release();
  }
  const watchedMs = performance.now() - begunMs;
  await renew('END');
  return { seconds: Math.floor(watchedMs / 1000), ...tally.report() };
}
