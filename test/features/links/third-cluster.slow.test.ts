/** A cluster begins to get its copies from one that is behind, instead of from the home `eu`. */

import { expect, it } from 'vitest';
import * as features from '../../../src/features/features.js';
import {
  pass,
  type ScenarioNode,
  scenario,
  startNode,
  until,
} from '../../harness/scenario/index.js';

const statusOf = (node: ScenarioNode, link: string) =>
  node.use(features.links).linkClients.statuses.find(({ name }) => name === link);

async function link(to: ScenarioNode, own: string, from: ScenarioNode, name: string) {
  const words = [name, `127.0.0.1:${from.port}`, 'AS', own, 'PREFIX', 'k:', 'REPLACE'];
  await to.command('TGCACHE', 'LINK', 'ADD', ...words);
  await until(() => ['follows', 'idle'].includes(statusOf(to, name)?.state ?? ''));
}

async function startWithUsBehind() {
  const [eu, us, ap] = [await startNode(), await startNode(), await startNode()];
  await eu.command('SET', 'k:1', 'old');
  await link(us, 'us', eu, 'eu');
  await link(ap, 'ap', eu, 'eu');
  await link(ap, 'ap', us, 'us');
  await us.command('TGCACHE', 'LINK', 'PAUSE', 'eu');
  await eu.command('SET', 'k:1', 'new');
  await eu.command('TGCACHE', 'LINK-WAIT', 'ap', 0);
  return { eu, us, ap };
}

async function removeLinkFromHome(ap: ScenarioNode): Promise<void> {
  await ap.command('TGCACHE', 'LINK', 'REMOVE', 'eu');
  await until(() => statusOf(ap, 'us')?.state === 'follows');
}

it('a copy is as old as that of the third cluster, until this one catches up', async () => {
  const { eu, us, ap } = await startWithUsBehind();
  await removeLinkFromHome(ap);
  expect(await ap.command('GET', 'k:1')).toBe('old');
  await us.command('TGCACHE', 'LINK', 'RESUME', 'eu');
  await eu.command('TGCACHE', 'LINK-WAIT', 'us', 0);
  await us.command('TGCACHE', 'LINK-WAIT', 'ap', 0);
  expect(await ap.command('GET', 'k:1')).toBe('new');
});

it('no key goes back if the link is paused until the third cluster has everything', async () => {
  const { eu, us, ap } = await startWithUsBehind();
  await ap.command('TGCACHE', 'LINK', 'PAUSE', 'eu');
  await us.command('TGCACHE', 'LINK', 'RESUME', 'eu');
  expect(await eu.command('TGCACHE', 'LINK-WAIT', 'us', 0)).toBe(1);
  expect(statusOf(ap, 'us')!.copies).toBe(0);
  await removeLinkFromHome(ap);
  expect(await ap.command('GET', 'k:1')).toBe('new');
});

it('no key goes back in a cluster that hears of a move before the new home', {
  tags: 'release',
}, async () => {
  const [eu, us, ap] = [await startNode(), await startNode(), await startNode()];
  await link(us, 'us', eu, 'eu');
  await link(ap, 'ap', eu, 'eu');
  await link(us, 'us', ap, 'ap');
  await link(eu, 'eu', ap, 'ap');
  scenario().setDistance(eu.region, ap.region, 400);
  const moved = eu.command('TGCACHE', 'LINK', 'HOME', 'k:', 'ap');
  const seen: number[] = [];
  let written = 0;
  while (ap.machine.homes.here.length === 0 || statusOf(us, 'ap')!.state !== 'follows') {
    const reply = await eu.command('INCR', 'k:1').catch(String);
    if (typeof reply === 'number') written = reply;
    seen.push(Number(await us.command('GET', 'k:1')));
    await pass(10);
  }
  expect(await moved).toBe('OK');
  expect(seen).toEqual([...seen].sort((one, other) => one - other));
  expect(written).toBeGreaterThan(0);
  expect(await us.command('GET', 'k:1')).toBe(String(written));
});

it('the third cluster follows the new home, which is forced as the old one is lost', {
  tags: 'release',
}, async () => {
  const [eu, us, ap] = [await startNode(), await startNode(), await startNode()];
  await link(us, 'us', eu, 'eu');
  await link(ap, 'ap', eu, 'eu');
  await link(us, 'us', ap, 'ap');
  await link(eu, 'eu', ap, 'ap');
  scenario().setDistance(eu.region, ap.region, 400);
  const moved = eu.command('TGCACHE', 'LINK', 'HOME', 'k:', 'ap').catch(String);
  await until(() => us.machine.homes.elsewhere[0]!.home === 'ap');
  await ap.command('TGCACHE', 'LINK', 'PAUSE', 'eu');
  await moved;
  eu.crash();
  await expect(ap.command('SET', 'k:1', 'v')).rejects.toThrow('NOTHOME');
  await ap.command('TGCACHE', 'LINK', 'HOME', 'k:', 'ap', 'FORCE');
  await ap.command('SET', 'k:1', 'v');
  expect(await ap.command('TGCACHE', 'LINK-WAIT', 'us', 0)).toBe(1);
  expect(await us.command('GET', 'k:1')).toBe('v');
});
