/** Clients must not notice what a script has changed before it was ended and its changes undone. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import {
  type Client,
  encode,
  helloEnd,
  type ScenarioNode,
  startNode,
} from '../harness/scenario/index.js';
import { currentLimits, setLimits } from '../harness/set-limits.js';

const real = currentLimits();
let node: ScenarioNode;
let client: Client;

beforeEach(async () => {
  node = await startNode();
  client = await node.connect();
  setLimits({ scriptCallStepsMax: 5000 });
});

afterEach(() => {
  setLimits(real);
});

async function talk(words: readonly string[], reply: string): Promise<void> {
  client.send(encode(...words));
  expect(await client.take(reply.length)).toBe(reply);
}

const bulk = (text: string) => `$${text.length}\r\n${text}\r\n`;
const pushed = (...words: string[]) => `>${words.length}\r\n${words.map(bulk).join('')}`;

it('sends no messages, notifications and invalidations of a script that was ended', async () => {
  client.send(encode('HELLO', '3'));
  await client.until(() => client.received.includes(helloEnd));
  client.received = '';
  await talk(['CONFIG', 'SET', 'notify-keyspace-events', 'KA'], '+OK\r\n');
  await talk(['SET', 'k', '1'], '+OK\r\n');
  await talk(['CLIENT', 'TRACKING', 'ON'], '+OK\r\n');
  await talk(['GET', 'k'], bulk('1'));
  await talk(
    ['SUBSCRIBE', 'news', '__keyspace@0__:k'],
    ['news', '__keyspace@0__:k']
      .map((name, at) => `>3\r\n${bulk('subscribe')}${bulk(name)}:${at + 1}\r\n`)
      .join(''),
  );
  const change = "redis.call('PUBLISH', 'news', ARGV[1]) redis.call('SET', 'k', ARGV[1])";
  const endless = `${change} redis.call('FLUSHALL') while true do ${change} end`;
  client.send(encode('EVAL', endless, '0', 'lost'));
  await client.until(() => client.received.endsWith('\r\n'));
  expect(client.received).toMatch(
    /^-ERR the script takes too many steps; nothing was changed [^>]+$/,
  );
  client.received = '';
  await talk(['GET', 'k'], bulk('1'));
  client.send(encode('EVAL', change, '0', 'kept'));
  const expected = [
    pushed('message', '__keyspace@0__:k', 'set'),
    pushed('message', 'news', 'kept'),
    `>2\r\n${bulk('invalidate')}*1\r\n${bulk('k')}`,
    '_\r\n',
  ];
  const received = await client.take(expected.join('').length);
  for (const part of expected) expect(received).toContain(part);
});

it('PUBLISH in a script delivers its message, and counts no subscriber', async () => {
  await client.call('SUBSCRIBE', 'news');
  // Redisson's JCache waits for as many answers as this counts, so an estimate could hang it.
  expect(await node.command('EVAL', "return redis.call('PUBLISH', 'news', 'sent')", 0)).toBe(0);
  await client.until(() => client.received.includes('sent'));
});
