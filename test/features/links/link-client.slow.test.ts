/** What a link does with the answers of the other cluster, also with wrong ones. */

import type { Redis } from 'ioredis';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { agreedLimits } from '../../../src/agreed-limits.js';
import * as features from '../../../src/features/features.js';
import { faultIn } from '../../../src/features/links/copied-batch.js';
import { linkLimits } from '../../../src/features/links/limits.js';
import { LinkConnection } from '../../../src/features/links/link-connection.js';
import { batchHeadIn } from '../../../src/features/links/link-messages.js';
import { homesIn, positionOf } from '../../../src/features/links/link-settings.js';
import type { Reply } from '../../../src/resp/reply.js';
import { type ScenarioNode, scenario, startNode } from '../../harness/scenario/index.js';
import { eventually } from '../../harness/scenario/situations.js';
import { useLimits } from '../../harness/sim/profile.js';
import { FakeHome } from './fake-home.js';

let home: FakeHome;
let node: ScenarioNode;
let redis: Redis;

const eu = { home: 'eu', epoch: 1, via: ['eu'] };
const fullText =
  'the memory of this cluster is full: raise its limit, or let it evict the keys that their home ' +
  'evicts';

async function start(): Promise<void> {
  node = await startNode();
  home = new FakeHome(6001);
  redis = node.ioredis();
  const words = ['eu', `127.0.0.1:${home.port}`, 'AS', 'us', 'PREFIX', 'k:'];
  await redis.call('TGCACHE', 'LINK', 'ADD', ...words);
  await requests(0);
}

/** Waits until the link has applied this number of batches of the connection. */
const requests = (batches: number) =>
  eventually(() => home.nexts.length, linkLimits.linkBatchesInFlight + batches);
const links = () => node.use(features.links).linkClients;
const error = () => links().statuses[0]!.error;
const position = () => positionOf(node.parts.sharedSettings, 'eu');

async function reconnect(): Promise<void> {
  const count = home.opens.length;
  home.reopen();
  await eventually(() => home.opens.length, count + 1);
  await requests(0);
}

