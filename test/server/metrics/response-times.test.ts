import { expect, it } from 'vitest';
import { pass, startNode } from '../../harness/scenario/index.js';

it.each([
  'BLPOP jobs 0.3',
  'XREAD BLOCK 300 STREAMS events $',
  'XREAD BLOCK 300 STREAMS tgcache:changes: $',
  'XREADGROUP GROUP group me BLOCK 300 STREAMS events >',
  'WAIT 1 300',
])(
  "the time that %s waits isn't latency, and other commands are measured meanwhile",
  async (line) => {
    const node = await startNode();
    const { answerTimes, usage } = node.server;
    const take = answerTimes.take.bind(answerTimes);
    // Keeps the console's history from taking the measurements.
    answerTimes.take = () => ({ halfMs: Number.NaN, mostMs: Number.NaN });
    const [waiter, other] = [await node.connect(), await node.connect()];
    await other.call('XGROUP', 'CREATE', 'events', 'group', '$', 'MKSTREAM');
    take();
    let isAnswered = false;
    const reply = waiter.call(...line.split(' ')).then(() => {
      isAnswered = true;
    });
    await pass(100);
    await other.call('GET', 'key');
    expect(isAnswered).toBe(false);
    await reply;
    expect(take().mostMs).toBeLessThan(50);
    for (const { microseconds } of usage.all.values()) expect(microseconds).toBeLessThan(50_000);
  },
);
