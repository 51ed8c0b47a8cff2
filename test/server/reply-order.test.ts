/**
 * A client that uses RESP3 may receive push messages at any time, but never inside a reply. This
 * test checks that for many commands, with tracking and subscriptions.
 */
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { agreedLimits } from '../../src/agreed-limits.js';
import { encode, type ScenarioNode, startNode } from '../harness/scenario/index.js';
import { byTier } from '../harness/tiers/by-tier.js';
import { type Parsed, Resp3Parser } from './resp3-parser.js';

type Command = readonly string[];
/** Commands that are sent alone or, if there are several, in MULTI and EXEC. */
type Step = readonly Command[];

let node: ScenarioNode;

const long = 'v'.repeat(agreedLimits.streamedPieceBytes + agreedLimits.streamedValueBytesMin);
const name = fc.constantFrom('a', 'b', 'c', 'long');
const names = fc.array(name, { minLength: 1, maxLength: 3 });
const with1 = (...words: string[]) => name.map((key) => [...words, key]);
const withAll = (...words: string[]) => names.map((keys) => [...words, ...keys]);

const disturbing: fc.Arbitrary<Command> = fc.oneof(
  fc.constantFrom(['FLUSHDB'], ['FLUSHALL'], ['SWAPDB', '0', '1'], ['SET', 'long', long]),
  name.map((key) => ['SET', key, 'x']),
  name.map((key) => ['PEXPIRE', key, '1']),
  name.map((channel) => ['PUBLISH', channel, 'hi']),
  name.map((channel) => ['SPUBLISH', channel, 'hi']),
  withAll('DEL'),
);

const reading: fc.Arbitrary<Command> = fc.oneof(
  with1('GET'),
  with1('DUMP'),
  with1('BITCOUNT'),
  withAll('MGET'),
  withAll('PUBSUB', 'NUMSUB'),
  fc.constantFrom(['KEYS', '*'], ['SCAN', '0'], ['PING'], ['INCR', 'a'], ['COMMAND', 'DOCS']),
);

/** Outside of transactions, these commands are answered only by push messages. */
const listening: fc.Arbitrary<Command> = fc.oneof(
  withAll('SUBSCRIBE'),
  withAll('UNSUBSCRIBE'),
  withAll('SSUBSCRIBE'),
  withAll('PSUBSCRIBE', '__key*'),
  fc.constantFrom(['UNSUBSCRIBE'], ['PUNSUBSCRIBE'], ['SUNSUBSCRIBE']),
);
const isListening = ([first]: Command) => /SUBSCRIBE$/.test(first!);

const telling: fc.Arbitrary<Command> = fc.constantFrom(
  ['CLIENT', 'TRACKING', 'OFF'],
  ['CLIENT', 'TRACKING', 'ON'],
  ['CLIENT', 'TRACKING', 'ON', 'BCAST'],
  ['DEBUG', 'PROTOCOL', 'push'],
  ['DEBUG', 'PROTOCOL', 'attrib'],
);

const command = fc.oneof(disturbing, reading, listening, telling);
const step: fc.Arbitrary<Step> = fc.oneof(
  command.map((each) => [each]),
  fc.array(command, { minLength: 2, maxLength: 6 }),
);
const script = fc.array(step, { minLength: 1, maxLength: 12 });

/** Each command is followed by an ECHO that marks the end of its reply. */
function written(steps: readonly Step[]): string {
  const marked = (each: Command, mark: string) => encode(...each) + encode('ECHO', mark);
  const lines = steps.map((commands, at) => {
    if (commands.length === 1) return marked(commands[0]!, `${at}`);
    const all = commands.map((each, nth) => marked(each, `${at}.${nth}`));
    return `${encode('MULTI')}${all.join('')}${encode('EXEC')}`;
  });
  return `${lines.join('')}${encode('ECHO', 'end')}`;
}

function checkOrder(steps: readonly Step[], replies: readonly Parsed[]): void {
  let next = 0;
  for (const [at, commands] of steps.entries()) {
    if (commands.length === 1) {
      if (!isListening(commands[0]!)) next++;
      expect(replies[next++]?.text).toBe(`${at}`);
      continue;
    }
    next += 1 + commands.length * 2;
    const { items } = replies[next++]!;
    expect(items).toHaveLength(commands.length * 2);
    const marks = items.filter((_, nth) => nth % 2 === 1).map(({ text }) => text);
    expect(marks).toEqual(commands.map((_, nth) => `${at}.${nth}`));
  }
  expect(replies.slice(next).map(({ text }) => text)).toEqual(['end']);
}

async function talk(steps: readonly Step[]): Promise<Parsed[]> {
  const client = await node.connect();
  client.send(encode('HELLO', '3') + written(steps));
  const parser = new Resp3Parser();
  const replies: Parsed[] = [];
  await client.until(() => {
    parser.feed(client.received);
    client.received = '';
    for (let each = parser.next(); each !== null; each = parser.next()) {
      if (each.type !== '>') replies.push(each);
    }
    return replies.at(-1)?.text === 'end';
  });
  client.close();
  expect(replies.shift()!.type).toBe('%');
  return replies;
}

describe('replies', () => {
  it.each([true, false])('stand whole in their places; reads at once: %s', async (atOnce) => {
    node = await startNode({
      'read-consistency': atOnce ? 'local' : 'linearizable',
      'notify-keyspace-events': 'KEAmn',
      // The client is also notified of keys that are no longer tracked.
      'tracking-table-max-keys': 3,
    });
    await fc.assert(
      fc.asyncProperty(script, script, async (own, others) => {
        const [replies, theirs] = await Promise.all([talk(own), talk(others)]);
        checkOrder(own, replies);
        checkOrder(others, theirs);
      }),
      { seed: 14, numRuns: byTier({ quick: 10, usual: 50, full: 5000 }) },
    );
  });
});
