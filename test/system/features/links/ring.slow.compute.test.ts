/**
 * Three clusters of one node, linked in a ring: each copies from the one before it, over
 * connections with delays that the test cuts.
 */
import type { Redis } from 'ioredis';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { call } from '../../../cmd/call.js';
import { hostApplications } from '../../../harness/scenario/applications.js';
import { pass, type ScenarioNode, startNode, waitFor } from '../../../harness/scenario/index.js';
import { scenario } from '../../../harness/scenario/scenario.js';

const names = ['eu', 'us', 'asia'] as const;
type Name = (typeof names)[number];

const nodes = new Map<Name, ScenarioNode>();
const clients = new Map<Name, Redis>();

/** The time that bytes take to each cluster from the one before it, in ms. */
const delays: Readonly<Record<Name, number>> = { us: 40, asia: 80, eu: 150 };

const nodeOf = (name: Name) => nodes.get(name)!;
const at = (name: Name) => clients.get(name)!;
const before = (name: Name) => names[(names.indexOf(name) + 2) % 3]!;

async function start(name: Name): Promise<void> {
  await nodeOf(name).start();
  clients.set(name, nodeOf(name).ioredis({ enableReadyCheck: false }));
}

/** Cuts or heals both directions between a cluster and the one before it. */
function change(how: 'cut' | 'heal', name: Name): void {
  const [one, other] = [nodeOf(name).region, nodeOf(before(name)).region];
  scenario().wires[how](one, other);
  scenario().wires[how](other, one);
}

interface Report {
  readonly homes: Readonly<Record<string, string>>;
  readonly links: readonly { readonly state: string; readonly error: string | null }[];
}

async function report(name: Name): Promise<Report> {
  return JSON.parse(String(await at(name).call('TGCACHE', 'LINK', 'LIST')));
}

beforeAll(async () => {
  for (const name of names) {
    nodes.set(name, await startNode({ 'snapshot-threshold-bytes': '1mb' }));
    clients.set(name, nodeOf(name).ioredis());
  }
  // The source of the first link becomes the home.
  for (const name of ['us', 'asia', 'eu'] as const) {
    const source = before(name);
    scenario().setDistance(nodeOf(name).region, nodeOf(source).region, delays[name]);
    const words = [
      source,
      `127.0.0.1:${nodeOf(source).port}`,
      'AS',
      name,
      'PREFIX',
      'user:',
      'PREFIX',
      'q:',
    ];
    await at(name).call('TGCACHE', 'LINK', 'ADD', ...words);
    await waitFor('the home', async () =>
      (await report(name)).homes['user:'] === 'eu' ? true : null,
    );
  }
});

async function isHome(name: Name): Promise<true | null> {
  return (await report(name)).homes['user:'] === name ? true : null;
}

/** Waits until the keys under the prefix are the same everywhere, and returns their number. */
function equal(prefix = 'user:'): Promise<number> {
  return waitFor('equal keys', async () => {
    const found = await Promise.all(
      names.map((name) => at(name).call('TGCACHE', 'LINK-READ', 'DIGEST', prefix)),
    );
    const [first] = found.map(String);
    return found.every((each) => String(each) === first)
      ? (JSON.parse(first!).keys as number)
      : null;
  });
}

