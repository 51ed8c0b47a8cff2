/** Nodes learn who changed a key, so that it is still known when the node of the client is lost. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Senders } from '../../src/server/clients/senders.js';
import { KeyHistory } from '../../src/server/key-history/key-history.js';
import { SenderExchange } from '../../src/server/key-history/sender-exchange.js';
import { answerOf } from '../../src/server/other-nodes.js';
import { RawClient, startServer, type World } from './harness.js';

/** The node of the clients, and another one. */
let first: World;
let second: World;
let senders: Senders;
let keyHistory: KeyHistory;
let exchange: SenderExchange;
let nowMs = 0;
let isThere = true;
const asked: string[] = [];
beforeAll(async () => {
  [first, second] = await Promise.all([startServer(), startServer()]);
  const { group, server } = second;
  senders = new Senders('n2', { below: () => 1000 });
  keyHistory = new KeyHistory({
    nodeId: 'n2',
    group,
    listeners: server.listeners,
    senders,
    waitingClients: { senderOf: () => 0 },
  });
  exchange = new SenderExchange({
    ...{ nodeId: 'n2', senders, keyHistory },
    clock: { monotonicMs: () => nowMs },
    others: {
      ask,
      askAll: async (about, details) => {
        return new Map([
          ['n1', await ask('n1', about, details)],
          ['n3', undefined],
        ]);
      },
    },
  });
});
afterAll(async () => {
  await Promise.all([first.stop(), second.stop()]);
});

async function ask(_to: string, about: string, details?: unknown): Promise<unknown> {
  asked.push(about);
  if (!isThere) return undefined;
  return JSON.parse(JSON.stringify(await answerOf(first.server, about, details)));
}

/** Both nodes apply the same log, but only the client of the first one is the real one. */
async function run(...lines: readonly string[]): Promise<void> {
  for (const world of [first, second]) {
    const client = await RawClient.open(world.port);
    client.send(`CLIENT SETNAME worker-${world === first ? 1 : 2}\r\n`);
    for (const line of lines) client.send(`${line}\r\n`);
    client.send('PING\r\n');
    await client.until(() => client.received.endsWith('+PONG\r\n'));
    client.close();
  }
}

const whoChanged = (key: string) =>
  keyHistory
    .answer({ key, database: 0, count: 10 })!
    .changes.map(({ event, sender, client }) => [event, sender?.[0], client?.name]);

it('asks the other nodes once a second, while keys are changed', async () => {
  await exchange.tick();
  expect(asked).toEqual([]);
  await run('SET a 1', 'APPEND a 2', 'SET b 1', 'DEL a', 'FLUSHALL');
  await exchange.tick();
  expect(asked).toEqual(['change-senders', 'senders']);
  const all = (...events: string[]) => events.map((event) => [event, 'n1', 'worker-1']);
  expect(whoChanged('a')).toEqual(all('flushall', 'del', 'append', 'set'));
  expect(whoChanged('b')).toEqual(all('flushall', 'set'));
  // The other node may not have applied the newest changes when it was asked.
  for (let time = 0; time < 3; time++) {
    nowMs += 1000;
    await exchange.tick();
  }
  expect(asked.splice(0)).toEqual(['change-senders', 'senders', 'change-senders']);
  await run('SET c 1');
  nowMs += 1000;
  await exchange.tick();
  await exchange.tick();
  expect(asked).toEqual(['change-senders', 'senders']);
  expect(whoChanged('c')).toEqual(all('set', 'flushall'));
});

it('asks again when no node has answered', async () => {
  isThere = false;
  await run('SET d 1');
  nowMs += 1000;
  await exchange.tick();
  expect(whoChanged('d')[0]).toEqual(['set', 'n2', undefined]);
  isThere = true;
  nowMs += 1000;
  await exchange.tick();
  expect(whoChanged('d')[0]).toEqual(['set', 'n1', 'worker-1']);
});