describe('a link', () => {
  beforeEach(start);

  it('makes this cluster the home only if it brings the keys', async () => {
    home.send({ homes: { 'k:': eu } });
    await requests(1);
    home.opened = { ...home.opened, served: [] };
    await reconnect();
    home.send({ homes: { 'k:': { home: 'us', epoch: 2, via: [] } } });
    await requests(1);
    expect(homesIn(node.parts.sharedSettings).get('k:')!.home).toBe('eu');
    home.opened = { ...home.opened, served: ['k:'] };
    await reconnect();
    home.send({ homes: { 'k:': { home: 'us', epoch: 2, via: ['eu'] } } });
    await eventually(() => homesIn(node.parts.sharedSettings).get('k:')!.home, 'us');
  });

  it('makes this cluster the home only when the keys have come that it lacks', async () => {
    const homeNow = () => homesIn(node.parts.sharedSettings).get('k:')!.home;
    home.send({ homes: { 'k:': eu } });
    const homes = { 'k:': { home: 'us', epoch: 2, via: ['eu'] } };
    home.send({ homes }, 'm 0 0', 'k:large', [['hset', 'field', 'v']]);
    await requests(2);
    // The requests that were sent ahead are answered first.
    for (let left = linkLimits.linkBatchesInFlight - 1; left > 0; left--) home.send({});
    await requests(linkLimits.linkBatchesInFlight + 1);
    expect(home.nexts[linkLimits.linkBatchesInFlight + 1]).toEqual([
      '0',
      'EVICTED',
      '0',
      '0',
      'k:large',
    ]);
    expect(homeNow()).toBe('eu');
    home.send({}, 's 0 0', 'k:large', 'whole');
    await eventually(homeNow, 'us');
    expect(await redis.get('k:large')).toBe('whole');
  });

  it('connects again if a home has moved while it connected', async () => {
    home.send({ homes: { 'k:': eu } });
    await requests(1);
    home.answersOpens = false;
    home.reopen();
    await eventually(() => home.opens.length, 2);
    await redis.call('TGCACHE', 'LINK', 'HOME', 'k:', 'us', 'FORCE');
    home.answersOpens = true;
    home.answerOpen();
    await eventually(() => home.opens.length, 3);
    expect(home.opens.map(({ prefixes }) => prefixes)).toEqual([['k:'], ['k:'], []]);
  });

  it('is behind since it began if it was never current', async () => {
    home.send({ behind: 7 });
    await requests(1);
    expect(links().statuses[0]).toMatchObject({ behindEntries: 7, behindMs: expect.any(Number) });
  });

  it('says what to do if its login is refused', async () => {
    home.welcome = '-WRONGPASS invalid username-password pair or user is disabled.';
    home.reopen();
    await eventually(
      error,
      `127.0.0.1:${home.port}: WRONGPASS invalid username-password pair or user is disabled: ` +
        'add the link again with the right user and password',
    );
  });

  it('writes nothing that belongs to other keys', async () => {
    home.send({}, 's 0 0', 'k:1', 'a', 's 0 0', 'other', 'a');
    await eventually(error, expect.stringMatching(/a key that does not belong to the link/));
    expect(await redis.exists('k:1', 'other')).toBe(0);
  });

  it.each([
    ['with too many elements', '*9999999999\r\n'],
    ['with too many levels', '*1\r\n'.repeat(100_000)],
    ['of another protocol', 'HTTP/1.1 400 Bad Request\r\n'],
  ])('survives a reply %s', async (_, text) => {
    home.write(text);
    await eventually(error, expect.stringMatching(/a reply cannot be read|Protocol error/));
  });

  it('deletes nothing after a copy that was interrupted and does not continue', async () => {
    home.send({}, 's 0 0', 'k:old', 'a');
    home.send({ at: '11/5', isFirst: true, copying: ['k:'] }, 's 0 0', 'k:new', 'a');
    await requests(2);
    expect(position()!.copy).not.toBeNull();
    home.opened = { ...home.opened, served: [] };
    await reconnect();
    home.send({ at: '12' });
    await requests(1);
    expect(position()!.copy).toBeNull();
    expect(await redis.exists('k:old', 'k:new')).toBe(2);
  });

  it('still deletes keys when the memory is full', async () => {
    home.send({}, 's 0 0', 'k:1', 'a', 's 0 0', 'k:2', 'a');
    await requests(1);
    await redis.config('SET', 'maxmemory-policy', 'noeviction', 'maxkeys', '1');
    home.send({ at: '11', behind: 1 }, 's 0 0', 'k:3', 'a', 'x 0 0', 'k:1', '');
    home.send({ at: '12' }, 'x 0 0', 'k:2', '');
    await eventually(error, fullText);
    expect(await redis.exists('k:1', 'k:2', 'k:3')).toBe(0);
    expect(position()!.at).toBe('c 10');
  });

  it('does the same if a batch needs more pages than are left', async () => {
    home.send({}, 's 0 0', 'k:1', 'a', 's 0 0', 'k:2', 'a');
    await requests(1);
    onTestFinished(useLimits({ reservedPages: agreedLimits.slabPagesMax }));
    home.send(
      { at: '11' },
      's 0 0',
      'k:3',
      'a',
      's 0 0',
      'k:4',
      'a'.repeat(999),
      'x 0 0',
      'k:1',
      '',
    );
    await eventually(error, fullText);
    expect(await redis.keys('k:*')).toEqual(['k:2']);
    expect(position()!.at).toBe('c 10');
  });

  it('asks again for a key that it lacks when the connection was lost', async () => {
    home.send({});
    home.send({}, 's 0 0', 'k:1', 'a');
    home.send({ at: '11' }, 'm 0 0', 'k:hash', [['hset', 'f', 'v']]);
    home.send({ at: '12' }, 's 0 0', 'k:1', 'b');
    await requests(4);
    expect(home.nexts.at(-2)).toEqual(['0', 'EVICTED', '0', '0', 'k:hash']);
    expect(position()!.at).toBe('c 10');
    await reconnect();
    expect(home.opens.at(-1)!.from!.at).toBe('10');
  });
});