describe('links in a ring', () => {
  it('copy existing keys and changes of all types, and refuse writes elsewhere', async () => {
    const eu = at('eu');
    await eu.set('user:1', 'one', 'EX', 1000);
    await eu.hset('user:h', { a: '1', b: '2' });
    await eu.hset(
      'user:large',
      Object.fromEntries(Array.from({ length: 5000 }, (_, n) => [`f${n}`, n])),
    );
    await eu.zadd('user:z', 1.5, 'm');
    await eu.rpush('user:l', 'a', 'b');
    await eu.set('other', 'not linked');
    expect(await equal()).toBe(5);
    for (const name of ['us', 'asia'] as const) {
      expect(await at(name).get('user:1')).toBe('one');
      expect(await at(name).pexpiretime('user:1')).toBe(await eu.pexpiretime('user:1'));
      expect(await at(name).get('other')).toBeNull();
      await expect(at(name).set('user:1', 'x')).rejects.toThrow(/^NOTHOME .* 'eu'/);
    }
    await eu.multi().hset('user:large', 'f7', 'new').hdel('user:large', 'f8').del('user:z').exec();
    await eu.eval("redis.call('INCR', KEYS[1])", 1, 'user:n');
    expect(await equal()).toBe(5);
    expect(await at('asia').hmget('user:large', 'f7', 'f8')).toEqual(['new', null]);
    const written = await eu.call('TGCACHE', 'LINK-WAIT', 'us', 30_000);
    expect(written).toBe(1);
  });

  it('are managed from the command line', async () => {
    hostApplications();
    const run = async (...words: string[]) => {
      const address = `127.0.0.1:${nodeOf('us').port}`;
      const { code, out, error } = await call('link', ...words, '--connect', address);
      if (code !== 0) throw new Error(error);
      return out;
    };
    expect(await run('list')).toMatch(/this cluster is 'us'.*eu +follows/s);
    const equal = /^5 keys here, 5 in 'eu': equal$/m;
    expect(await run('compare', 'eu', '--prefix', 'user:')).toMatch(equal);
    // This is the released spelling.
    expect(await run('compare', 'eu', '--prefix', 'user:')).toMatch(equal);
    expect(await run('pause', 'eu')).toBe('done\n');
    expect(JSON.parse(await run('list', '--json')).links).toMatchObject([{ state: 'paused' }]);
    expect(await run('resume', 'eu')).toBe('done\n');
    await expect(run('pause', 'none')).rejects.toThrow(/there is no link 'none'/);
  });

  it('continue after cuts and killed nodes, and after all keys were deleted', async () => {
    const eu = at('eu');
    let isOver = false;
    onTestFinished(() => {
      isOver = true;
    });
    const write = async (worker: number) => {
      for (let nth = 0; !isOver; nth++) {
        await eu.set(`user:w${worker}:${nth % 300}`, `${nth} ${'x'.repeat(200)}`);
        await eu.rpush('q:list', nth);
        await pass(20);
        if (nth % 7 === 0) await eu.del(`user:w${worker}:${(nth + 100) % 300}`);
      }
    };
    const writers = [1, 2, 3, 4].map(write);
    const rest = () => pass(300);
    for (const name of ['us', 'asia'] as const) {
      change('cut', name);
      await rest();
      nodeOf(name).crash();
      change('heal', name);
      await rest();
      await start(name);
      await rest();
    }
    // There are a few keys of other tests too, and each writer may still delete one.
    await waitFor('many keys', async () => (await eu.dbsize()) > 150 || null);
    isOver = true;
    await Promise.all(writers);
    expect(await equal()).toBeGreaterThan(100);
    expect(await equal('q:')).toBe(1);
    await eu.flushall();
    await eu.set('user:after', '1');
    expect(await equal()).toBe(1);
  });

  it('let the home move, also without the old one, which then follows', async () => {
    await at('us').call('TGCACHE', 'LINK', 'HOME', 'user:', 'us');
    await waitFor('the new home', () => isHome('us'));
    await at('us').set('user:us', '1');
    expect(await equal()).toBe(2);
    await expect(at('eu').set('user:eu', '1')).rejects.toThrow(/^NOTHOME .* 'us'/);
    nodeOf('us').crash();
    await expect(at('asia').set('user:asia', '1')).rejects.toThrow(/^NOTHOME/);
    await at('asia').call('TGCACHE', 'LINK', 'HOME', 'user:', 'asia', 'FORCE');
    expect(await at('asia').set('user:asia', '1')).toBe('OK');
    await waitFor('the news', async () =>
      (await report('eu')).homes['user:'] === 'asia' ? true : null,
    );
    await start('us');
    // It accepts no write before it has asked.
    const refusal = await waitFor('its knowledge of the home', async () => {
      const answer = await at('us').set('user:us', '2').catch(String);
      return /TRYAGAIN|LOADING/.test(answer) ? null : answer;
    });
    expect(refusal).toMatch(/NOTHOME .* 'asia'/);
    expect(await equal()).toBe(3);
  });
});
