import { beforeEach, expect, it } from 'vitest';
import { nodeLimits } from '../../../src/node/limits.js';
import { Broadcast } from '../../../src/node/members/broadcast.js';
import { FakeClock } from '../fake-clock.js';

const news = { kind: 'channel', channel: 'news', payload: new Uint8Array(2 ** 20) } as const;
const unwanted = { ...news, channel: 'nobody' };

let clock: FakeClock;
let broadcast: Broadcast;
let peer: { accepts: boolean; isPausing: boolean; received: number };
let questions: ((queuedBytes: number | undefined) => void)[];
let warnings: unknown[];

beforeEach(() => {
  clock = new FakeClock();
  peer = { accepts: true, isPausing: false, received: 0 };
  [questions, warnings] = [[], []];
  broadcast = new Broadcast({
    self: 'a',
    clock,
    logger: { warn: (fields: unknown) => void warnings.push(fields) },
    peerRpc: { call: () => new Promise((resolve) => questions.push(resolve as never)) },
    peers: () => ['b'],
    isPausing: () => peer.isPausing,
    send() {
      if (peer.accepts) peer.received++;
      return peer.accepts;
    },
  });
  broadcast.peerUp({ nodeId: 'b' });
  broadcast.exchange.listeners.begin('b');
  broadcast.exchange.listeners.heard('b', 'patterns', 'new*', 2);
});

function publishBytes(bytes: number, message: typeof news | typeof unwanted = news): void {
  for (let left = bytes; left > 0; left -= message.payload.length) broadcast.publish(message);
}

async function answer(queuedBytes: number | undefined): Promise<void> {
  questions.shift()!(queuedBytes);
  await Promise.resolve();
  clock.pass(100);
  clock.turn();
  broadcast.tick();
}

it('publishers wait for a node that is behind only if it has their subscribers', async () => {
  publishBytes(nodeLimits.messageBacklogBytesMax - news.payload.length);
  expect(broadcast.isCongested).toBe(false);
  broadcast.publish(news);
  expect([broadcast.mustWait(news), broadcast.mustWait(unwanted)]).toEqual([true, false]);
  await answer(nodeLimits.messageBacklogBytesMax);
  await answer(nodeLimits.messageBacklogBytesMax);
  expect(broadcast.mustWait(news)).toBe(true);
  await answer(0);
  expect(broadcast.isCongested).toBe(false);
});

it('nobody waits for a node that is silent, keeps pausing or has disconnected', async () => {
  let reliefs = 0;
  broadcast.onRelief(() => reliefs++);
  publishBytes(2 * nodeLimits.messageBacklogBytesMax);
  const before = reliefs;
  await answer(undefined);
  expect([broadcast.mustWait(news), reliefs - before]).toEqual([false, 1]);
  await answer(nodeLimits.messageBacklogBytesMax);
  expect(broadcast.mustWait(news)).toBe(true);
  peer.isPausing = true;
  expect(broadcast.mustWait(news)).toBe(false);
  peer.isPausing = false;
  broadcast.peerDown('b');
  expect(broadcast.isCongested).toBe(false);
});

it("a refused message isn't reported as received, but counted and logged at intervals", () => {
  expect(broadcast.publish(news)).toBe(2);
  peer.accepts = false;
  for (let second = 0; second < 11; second++) {
    expect([broadcast.publish(news), broadcast.publish(unwanted)]).toEqual([0, 0]);
    clock.pass(1000);
    broadcast.tick();
  }
  expect(broadcast.dropped).toBe(11);
  expect(warnings).toEqual([1, 10].map((messages) => ({ peer: 'b', messages })));
});

it('messages without subscribers leave space for the others on a node that is far behind', () => {
  publishBytes(nodeLimits.unwantedMessageBytesMax, unwanted);
  const { received } = peer;
  expect(received).toBe(nodeLimits.unwantedMessageBytesMax / news.payload.length);
  broadcast.publish(unwanted);
  expect([broadcast.publish(news), peer.received, broadcast.dropped]).toEqual([2, received + 1, 0]);
});