it('sends a command only to a node that answers, and says whether it was sent', async () => {
  node = await startNode();
  const others = [new FakeHome(6001), new FakeHome(6002)];
  const access = {
    user: '',
    password: '',
    tls: false,
    servers: others.map(({ port }) => `127.0.0.1:${port}`).join(),
  };
  const [paused, working] = others as [FakeHome, FakeHome];
  paused.isDown = true;
  const reply = links().ask(access, ['TGCACHE', 'LINK-READ', 'HOME', 'k:', 'us']);
  await eventually(() => working.commands.length, 2);
  working.write('+OK\r\n');
  expect(String(await reply)).toBe('OK');
  const lost = links().ask(access, ['TGCACHE', 'LINK-READ', 'HOME', 'k:', 'us']);
  await eventually(() => working.commands.length, 4);
  working.stop();
  expect(await lost).toMatchObject({ wasSent: true });
  const refused = await links().ask(access, ['TGCACHE', 'LINK-READ', 'HOME', 'k:', 'us']);
  expect(refused).toMatchObject({ wasSent: false });
  expect(paused.commands).toEqual(['HELLO', 'HELLO', 'HELLO']);
});

describe('a batch', () => {
  it.each<[string, readonly Reply[]]>([
    ['an unknown form', ['s 99 0', 'k:1', 'a']],
    ['an unknown form', ['s 0 soon', 'k:1', 'a']],
    ['a key that does not belong to the link', ['x 0 0', 'other', '']],
    ['a value of an unknown type', ['d 0 0', 'k:1', '\xff no payload of DUMP']],
    ['a value of an unknown type', ['m 0 0', 'k:1', [['rename', 'other']]]],
    ['a value of an unknown type', ['m 0 0', 'k:1', 'hset']],
    [
      'a value of a type that not all members here know',
      ['m 0 0', 'k:1', [['json.set', '$', '1']]],
    ],
    ['a key without a value', ['s 0 0', 'k:1']],
  ])('is refused with %s', (fault, words) => {
    const bytes = (word: Reply): Reply =>
      Array.isArray(word) ? word.map(bytes) : Buffer.from(word as string, 'latin1');
    expect(faultIn(words.map(bytes), [Buffer.from('k:')], 5)).toBe(fault);
  });

  it('is refused with a wrong home, position or prefix', () => {
    const head = { at: '10', copying: [], isFirst: false, share: 1, behind: 0, homes: {} };
    expect(batchHeadIn(JSON.stringify(head))).toEqual(head);
    for (const wrong of [
      { homes: { 'k:': null } },
      { homes: { 'k:': { ...eu, home: '\u0122' } } },
      { homes: { 'k\n': eu } },
      { at: '10/x' },
      { copying: ['\u0122'] },
    ]) {
      const [field] = Object.keys(wrong);
      expect(batchHeadIn(JSON.stringify({ ...head, ...wrong }))).toBe(`the field '${field}'`);
    }
  });
});

it('waits for a command that takes long, until it is ended', async () => {
  await start();
  const timers = new Set<() => void>();
  const clock = {
    after: (_: number, run: () => void) => {
      timers.add(run);
      return () => timers.delete(run);
    },
  };
  const address = { host: '127.0.0.1', port: home.port };
  const connection = LinkConnection.open(address, null, {
    clock,
    connect: scenario().network.connect,
  });
  expect(timers.size).toBe(1);
  const controller = new AbortController();
  const reply = connection.askWithoutTimeout(['TGCACHE', 'LINK-READ', 'DIGEST'], controller.signal);
  expect(timers.size).toBe(0);
  controller.abort();
  expect(await reply).toBeInstanceOf(Error);
  expect(connection.isClosed).toBe(true);
});
