/** A home moves away and back at once, while clients write in both clusters. */

import { expect, it } from 'vitest';
import * as features from '../../../src/features/features.js';
import type { LinkRequest } from '../../../src/features/links/link-messages.js';
import {
  pass,
  type ScenarioNode,
  scenario,
  startNode,
  until,
} from '../../harness/scenario/index.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { FakeHome } from './fake-home.js';

const statusAt = (node: ScenarioNode) => node.use(features.links).linkClients.statuses[0]!;
const isHome = (node: ScenarioNode) => node.machine.homes.here.length === 1;

async function link(to: ScenarioNode, name: string, port: number, own: string): Promise<void> {
  const words = [name, `127.0.0.1:${port}`, 'AS', own, 'PREFIX', 'k:', 'REPLACE'];
  await to.command('TGCACHE', 'LINK', 'ADD', ...words);
}

async function startLinked(): Promise<readonly [eu: ScenarioNode, us: ScenarioNode]> {
  const [eu, us] = [await startNode(), await startNode()];
  await link(us, 'eu', eu.port, 'us');
  await until(() => statusAt(us).state === 'follows');
  await link(eu, 'us', us.port, 'eu');
  await until(() => statusAt(eu).state === 'idle');
  return [eu, us];
}

const cases = Array.from({ length: byTier({ usual: 2, full: 40 }) }, (_, nth) => [
  (nth * 7) % 45,
  nth % 2 === 1,
]);

it.each(byTier({ quick: 1 }, cases as [number, boolean][]))(
  'no acknowledged write is lost at a distance of %i ms, with copies of all keys: %s',
  async (distanceMs, copiesAll) => {
    const [eu, us] = await startLinked();
    scenario().setDistance(eu.region, us.region, distanceMs);
    const written: string[] = [];
    let isOver = false;
    const writers = [eu, us].map(async (node) => {
      const client = await node.connect();
      for (let nth = 0; !isOver; nth++) {
        const key = `k:${node.port}:${nth}`;
        const reply = await client.call('SET', key, 'v').catch(String);
        if (reply === 'OK') written.push(key);
        else expect(reply).toContain('NOTHOME');
        await pass(nth % 8);
      }
    });
    for (let move = 0; move < byTier({ usual: 4, full: 10 }); move++) {
      const [from, to, name] = move % 2 === 0 ? [eu, us, 'us'] : [us, eu, 'eu'];
      const moved = from.command('TGCACHE', 'LINK', 'HOME', 'k:', name);
      await pass(move * distanceMs);
      if (copiesAll) await to.command('TGCACHE', 'LINK', 'COPY', name === 'us' ? 'eu' : 'us');
      expect(await moved).toBe('OK');
      await until(() => isHome(to));
    }
    isOver = true;
    await Promise.all(writers);
    await eu.command('TGCACHE', 'LINK-WAIT', 'us', 0);
    for (const node of [eu, us]) {
      expect(((await node.command('KEYS', 'k:*')) as string[]).sort()).toEqual(written.sort());
    }
  },
);

it('a former home says that it was the home, except during a copy', async () => {
  const [eu, us] = await startLinked();
  const home = new FakeHome(6001);
  await link(eu, 'us', home.port, 'eu');
  await eu.command('TGCACHE', 'LINK', 'HOME', 'k:', 'us');
  await until(() => isHome(us) && home.opens.at(-1)!.prefixes.length > 0 && home.nexts.length > 0);
  expect(home.opens.at(-1)!.lastHomeOf).toEqual(['k:']);
  expect(home.opens.at(-1)!.homes).toEqual({
    'k:': { home: 'us', epoch: 2, via: [], line: expect.any(String) },
  });

  home.send({ at: '11/5', isFirst: true, copying: ['k:'] });
  home.reopen();
  await until(() => home.opens.at(-1)!.copies.length > 0);
  expect(home.opens.at(-1)!.lastHomeOf).toEqual([]);
});

it('a link to a source of a release that is too old says what to do', async () => {
  const [eu] = await startLinked();
  const home = new FakeHome(6001);
  const { origins: _, ...old } = home.opened;
  home.opened = old as never;
  await link(eu, 'us', home.port, 'eu');
  await until(() => home.opens.length > 1);
  expect(statusAt(eu).error).toBe(
    'the source runs a release that is too old: upgrade it to 0.15.0 or later',
  );
});

it('a former home gets only the changes since the move', async () => {
  const [eu, us] = await startLinked();
  await eu.command('SET', 'k:before', 'v');
  await eu.command('TGCACHE', 'LINK-WAIT', 'us', 0);
  await eu.command('TGCACHE', 'LINK', 'HOME', 'k:', 'us');
  await until(() => isHome(us));
  await us.command('SET', 'k:after', 'v');
  const request: LinkRequest = {
    reader: 'eu',
    source: 'us',
    linked: ['k:'],
    prefixes: ['k:'],
    from: null,
    has: [],
    copies: [],
    copiesAgain: false,
    bytesPerSecond: 0,
    homes: { 'k:': { home: 'us', epoch: 2, via: [] } },
    lastHomeOf: ['k:'],
    takesRefused: true,
  };
  const client = await us.connect();
  await client.call('TGCACHE', 'LINK-READ', 'OPEN', JSON.stringify(request));
  const [, ...keys] = (await client.call('TGCACHE', 'LINK-READ', 'NEXT', 0)) as string[];
  expect(keys).toEqual(['s 0 0', 'k:after', 'v']);
});

it('a home that was forced, and replaced by force, discards its last writes', async () => {
  const [eu, us] = await startLinked();
  await eu.command('SET', 'k:first', 'v');
  await eu.command('TGCACHE', 'LINK-WAIT', 'us', 0);
  // This link does not connect while its cluster is the home, so it keeps its position.
  await us.command('TGCACHE', 'LINK', 'PAUSE', 'eu');
  await us.command('TGCACHE', 'LINK', 'HOME', 'k:', 'us', 'FORCE');
  await until(() => statusAt(eu).state === 'follows');
  await eu.command('TGCACHE', 'LINK', 'PAUSE', 'us');
  await us.command('SET', 'k:discarded', 'v');
  await eu.command('TGCACHE', 'LINK', 'HOME', 'k:', 'eu', 'FORCE');
  await eu.command('TGCACHE', 'LINK', 'RESUME', 'us');
  await until(() => !isHome(us));
  await us.command('TGCACHE', 'LINK', 'RESUME', 'eu');
  await eu.command('TGCACHE', 'LINK-WAIT', 'us', 0);
  expect(await us.command('KEYS', 'k:*')).toEqual(['k:first']);
});
