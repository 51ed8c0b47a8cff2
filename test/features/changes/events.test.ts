/** The stream of changes as events. */
import { beforeEach, expect, it } from 'vitest';
import { changeLimits } from '../../../src/features/changes/limits.js';
import type { ChangesPart } from '../../../src/features/changes/shapes/changes.js';
import { type ScenarioNode, startNode, until } from '../../harness/scenario/index.js';
import { type EventSource, listen } from '../http/events.js';

let node: ScenarioNode;
beforeEach(async () => {
  node = await startNode();
});

const follow = (query = '', headers = {}) => listen(node, `/v1/changes${query}`, headers);

async function run(...words: readonly string[]): Promise<void> {
  const { status, body } = await node.http('POST', '/', { body: JSON.stringify(words) });
  expect([status, body.toString()]).toEqual([200, expect.not.stringContaining('error')]);
}

const changesIn = ({ events }: EventSource) =>
  events.flatMap(({ name, data }) =>
    name === 'message' && data !== null ? (data as ChangesPart).changes : [],
  );
const keysIn = (source: EventSource) =>
  changesIn(source).map(({ event, key }) => `${event} ${key}`);

it('reports the changes of a key, and continues after the id of an event', async () => {
  const index = node.machine.appliedIndex;
  const first = await follow();
  await until(() => first.events.length === 1);
  expect(first.events[0]).toEqual({ id: `${index}`, name: 'message', data: null });
  const sentMs = node.wallMs;
  await run('SET', 'user:1', 'Ann', 'EX', '60');
  await until(() => changesIn(first).length === 1);
  const { timeMs, ...change } = changesIn(first)[0]!;
  expect(Math.abs(timeMs - sentMs)).toBeLessThanOrEqual(2);
  expect(change).toEqual({
    position: `${index + 1}-1`,
    event: 'set',
    key: 'user%3A1',
    db: 0,
    type: 'string',
    bytes: 3,
    ttlMs: 60_000,
  });
  first.close();
  await run('DEL', 'user:1');
  await run('SET', 'job:1', 'x');
  const second = await follow('', { 'last-event-id': first.events.at(-1)!.id! });
  await until(() => changesIn(second).length === 2);
  expect(keysIn(second)).toEqual(['del user%3A1', 'set job%3A1']);
  const third = await follow(`?after=${index + 2}&match=job:*`);
  await until(() => changesIn(third).length === 1);
  expect(keysIn(third)).toEqual(['set job%3A1']);
});

it('reports that a position is too old, and refuses invalid ones', async () => {
  await run('SET', 'a', 'x');
  const answers = ['?after=0', '?after=99', '?after=x', '?only=new', '?db=x', '?what=1'];
  const seen = await Promise.all(answers.map(async (query) => (await follow(query)).status));
  expect(seen).toEqual([410, 410, 400, 400, 400, 400]);
});

it('a user receives changes of keys that TYPE may read, until the permission ends', async () => {
  const rules = ['~a:*', '~b:*', '+@read', '(~c:* +get)'];
  await run('ACL', 'SETUSER', 'ann', 'on', '>secret', ...rules);
  const basic = `Basic ${Buffer.from('ann:secret').toString('base64')}`;
  const ann = await follow('', { authorization: basic });
  await run('MSET', 'a:1', 'x', 'b:1', 'x', 'c:1', 'x');
  await until(() => changesIn(ann).length === 2);
  await run('ACL', 'SETUSER', 'ann', 'resetkeys', '~b:*');
  await run('MSET', 'a:2', 'x', 'b:2', 'x', 'c:2', 'x');
  await until(() => changesIn(ann).length === 3);
  expect(keysIn(ann)).toEqual(['set a%3A1', 'set b%3A1', 'set b%3A2']);
  await run('ACL', 'SETUSER', 'ann', '-scan');
  await until(() => ann.isOver);
  expect(ann.events.at(-1)!.name).toBe('denied');
  expect((await follow('', { authorization: basic })).status).toBe(403);
});

it('a client that stops reading is disconnected after an event with the reason', {
  tags: 'release',
}, async () => {
  const slow = await follow();
  await until(() => slow.events.length === 1);
  slow.pause();
  const key = 'k'.repeat(900_000);
  const count = changeLimits.changesBytesMax / key.length + 20;
  for (let each = 0; each < count; each++) {
    await node.http('POST', '/', { body: JSON.stringify(['SET', `${each}${key}`, 'x']) });
  }
  slow.resume();
  await until(() => slow.isOver);
  expect(slow.events.at(-1)!.name).toBe('too-old');
  expect(changesIn(slow).length).toBeLessThan(count);
});

it('for the console it sends only the newest changes, with the number of the others', async () => {
  const page = await follow('?newest=2');
  await until(() => page.events.length === 1);
  await run('MSET', ...Array.from({ length: 20 }, (_, at) => `k${Math.floor(at / 2)}`));
  await until(() => changesIn(page).length === 2);
  expect(keysIn(page)).toEqual(['set k8', 'set k9']);
  expect((page.events.at(-1)!.data as ChangesPart).skipped).toBe(8);
  // Who comes later sees what is still held.
  const later = await follow('?newest=3');
  await until(() => changesIn(later).length === 3);
  expect(keysIn(later)).toEqual(['set k7', 'set k8', 'set k9']);
});

it('XREAD returns them as one answer', async () => {
  await run('SET', 'n:1', 'x');
  const { status, body } = await node.http('GET', '/xread/streams/tgcache:changes:n:/0');
  const { result } = JSON.parse(body.toString());
  expect([status, result]).toEqual([
    200,
    [
      [
        'tgcache:changes:n:',
        [
          [expect.any(String), ['key', 'n:1', 'value', 'x']],
          [expect.any(String), ['event', 'mark', 'time', expect.any(String)]],
        ],
      ],
    ],
  ]);
});
